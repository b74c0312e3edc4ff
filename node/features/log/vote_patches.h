// Shortens a vote of a replicated log (node/features/log/append_op.h) for the replicas that hold
// the row of the last vote. That row has the decided entry, so its values cross each link only
// once. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "node/features/log/append_op.h"

namespace eddy::node {

// Sets Row::from_last_row. `rows`: the records of the decided entry in its order, if the vote
// applies it, and then the log's row. `decided`: the number of that entry's changes, with which
// `last_row` ends and the new row begins.
void PatchVote(std::string_view last_row, size_t decided, std::span<AppendOp::Row> rows);

}  // namespace eddy::node
