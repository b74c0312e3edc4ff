// Which keys have large records, and about how large, so that a request can be charged for a record
// before the store has loaded it (server/memory/write_cost.h).
//
// The table has a fixed size. Where more large records fall into one of its sets than fit, the set
// keeps the largest, and every other key of that set counts as large as the smallest of those.
// Sizes are rounded up by a quarter at most. Part of the store, on its thread; deterministic.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace eddy::storage {

class RecordSizes {
 public:
  // Smaller records are not listed.
  static constexpr size_t kListedBytesMin = 4096;

  // Takes its `table_bytes` page by page, because clearing them at once would stall the node.
  explicit RecordSizes(size_t table_bytes);

  // The record with this encoded key (storage/records/key.h) has that size now; 0: there is none.
  void Note(std::string_view key, size_t bytes) {
    if (bytes >= kListedBytesMin || !empty()) Update(key, bytes);
  }
  // Of the largest record of the key with this token, which may be a chunk; 0: none is listed.
  size_t BytesOf(uint64_t token) const;
  bool empty() const { return listed_ == 0; }
  size_t taken_bytes() const;

 private:
  struct Entry {
    uint16_t token_hash = 0;
    uint8_t chunk_hash = 0;
    uint8_t size_class = 0;  // 0: the entry is free
  };
  using Set = std::array<Entry, 8>;
  static constexpr size_t kSetsPerPage = 128;
  using Page = std::array<Set, kSetsPerPage>;

  size_t SetNumberOf(uint64_t token) const { return static_cast<uint32_t>(token) % sets_max_; }
  void Update(std::string_view key, size_t bytes);

  const size_t sets_max_;
  std::vector<std::unique_ptr<Page>> pages_;  // null: its sets are empty
  size_t listed_ = 0;
};

}  // namespace eddy::storage
