// A sorted sequence of small values in pages, with their counts above them: a B+ tree that finds an
// entry by its rank or its value in logarithmic time. The caller defines the order, by a predicate
// `is_before(entry)` that holds for a prefix of the entries. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include "base/prefetch.h"

namespace eddy::types {

template <class Entry>
class CountedTree {
 public:
  size_t size() const { return root_.count; }
  // An estimate that includes unused capacity.
  size_t bytes() const {
    return size() * sizeof(Entry) + nodes_ * (sizeof(Node) * 3 / 2 + kPageGrowth * sizeof(Entry));
  }

  // Requires rank < size().
  const Entry& At(size_t rank) const {
    const Node* node = &root_;
    while (!node->is_page()) node = &*ChildAt(node->children, &rank);
    return node->entries[rank];
  }

  template <class IsBefore>
  size_t CountBefore(const IsBefore& is_before) const {
    size_t count = 0;
    const Node* node = &root_;
    while (!node->is_page()) {
      const auto child = ChildFor(node->children, is_before);
      for (auto passed = node->children.begin(); passed != child; ++passed) count += passed->count;
      node = &*child;
    }
    const auto place = std::ranges::partition_point(node->entries, is_before);
    return count + static_cast<size_t>(place - node->entries.begin());
  }

  template <class IsBefore>
  void Insert(const Entry& entry, const IsBefore& is_before) {
    InsertBelow(root_, entry, is_before);
    if (!root_.is_overfull()) return;
    Node old_root = std::exchange(root_, {});
    root_.children.push_back(std::move(old_root));
    ++nodes_;
    Split(root_, root_.children.begin());
    root_.Recount();
  }

  // Requires rank < size().
  void Erase(size_t rank) {
    EraseBelow(root_, rank);
    if (root_.children.size() != 1) return;
    Node only_child = std::move(root_.children.front());
    root_ = std::move(only_child);
    --nodes_;
  }

 private:
  static constexpr size_t kPageEntriesMax = 64;
  static constexpr size_t kChildrenMax = 32;
  // Doubling would leave a third of all pages' memory unused.
  static constexpr size_t kPageGrowth = 8;

  // All pages have the same depth, and only the root is ever left underfull.
  struct Node {
    Entry last = {};
    size_t count = 0;
    std::vector<Entry> entries;
    std::vector<Node> children;

    bool is_page() const { return children.empty(); }
    bool is_overfull() const {
      return entries.size() > kPageEntriesMax || children.size() > kChildrenMax;
    }
    bool is_underfull() const {
      return entries.size() < kPageEntriesMax / 3 && children.size() < kChildrenMax / 3;
    }
    void NoteLast() {
      if (count > 0) last = is_page() ? entries.back() : children.back().last;
    }
    void Recount() {
      count = entries.size();
      for (const Node& child : children) count += child.count;
      NoteLast();
    }
  };
  using Child = std::vector<Node>::iterator;

  // Makes `*rank` relative to that child.
  static auto ChildAt(auto& children, size_t* rank) {
    auto child = children.begin();
    for (; *rank >= child->count; ++child) *rank -= child->count;
    return child;
  }
  static auto ChildFor(auto& children, const auto& is_before) {
    return std::ranges::partition_point(children.begin(), std::prev(children.end()), is_before,
                                        &Node::last);
  }

  // Appends all but the first `kept` items to `to`, and leaves no unused capacity in `from`.
  template <class Item>
  static void MoveTail(std::vector<Item>& from, size_t kept, std::vector<Item>& to) {
    to.reserve(to.size() + from.size() - kept);
    std::move(from.begin() + static_cast<std::ptrdiff_t>(kept), from.end(), std::back_inserter(to));
    from.resize(kept);
    from.shrink_to_fit();
  }

  void Split(Node& parent, Child child) {
    Node upper;
    MoveTail(child->entries, child->entries.size() / 2, upper.entries);
    MoveTail(child->children, child->children.size() / 2, upper.children);
    child->Recount();
    upper.Recount();
    parent.children.insert(std::next(child), std::move(upper));
    ++nodes_;
  }

  void MergeWithNext(Node& parent, Child child) {
    const auto next = std::next(child);
    MoveTail(next->entries, 0, child->entries);
    MoveTail(next->children, 0, child->children);
    child->Recount();
    parent.children.erase(next);
    --nodes_;
    if (child->is_overfull()) Split(parent, child);
  }

  void InsertBelow(Node& node, const Entry& entry, const auto& is_before) {
    if (node.is_page()) {
      std::vector<Entry>& page = node.entries;
      if (page.size() == page.capacity()) page.reserve(page.size() + kPageGrowth);
      Prefetch(page.data(), page.size() * sizeof(Entry));
      page.insert(std::ranges::partition_point(page, is_before), entry);
    } else {
      const auto child = ChildFor(node.children, is_before);
      InsertBelow(*child, entry, is_before);
      if (child->is_overfull()) Split(node, child);
    }
    ++node.count;
    node.NoteLast();
  }

  void EraseBelow(Node& node, size_t rank) {
    if (node.is_page()) {
      std::vector<Entry>& page = node.entries;
      page.erase(page.begin() + static_cast<std::ptrdiff_t>(rank));
      if (page.capacity() > page.size() + 2 * kPageGrowth) page.shrink_to_fit();
    } else {
      const auto child = ChildAt(node.children, &rank);
      EraseBelow(*child, rank);
      if (child->is_underfull()) {
        MergeWithNext(node, child == node.children.begin() ? child : std::prev(child));
      }
    }
    --node.count;
    node.NoteLast();
  }

  Node root_;
  size_t nodes_ = 0;  // besides the root
};

}  // namespace eddy::types
