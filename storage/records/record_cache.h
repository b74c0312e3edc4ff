// Records that were read or written lately, as bytes, in front of the engine: a write reads what it
// merges with, and the engine's skip lists, blocks and checksums cost ten times what the merge
// does. Holds what the engine holds or nothing; an empty record means that there is no row.
// Code that changes a row without the store must call Erase.
//
// Bounded in bytes, its own tables included. Those grow with what is kept, each of many parts by
// itself, so that few records lie close together and none waits while a million others move. When
// it is full it forgets by the clock: a record that was found since the hand came by last stays for
// one more round. The hand goes from slot to slot in wide strides. Were it to go along the table,
// the slots before it would all be taken, half of the table in one run, and each search there would
// go to that run's end. A token is hash enough, since it is the hash of its key; chunks of one
// collection, which share it, are told apart by their names. Part of the store, on its thread;
// deterministic.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>
#include <vector>

namespace eddy::storage {

class RecordCache {
 public:
  // What is larger, key and record together, is not kept; nor what is more than a part of it all.
  static constexpr size_t kEntryBytesMax = 64 * 1024;
  static constexpr size_t kEntriesMin = 16;

  // Keeps nothing when `bytes_max` is too small for anything.
  explicit RecordCache(size_t bytes_max) : bytes_max_(bytes_max), capacity_(bytes_max) {}
  ~RecordCache();
  RecordCache(const RecordCache&) = delete;
  RecordCache& operator=(const RecordCache&) = delete;

  struct Found {
    std::string_view record;  // until the next call of Put or Erase
    uint64_t remembered_since = 0;
    bool is_outline = false;
    uint8_t patches_left = 0;  // that the engine's row may get before it is written whole again
  };
  // These keys are looked for next. Since keys come in no order, each search would wait for memory
  // twice, for its slot and for the entry; so they come for all of them at once.
  void Fetch(std::span<const std::string_view> keys) const;
  // Whether the record of this key (storage/records/key.h) is here.
  bool Find(std::string_view key, Found* found);
  // `is_outline`: the bytes only stand for a record that is too large. They come back as they are.
  void Put(std::string_view key, std::string_view record, uint64_t remembered_since,
           bool is_outline = false, uint8_t patches_left = 0);
  void Erase(std::string_view key);
  void Clear();
  // Gives up so much of its full size, but keeps half. One call evicts a few megabytes at most, so
  // that the thread does not stall; a repeated call continues.
  void Shrink(size_t bytes);

  // Whether a record of so many bytes is kept under this key.
  bool Takes(std::string_view key, size_t record_bytes) const;

  size_t records() const { return records_; }
  size_t bytes() const { return bytes_; }
  size_t capacity() const { return capacity_; }
  // The most slots in a row of which none is free, which a search goes through. For tests: looks at
  // all of them.
  size_t LongestRun() const;

 private:
  // Followed in memory by the key and the record. There are as many as fit, so each byte counts.
  struct Entry {
    uint64_t remembered_since = 0;
    uint16_t pieces_after_first;  // of 16 bytes, of all of it
    uint16_t key_bytes;
    uint16_t record_bytes = 0;
    bool is_outline = false;
    uint8_t patches_left = 0;

    size_t bytes() const { return (size_t{pieces_after_first} + 1) * 16; }
    char* key() { return reinterpret_cast<char*>(this + 1); }
    std::string_view key_view() { return {key(), key_bytes}; }
    std::string_view record() { return {key() + key_bytes, record_bytes}; }
    // Requires that it fits.
    void Set(std::string_view record, uint64_t since, bool outline, uint8_t patches) {
      remembered_since = since;
      is_outline = outline;
      patches_left = patches;
      record_bytes = static_cast<uint16_t>(record.size());
      std::memcpy(key() + key_bytes, record.data(), record.size());
    }
  };
  // Open addressing: an entry is at its home or after it, with no free slot between.
  struct Slot {
    Entry* entry = nullptr;  // null: free
    uint32_t hash = 0;
    bool found = false;  // since the hand came by
    uint8_t lines = 0;   // of the processor's cache, that are fetched ahead
  };
  // A table of its own for the keys with these first bits of their hash.
  struct Part {
    std::vector<Slot> slots;  // a power of two of them, of which a quarter is free; or none
    size_t records = 0;
    size_t hand = 0;

    size_t mask() const { return slots.size() - 1; }
    size_t HomeOf(uint32_t hash) const { return hash & mask(); }
    bool IsFull() const { return records >= slots.size() - slots.size() / 4; }
  };
  static constexpr unsigned kPartBits = 6;

  static uint32_t HashOf(std::string_view key);
  Part& PartOf(uint32_t hash) { return parts_[hash >> (32 - kPartBits)]; }
  const Part& PartOf(uint32_t hash) const { return parts_[hash >> (32 - kPartBits)]; }
  // The slot of the key, or the free one where it would be. Requires that the part has slots.
  static size_t Seek(const Part& part, std::string_view key, uint32_t hash);
  // Makes room for an entry of so many bytes in this part; false: there is none to be made.
  bool MakeRoom(Part* part, size_t bytes);
  // Evicts until so many more bytes fit. False: they do not even then.
  bool EvictFor(size_t bytes);
  void Grow(Part* part);
  void EraseSlot(Part* part, size_t slot);
  // To the next slot; true: what was there is forgotten.
  bool MoveHand(Part* part);

  const size_t bytes_max_;
  size_t capacity_;  // less than that after Shrink
  std::array<Part, 1 << kPartBits> parts_;
  size_t records_ = 0;
  size_t bytes_ = 0;
  size_t next_ = 0;  // the part whose hand moved last
};

}  // namespace eddy::storage
