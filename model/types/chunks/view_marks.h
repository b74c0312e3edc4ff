// The marks of removed totals (model/record/record.h) for a view that is put together from several
// records of a collection. Pure, and internal to model/types/.
#pragma once

#include <span>
#include <vector>

#include "model/record/record.h"

namespace eddy::types {

// In the order that a record requires. Of two marks of one chain, the later one stays.
std::vector<lattice::Mark> AllMarksOf(std::span<const lattice::Record* const> records);

// Likewise, but only for the fields that have a running total among `siblings`. No other mark
// affects a value, and a record keeps one for each counter that was removed from it.
std::vector<lattice::Mark> MarksOfTotals(std::span<const lattice::Record* const> records,
                                         std::span<const lattice::Sibling> siblings);

}  // namespace eddy::types
