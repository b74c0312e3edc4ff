// What a plan copies, for people who are to say whether it is made.
#pragma once

#include <cstddef>
#include <optional>

#include <nlohmann/json.hpp>

#include "node/routing/bucket.h"
#include "ring/layout.h"

namespace eddy::server {

// Replicas to be copied from one layout, in which keys have n_before of them, to the next, by who
// gives and who gets: for each partition, those that gain it get it from those that lose it and are
// there still, or from its first owner that is. `only`: the partition of a colocated database.
nlohmann::ordered_json MovesOf(const ring::Layout& before, const node::BucketProperties& was,
                               const ring::Layout& after, const node::BucketProperties& is,
                               std::optional<ring::PartitionId> only = {});
// And who has how many of them no longer.
nlohmann::ordered_json DropsOf(const ring::Layout& before, const node::BucketProperties& was,
                               const ring::Layout& after, const node::BucketProperties& is,
                               std::optional<ring::PartitionId> only = {});

}  // namespace eddy::server
