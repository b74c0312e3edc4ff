// One row of a stream's shard: the records that a mover has taken from their items at one time.
// Pure.
//
//   batch  = format(1 byte, = 1) is_closing(1 byte) made_at(varint) records_before(varint)
//            bytes_before(varint) count(varint) (key(bytes) event(u64))* count(varint) record*
//   record = flags(1 byte) id(u64) at(varint) key(bytes) new_image(bytes) old_image(bytes)
//   flags  = kind + 4 * is_expiry
//
// `old_image` is a delta from `new_image` (model/tables/item_delta.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "model/tables/stream_record.h"

namespace eddy::tables {

struct StreamBatch {
  static constexpr size_t kBytesMax = size_t{1} << 20;  // the record that reaches it is the last

  struct Totals {
    uint64_t records = 0;
    uint64_t bytes = 0;
  };

  bool is_closing = false;  // it has no records, and no batch follows it
  WallTime made_at = {};
  Totals before = {};  // of all earlier batches of the shard
  // Each item that may still hold an event of this batch or an earlier one, with the last such
  // event. The next batch takes only the events after that.
  std::vector<std::pair<std::string, uint64_t>> untrimmed = {};
  uint32_t count = 0;
  std::string records = {};  // encoded

  void Add(const StreamRecord& record);
  // How many more bytes of records it takes.
  size_t Room() const { return records.size() < kBytesMax ? kBytesMax - records.size() : 0; }
  Totals After() const { return {before.records + count, before.bytes + records.size()}; }

  // Appends the records from this position on, while `out` has fewer than `limit` and `*bytes_left`
  // is not zero. Returns the position after them, which is in the next batch if none is left.
  StreamPosition Read(StreamPosition from, size_t limit, size_t* bytes_left,
                      std::vector<StreamRecord>* out) const;

  std::string Encode() const;
  static std::optional<StreamBatch> Decode(std::string_view encoded);
};

}  // namespace eddy::tables
