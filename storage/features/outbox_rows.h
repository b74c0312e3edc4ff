// The rows of Space::kMeta that hold a node's outbox: the keys whose writes have not reached the
// other regions yet (node/features/regions/outbox.h). All are sealed like the other rows.
//
//   outbox/<page>    boot(u64) wall_ms(u64) monotonic_us(u64) note*     <page>: 16 hex digits
//                    note := flags(u8) [life(u64) page(varint)] key(bytes)
//                    flags: 1 another node has coordinated the write, and its mark follows;
//                           2 the record was stored as a hint
//   outbox-cursors   (region(u8) page(varint) flags(u8))*
//                    flags: 1 has_gap; 2 has_dropped_hints, which earlier versions read as a gap
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "storage/engine.h"

namespace eddy::storage {

struct OutboxNote {
  std::string key;  // encoded
  // Of the coordinator's outbox; a life of 0: this node has coordinated the write.
  uint64_t life = 0;
  uint64_t page = 0;
  bool is_hint = false;

  friend bool operator==(const OutboxNote&, const OutboxNote&) = default;
};

// The notes of one event-loop iteration.
struct OutboxPage {
  uint64_t boot = 0;  // of the process whose monotonic clock `at` shows
  Now at;
  std::vector<OutboxNote> notes = {};
};

struct OutboxCursor {
  uint64_t page = 0;  // all before it has arrived, or was dropped
  // Notes were dropped, and the records have not been compared with that region since.
  bool has_gap = false;
  // Notes of hints were dropped, and those writes may not have arrived.
  bool has_dropped_hints = false;

  friend bool operator==(const OutboxCursor&, const OutboxCursor&) = default;
};
using OutboxCursors = std::map<uint8_t, OutboxCursor>;  // by the id of the region

// How many bytes a range of pages takes, to within 1% of all that are kept, without an entry for
// each page.
class OutboxSizes {
 public:
  // Requires ascending pages.
  void Add(uint64_t page, uint64_t bytes);
  uint64_t BytesFrom(uint64_t page) const;
  void DropBefore(uint64_t page);

 private:
  struct Run {
    uint64_t last_page = 0;
    uint64_t bytes_before = 0;
  };

  std::deque<Run> runs_;
  uint64_t bytes_ = 0;  // of all pages that were ever added
};

// What a starting node finds.
struct OutboxRows {
  uint64_t first_page = 1;
  uint64_t next_page = 1;
  uint64_t last_hint_page = 0;  // the last that notes a hint, or is damaged; 0: none
  OutboxSizes sizes;
  OutboxCursors cursors;
  // The row of the cursors is damaged, so any region may have a gap.
  bool lost_cursors = false;
};

[[nodiscard]] Result<OutboxRows> ReadOutboxRows(Engine* engine);

std::string OutboxPageKey(uint64_t page);
// nullopt: it is another row.
std::optional<uint64_t> OutboxPageIn(std::string_view row_key);
// The value of the row, sealed.
std::string EncodeOutboxPage(uint64_t number, const OutboxPage& page);
// Of an unsealed value. nullopt: it is malformed.
std::optional<OutboxPage> DecodeOutboxPage(std::string_view value);

std::string OutboxCursorsKey();
std::string EncodeOutboxCursors(const OutboxCursors& cursors);

}  // namespace eddy::storage
