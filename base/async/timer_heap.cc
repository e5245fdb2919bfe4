#include "base/async/timer_heap.h"

#include <utility>

#include "base/check.h"

namespace tholos::base {

// Of two roots, the later becomes the first child of the earlier. Either may be null.
TimerHeap::Node* TimerHeap::Meld(Node* a, Node* b) {
  if (a == nullptr || b == nullptr) return a == nullptr ? b : a;
  if (b->when != a->when ? b->when < a->when : b->sequence < a->sequence) std::swap(a, b);
  b->previous = a;
  b->next = std::exchange(a->first_child, b);
  if (b->next != nullptr) b->next->previous = b;
  return a;
}

// Melds pairs from left to right, and then the results from right to left.
TimerHeap::Node* TimerHeap::MeldSiblings(Node* first) {
  Node* pairs = nullptr;
  while (first != nullptr) {
    Node* const second = first->next;
    Node* const rest = second == nullptr ? nullptr : second->next;
    Node* const pair = Meld(first, second);
    pair->next = std::exchange(pairs, pair);
    first = rest;
  }
  Node* root = nullptr;
  while (pairs != nullptr) root = Meld(root, std::exchange(pairs, pairs->next));
  return root;
}

void TimerHeap::Add(Node* node) {
  THOLOS_CHECK(node->heap == nullptr) << "a timer is in two heaps";
  node->heap = this;
  root_ = Meld(root_, node);
}

void TimerHeap::Remove(Node* node) {
  THOLOS_CHECK(node->heap == this) << "a timer is removed from another heap";
  node->heap = nullptr;
  if (node == root_) {
    root_ = nullptr;
  } else {
    Node* const previous = node->previous;
    (previous->first_child == node ? previous->first_child : previous->next) = node->next;
    if (node->next != nullptr) node->next->previous = previous;
  }
  if (node->first_child != nullptr)
    root_ = Meld(root_, MeldSiblings(std::exchange(node->first_child, nullptr)));
}

void TimerHeap::Clear() {
  while (root_ != nullptr) Remove(root_);
}

}  // namespace tholos::base
