// Operations by id. An id is never used again: it holds a slot and the slot's generation, and
// generations begin at a random number at every start, so a reply to an operation that is no more
// (or that an earlier life of this node asked for) finds nothing. Slots are reused, so the steady
// state allocates nothing.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/prefetch.h"

namespace eddy::node {

template <class Op>
class OperationTable {
 public:
  // Ids of two tables differ if their `base` does by operations_max and more: the lower half of an
  // id is greater than `base` and at most base + operations_max.
  OperationTable(size_t operations_max, uint32_t first_generation, uint32_t base = 0)
      : operations_max_(operations_max), first_generation_(first_generation), base_(base) {}

  bool full() const { return size_ >= operations_max_; }
  size_t size() const { return size_; }

  // The id that the next Insert will give; never 0.
  uint64_t NextId() const {
    const uint32_t index = free_.empty() ? static_cast<uint32_t>(slots_.size()) : free_.back();
    const uint32_t generation = free_.empty() ? first_generation_ : generations_[index];
    return uint64_t{generation} << 32 | (base_ + index + 1);
  }

  // The operation stays where it is until it is erased; other insertions may move it, so keep no
  // pointer.
  Op& Insert(Op op) { return Take().emplace(std::move(op)); }
  // Likewise, made in its place, where Op is a variant of operations.
  template <class Made, class... Args>
  Made& Emplace(Args&&... args) {
    return std::get<Made>(Take().emplace(std::in_place_type<Made>, std::forward<Args>(args)...));
  }

  const Op* Find(uint64_t id) const { return const_cast<OperationTable*>(this)->Find(id); }
  Op* Find(uint64_t id) {
    const uint64_t index = (id & 0xffffffff) - base_ - 1;
    if (index >= slots_.size()) return nullptr;
    return generations_[index] == id >> 32 && slots_[index] ? &*slots_[index] : nullptr;
  }

  // Has the processor fetch what Find and a small operation touch: a slot's beginning, and its end,
  // which says what is in it. Any id will do.
  void Fetch(uint64_t id) const {
    const uint64_t index = (id & 0xffffffff) - base_ - 1;
    if (index >= slots_.size()) return;
    const auto* const slot = reinterpret_cast<const char*>(&slots_[index]);
    const char* const last = slot + sizeof(slots_[index]) - 1;
    for (const char* line : {slot, last - kCacheLineBytes, last}) __builtin_prefetch(line);
  }

  // Likewise for a large operation.
  void FetchWhole(uint64_t id) const {
    const uint64_t index = (id & 0xffffffff) - base_ - 1;
    if (index < slots_.size()) PrefetchObject(slots_[index]);
  }

  void Erase(uint64_t id) {
    const auto index = static_cast<uint32_t>((id & 0xffffffff) - base_ - 1);
    slots_[index].reset();
    ++generations_[index];
    taken_[index / kWordBits] &= ~(uint64_t{1} << index % kWordBits);
    free_.push_back(index);
    --size_;
  }

  // Of all operations, in slot order.
  std::vector<uint64_t> Ids() const {
    std::vector<uint64_t> ids;
    ids.reserve(size_);
    ForEachTaken([&](uint32_t index) { ids.push_back(IdOf(index)); });
    return ids;
  }

  // Calls `visit(op)` for each, in slot order, and erases those for which it returns true. `visit`
  // must not insert.
  template <class Visit>
  void EraseIf(Visit visit) {
    ForEachTaken([&](uint32_t index) {
      if (visit(*slots_[index])) Erase(IdOf(index));
    });
  }

 private:
  static constexpr uint32_t kWordBits = 64;

  uint64_t IdOf(uint32_t index) const {
    return uint64_t{generations_[index]} << 32 | (base_ + index + 1);
  }

  // In order. `visit` may free the slot.
  template <class Visit>
  void ForEachTaken(Visit visit) const {
    for (uint32_t word = 0; word < taken_.size(); ++word) {
      for (uint64_t left = taken_[word]; left != 0; left &= left - 1) {
        visit(word * kWordBits + static_cast<uint32_t>(std::countr_zero(left)));
      }
    }
  }

  // The slot that NextId names.
  std::optional<Op>& Take() {
    if (free_.empty()) {
      free_.push_back(static_cast<uint32_t>(slots_.size()));
      slots_.emplace_back();
      generations_.push_back(first_generation_);
      taken_.resize((slots_.size() + kWordBits - 1) / kWordBits);
    }
    const uint32_t index = free_.back();
    free_.pop_back();
    taken_[index / kWordBits] |= uint64_t{1} << index % kWordBits;
    ++size_;
    return slots_[index];
  }

  const size_t operations_max_;
  const uint32_t first_generation_;
  const uint32_t base_;
  size_t size_ = 0;
  std::vector<std::optional<Op>> slots_;
  // Of the slots, which are large: what an id needs to be told of stays in the processor's cache.
  std::vector<uint32_t> generations_;
  // A bit for each slot: there may be many from busier times, and time passes every few ms.
  std::vector<uint64_t> taken_;
  std::vector<uint32_t> free_;
};

}  // namespace eddy::node
