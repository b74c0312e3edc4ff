// Where in its hash slot a colocated database has rows that are no tombstones. A flush leaves a
// tombstone for each key for an hour, and with this a listing or the next flush need not read them.
// The slot is divided into cells, each with the number of such rows and bounds of their tokens, so
// the memory does not grow with the database. Part of the census; deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "storage/census/token_schedule.h"

namespace eddy::storage {

class LiveTokens {
 public:
  // Enough for one page of a scan.
  static constexpr size_t kSpansMax = 2048;

  void Add(uint64_t token);
  void Remove(uint64_t token);

  uint64_t rows() const { return rows_; }
  // Ascending, and with every such row among these tokens. Beyond kSpansMax, the last one takes all
  // further tokens. Nullopt: the calls above did not add up, so the rows may be anywhere.
  std::optional<std::vector<TokenSpan>> Spans(TokenSpan within) const;

 private:
  // The bounds are the upper bits of a token's place in the cell. They widen until it is empty.
  struct Cell {
    uint32_t rows = 0;
    uint16_t first = 0;
    uint16_t last = 0;
  };

  std::vector<Cell> cells_;  // empty before the first row
  uint64_t slot_ = 0;
  uint64_t rows_ = 0;
  bool is_exact_ = true;
};

}  // namespace eddy::storage
