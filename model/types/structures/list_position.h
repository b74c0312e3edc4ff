// Where an element of a list stands: bytes whose order is that of the list. What is pushed to an
// end gets the next number there; what is put between two neighbours gets the number of the one
// before, and a fraction. Concurrent elements may have one position; their dots order them then.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace eddy::types {

// So many consecutive numbers share a chunk. Part of the disk format.
inline constexpr size_t kPositionsPerChunk = 64;

// Of the first element there is.
std::string FirstPosition();
// Next to one, outwards. Requires a position.
std::string PositionBefore(std::string_view first, uint64_t step = 1);
std::string PositionAfter(std::string_view last, uint64_t step = 1);
// The step for a value that is pushed to a list of so many elements. A chunk is stored whole with
// each change, so large values skip some numbers. Long lists skip fewer, because the leader
// keeps an entry for each chunk in memory.
uint64_t PositionStep(size_t value_bytes, size_t elements);
// Requires that `before` is not behind `after`; where both are the same, the result is behind them.
std::string PositionBetween(std::string_view before, std::string_view after);

}  // namespace eddy::types
