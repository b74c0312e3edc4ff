// Where an element of a list stands: bytes whose order is that of the list. What is pushed to an
// end gets the next number there; what is put between two neighbours gets the number of the one
// before, and a fraction. Concurrent elements may have one position; their dots order them then.
#pragma once

#include <string>
#include <string_view>

namespace eddy::types {

// Of the first element there is.
std::string FirstPosition();
// Next to one, outwards. Requires a position.
std::string PositionBefore(std::string_view first);
std::string PositionAfter(std::string_view last);
// Requires that `before` is not behind `after`; where both are the same, the result is behind them.
std::string PositionBetween(std::string_view before, std::string_view after);

}  // namespace eddy::types
