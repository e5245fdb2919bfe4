// PersistentMap: an ordered map from strings whose copies share what they have in common.
//
// A copy takes constant time, and a change logarithmic time and memory: it replaces the nodes on one path of an AVL tree, and leaves
// all other copies as they were. Different threads may use different copies.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace tholos::base {

template <typename Value>
class PersistentMap {
 public:
  using Entry = std::pair<std::string, Value>;

  // Takes linear time, and moves from the entries. REQUIRES: their keys ascend strictly.
  static PersistentMap OfSorted(std::span<Entry> entries) {
    PersistentMap map;
    map.root_ = Build(entries);
    return map;
  }

  size_t size() const { return SizeOf(root_); }
  bool empty() const { return root_ == nullptr; }
  // True only if nothing has changed since one was copied from the other.
  bool IsCopyOf(const PersistentMap& other) const { return root_ == other.root_; }

  // Null if there is none. The value lives as long as any copy has it.
  const Value* Find(std::string_view key) const {
    for (const Node* node = root_.get(); node != nullptr;) {
      const int order = key.compare(node->entry->first);
      if (order == 0) return &node->entry->second;
      node = (order < 0 ? node->left : node->right).get();
    }
    return nullptr;
  }

  // Calls `visit(key, value)` for the keys with this prefix, in their order.
  template <typename Visit>
  void ForEach(const Visit& visit, std::string_view prefix = {}) const {
    Walk(root_.get(), prefix, visit);
  }

  void Set(std::string key, Value value) {
    root_ = With(root_, std::make_shared<const Entry>(std::move(key), std::move(value)));
  }
  void Erase(std::string_view key) {
    if (Find(key) != nullptr) root_ = Without(root_, key);
  }

 private:
  struct Node;
  using Link = std::shared_ptr<const Node>;
  using EntryPtr = std::shared_ptr<const Entry>;
  struct Node {
    Link left;
    EntryPtr entry;
    Link right;
    int height = 0;
    size_t size = 0;
  };

  static int HeightOf(const Link& node) { return node == nullptr ? 0 : node->height; }
  static size_t SizeOf(const Link& node) { return node == nullptr ? 0 : node->size; }

  static Link Make(Link left, EntryPtr entry, Link right) {
    const int height = 1 + std::max(HeightOf(left), HeightOf(right));
    const size_t size = 1 + SizeOf(left) + SizeOf(right);
    return std::make_shared<const Node>(
        Node{std::move(left), std::move(entry), std::move(right), height, size});
  }

  // The heights of both sides differ by two at most.
  static Link Balanced(const Link& left, const EntryPtr& entry, const Link& right) {
    if (HeightOf(left) > HeightOf(right) + 1) {
      const Link& inner = left->right;
      if (HeightOf(left->left) >= HeightOf(inner))
        return Make(left->left, left->entry, Make(inner, entry, right));
      return Make(Make(left->left, left->entry, inner->left), inner->entry,
                  Make(inner->right, entry, right));
    }
    if (HeightOf(right) > HeightOf(left) + 1) {
      const Link& inner = right->left;
      if (HeightOf(right->right) >= HeightOf(inner))
        return Make(Make(left, entry, inner), right->entry, right->right);
      return Make(Make(left, entry, inner->left), inner->entry,
                  Make(inner->right, right->entry, right->right));
    }
    return Make(left, entry, right);
  }

  static Link With(const Link& node, const EntryPtr& entry) {
    if (node == nullptr) return Make(nullptr, entry, nullptr);
    const int order = entry->first.compare(node->entry->first);
    if (order == 0) return Make(node->left, entry, node->right);
    return order < 0 ? Balanced(With(node->left, entry), node->entry, node->right)
                     : Balanced(node->left, node->entry, With(node->right, entry));
  }

  // REQUIRES: the key is there.
  static Link Without(const Link& node, std::string_view key) {
    const int order = key.compare(node->entry->first);
    if (order < 0) return Balanced(Without(node->left, key), node->entry, node->right);
    if (order > 0) return Balanced(node->left, node->entry, Without(node->right, key));
    if (node->right == nullptr) return node->left;
    const Node* next = node->right.get();
    while (next->left != nullptr) next = next->left.get();
    return Balanced(node->left, next->entry, Without(node->right, next->entry->first));
  }

  static Link Build(std::span<Entry> entries) {
    if (entries.empty()) return nullptr;
    const size_t middle = entries.size() / 2;
    return Make(Build(entries.first(middle)),
                std::make_shared<const Entry>(std::move(entries[middle])),
                Build(entries.subspan(middle + 1)));
  }

  template <typename Visit>
  static void Walk(const Node* node, std::string_view prefix, const Visit& visit) {
    if (node == nullptr) return;
    const int order = std::string_view(node->entry->first).substr(0, prefix.size()).compare(prefix);
    if (order >= 0) Walk(node->left.get(), prefix, visit);
    if (order == 0) visit(node->entry->first, node->entry->second);
    if (order <= 0) Walk(node->right.get(), prefix, visit);
  }

  Link root_;
};

}  // namespace tholos::base
