// A hash map for small entries that come and go with every request. It uses linear probing in one
// array, so an insertion allocates nothing unless the map grows. It never shrinks, and it cannot be
// iterated. Inserting or erasing invalidates all pointers to values.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/prefetch.h"

namespace eddy {

template <class Key, class Value, class Hash = std::identity>
class FlatMap {
 public:
  bool empty() const { return size_ == 0; }
  bool contains(const Key& key) const { return !empty() && slots_[Seek(key, TagOf(key))].tag != 0; }

  // Prefetches the slot at which a search for the key begins.
  void Expect(const Key& key) const {
    if (!slots_.empty()) Prefetch(&slots_[Wrap(TagOf(key))], sizeof(Slot));
  }

  // Null: the key is absent.
  Value* Find(const Key& key) {
    if (empty()) return nullptr;
    Slot& slot = slots_[Seek(key, TagOf(key))];
    return slot.tag == 0 ? nullptr : &slot.value;
  }

  // Inserts Value() if the key is absent.
  Value& operator[](const Key& key) {
    if (2 * size_ >= slots_.size()) Grow();
    const uint32_t tag = TagOf(key);
    Slot& slot = slots_[Seek(key, tag)];
    if (slot.tag == 0) {
      slot = Slot{key, Value(), tag};
      ++size_;
    }
    return slot.value;
  }

  // The key may be absent.
  void Erase(const Key& key) {
    if (empty()) return;
    size_t hole = Seek(key, TagOf(key));
    if (slots_[hole].tag == 0) return;
    // A search stops at a free slot, so the entries whose search passes the hole move into it.
    for (size_t at = Wrap(hole + 1); slots_[at].tag != 0; at = Wrap(at + 1)) {
      if (Wrap(at - slots_[at].tag) < Wrap(at - hole)) continue;
      slots_[hole] = slots_[at];
      hole = at;
    }
    slots_[hole].tag = 0;
    --size_;
  }

 private:
  struct Slot {
    Key key;
    Value value;
    uint32_t tag;  // 0: the slot is free; its low bits name the slot at which a search begins
  };

  // Multiplies by 2^64 over the golden ratio, because keys may differ in only a few bits.
  static uint32_t TagOf(const Key& key) {
    const uint64_t hash = Hash()(key);
    return static_cast<uint32_t>(((hash ^ (hash >> 32)) * 0x9e3779b97f4a7c15U) >> 32) | (1U << 31);
  }
  size_t Wrap(size_t index) const { return index & (slots_.size() - 1); }

  // The key's slot, or the free one that it would get.
  size_t Seek(const Key& key, uint32_t tag) const {
    size_t at = Wrap(tag);
    while (slots_[at].tag != 0 && (slots_[at].tag != tag || slots_[at].key != key)) {
      at = Wrap(at + 1);
    }
    return at;
  }

  void Grow() {
    constexpr size_t kFirstSlots = 64;
    std::vector<Slot> old(std::max(kFirstSlots, 2 * slots_.size()));
    old.swap(slots_);
    for (const Slot& slot : old) {
      if (slot.tag != 0) slots_[Seek(slot.key, slot.tag)] = slot;
    }
  }

  std::vector<Slot> slots_;  // a power of two, and at most half of them are used
  size_t size_ = 0;
};

}  // namespace eddy
