// TimerHeap: the pending timers of a loop, ordered by time and then by sequence number.
//
// Nearly every timer is a request's deadline, and is cancelled long before it is due. In a pairing heap (Fredman, Sedgewick, Sleator
// and Tarjan, 1986) such a timer stays a leaf under the root, so it is added and removed in constant time. Any other removal takes
// amortised logarithmic time. The links are in the nodes, so nothing is allocated.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace tholos::base {

class TimerHeap {
 public:
  // It must neither move nor change while it is in a heap.
  struct Node {
    MonotonicTime when;
    uint64_t sequence = 0;
    TimerHeap* heap = nullptr;  // null: it is in none
    Node* first_child = nullptr;
    Node* next = nullptr;      // sibling
    Node* previous = nullptr;  // sibling, or the parent of a first child
  };

  TimerHeap() = default;
  TimerHeap(const TimerHeap&) = delete;
  TimerHeap& operator=(const TimerHeap&) = delete;
  ~TimerHeap() { Clear(); }

  // Null if the heap is empty.
  Node* earliest() const { return root_; }
  // REQUIRES: the node is in no heap.
  void Add(Node* node);
  // REQUIRES: the node is in this heap.
  void Remove(Node* node);
  void Clear();

 private:
  static Node* Meld(Node* a, Node* b);
  static Node* MeldSiblings(Node* first);

  Node* root_ = nullptr;  // Its `next` and `previous` mean nothing.
};

}  // namespace tholos::base
