#include "storage/records/record_cache.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <utility>

#include "base/hash.h"
#include "base/prefetch.h"
#include "storage/records/key.h"

namespace eddy::storage {

namespace {

constexpr size_t kSlotsMin = 8;
// After so many lines of its cache the processor reads ahead by itself.
constexpr size_t kLinesMax = 16;

// What the allocator gives for so many bytes: four sizes to a doubling. So a record may grow a
// little where it is, for nothing.
size_t RoomFor(size_t bytes) {
  const size_t step = std::max(size_t{16}, std::bit_ceil(bytes) / 8);
  return (bytes + step - 1) / step * step;
}

}  // namespace

RecordCache::~RecordCache() { Clear(); }

void RecordCache::Clear() {
  for (Part& part : parts_) {
    for (const Slot& slot : part.slots) ::operator delete(slot.entry);
    part = Part();
  }
  records_ = 0;
  bytes_ = 0;
}

void RecordCache::Shrink(size_t bytes) {
  constexpr size_t kEvictedBytesMax = size_t{2} << 20;
  capacity_ = std::max(bytes_max_ - std::min(bytes, bytes_max_ / 2),
                       bytes_ - std::min(bytes_, kEvictedBytesMax));
  EvictFor(0);
}

uint32_t RecordCache::HashOf(std::string_view key) {
  // The token's upper half says where on the ring the key lies, and this node has a part of it.
  const auto hash = static_cast<uint32_t>(HashOfKey(key));
  const std::string_view chunk = ChunkIn(key);
  return chunk.empty() ? hash : static_cast<uint32_t>(Hash64(chunk, hash));
}

size_t RecordCache::LongestRun() const {
  size_t longest = 0;
  for (const Part& part : parts_) {
    size_t run = 0;
    for (const Slot& slot : part.slots) {
      run = slot.entry == nullptr ? 0 : run + 1;
      longest = std::max(longest, run);
    }
  }
  return longest;
}

void RecordCache::Fetch(std::span<const std::string_view> keys) const {
  if (records_ == 0) return;
  for (const std::string_view key : keys) {
    const uint32_t hash = HashOf(key);
    const Part& part = PartOf(hash);
    if (!part.slots.empty()) __builtin_prefetch(part.slots.data() + part.HomeOf(hash));
  }
  for (const std::string_view key : keys) {
    const uint32_t hash = HashOf(key);
    const Part& part = PartOf(hash);
    if (part.slots.empty()) continue;
    size_t slot = part.HomeOf(hash);
    while (part.slots[slot].entry != nullptr && part.slots[slot].hash != hash) {
      slot = (slot + 1) & part.mask();
    }
    Prefetch(part.slots[slot].entry, part.slots[slot].lines * kCacheLineBytes);
  }
}

size_t RecordCache::Seek(const Part& part, std::string_view key, uint32_t hash) {
  size_t slot = part.HomeOf(hash);
  while (part.slots[slot].entry != nullptr &&
         (part.slots[slot].hash != hash || part.slots[slot].entry->key_view() != key)) {
    slot = (slot + 1) & part.mask();
  }
  return slot;
}

bool RecordCache::Find(std::string_view key, Found* found) {
  const uint32_t hash = HashOf(key);
  Part& part = PartOf(hash);
  if (part.records == 0) return false;
  Slot& slot = part.slots[Seek(part, key, hash)];
  if (slot.entry == nullptr) return false;
  slot.found = true;
  *found = {slot.entry->record(), slot.entry->remembered_since, slot.entry->is_outline,
            slot.entry->patches_left};
  return true;
}

bool RecordCache::Takes(std::string_view key, size_t record_bytes) const {
  const size_t wanted = RoomFor(sizeof(Entry) + key.size() + record_bytes);
  return wanted <= std::min(bytes_max_ / kEntriesMin, kEntryBytesMax);
}

void RecordCache::Put(std::string_view key, std::string_view record, uint64_t remembered_since,
                      bool is_outline, uint8_t patches_left) {
  if (!Takes(key, record.size())) return Erase(key);
  const size_t wanted = RoomFor(sizeof(Entry) + key.size() + record.size());
  const uint32_t hash = HashOf(key);
  Part& part = PartOf(hash);
  Slot before;
  const auto fill = [&](size_t slot) {
    auto* entry = new (::operator new(wanted)) Entry{
        .pieces_after_first = static_cast<uint16_t>(wanted / 16 - 1),
        .key_bytes = static_cast<uint16_t>(key.size()),
    };
    std::memcpy(entry->key(), key.data(), key.size());
    entry->Set(record, remembered_since, is_outline, patches_left);
    const auto lines = static_cast<uint8_t>(std::min(wanted / kCacheLineBytes + 1, kLinesMax));
    part.slots[slot] = Slot{.entry = entry, .hash = hash, .found = before.found, .lines = lines};
    bytes_ += wanted;
  };
  if (part.records > 0) {
    const size_t slot = Seek(part, key, hash);
    before = part.slots[slot];
    if (before.entry != nullptr && before.entry->bytes() == wanted) {
      before.entry->Set(record, remembered_since, is_outline, patches_left);
      return;
    }
    if (before.entry != nullptr && bytes_ - before.entry->bytes() + wanted <= capacity_) {
      // A collection that grows or shrinks keeps its slot.
      bytes_ -= before.entry->bytes();
      ::operator delete(before.entry);
      return fill(slot);
    }
    if (before.entry != nullptr) EraseSlot(&part, slot);
  }
  if (!MakeRoom(&part, wanted)) return;
  // Others may have moved since.
  fill(Seek(part, key, hash));
  ++part.records;
  ++records_;
}

bool RecordCache::MakeRoom(Part* part, size_t bytes) {
  if (part->IsFull()) {
    // Where all is full, what is kept here is exchanged; and once it is smaller than what was here,
    // there is room for a larger table.
    const size_t more = std::max(kSlotsMin, part->slots.size()) * sizeof(Slot);
    if (bytes_ + more + bytes <= capacity_) {
      Grow(part);
    } else if (part->records == 0) {
      return false;
    } else {
      while (!MoveHand(part)) continue;
    }
  }
  return EvictFor(bytes);
}

bool RecordCache::EvictFor(size_t bytes) {
  while (bytes_ + bytes > capacity_) {
    if (records_ == 0) return false;
    next_ = (next_ + 1) % parts_.size();
    if (parts_[next_].records > 0) MoveHand(&parts_[next_]);
  }
  return true;
}

void RecordCache::Grow(Part* part) {
  std::vector<Slot> before = std::exchange(part->slots, {});
  part->slots.resize(std::max(kSlotsMin, 2 * before.size()));
  bytes_ += (part->slots.size() - before.size()) * sizeof(Slot);
  for (const Slot& moved : before) {
    if (moved.entry == nullptr) continue;
    size_t slot = part->HomeOf(moved.hash);
    while (part->slots[slot].entry != nullptr) slot = (slot + 1) & part->mask();
    part->slots[slot] = moved;
  }
}

void RecordCache::Erase(std::string_view key) {
  const uint32_t hash = HashOf(key);
  Part& part = PartOf(hash);
  if (part.records == 0) return;
  const size_t slot = Seek(part, key, hash);
  if (part.slots[slot].entry != nullptr) EraseSlot(&part, slot);
}

void RecordCache::EraseSlot(Part* part, size_t slot) {
  std::vector<Slot>& slots = part->slots;
  Entry* entry = slots[slot].entry;
  bytes_ -= entry->bytes();
  --records_;
  --part->records;
  ::operator delete(entry);
  // Those that follow close the gap, unless they are at home beyond it.
  const size_t mask = part->mask();
  size_t gap = slot;
  for (size_t next = (gap + 1) & mask; slots[next].entry != nullptr; next = (next + 1) & mask) {
    const size_t home = part->HomeOf(slots[next].hash);
    if (((next - home) & mask) < ((next - gap) & mask)) continue;
    slots[gap] = slots[next];
    gap = next;
  }
  slots[gap] = Slot{};
}

bool RecordCache::MoveHand(Part* part) {
  // By the golden section, whose multiples lie as far apart as can be; odd, so that the hand comes
  // by every slot.
  const size_t stride = (part->slots.size() * 5 / 8) | 1;
  part->hand = (part->hand + stride) & part->mask();
  Slot& slot = part->slots[part->hand];
  if (slot.entry == nullptr || std::exchange(slot.found, false)) return false;
  EraseSlot(part, part->hand);
  return true;
}

}  // namespace eddy::storage
