// How far back a backup made now could restore each bucket with point_in_time. Applies
// ring/coverage.h to the members of each time. Pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/time.h"
#include "ring/coverage.h"
#include "server/insight/verdict/bucket_rules.h"
#include "wire/hello.h"

namespace eddy::insight {

// The times at which a node was a member, and to which it cannot return.
struct UndoGap {
  std::string member;
  WallTime from = WallTime::min();
  WallTime until = WallTime::max();  // excluded
};

// From when on fewer than `quorum` machines have a gap at once; WallTime::max(): never.
WallTime EndOfGaps(const std::vector<UndoGap>& gaps, size_t quorum);

// For each live layout of `rules`, which must outlive the result. Tables take the regions of these
// buckets, but neither their w nor their single partition.
std::vector<ring::PartitionCoverage> CoverageOfClass(const BucketRules& rules,
                                                     const BucketClass& buckets, bool of_tables);

struct MemberUndo {
  wire::MemberStatus member;
  std::optional<nlohmann::ordered_json> shown;  // its answer to undo.show
};

struct RecoveryFacts {
  std::vector<MemberUndo> members = {};
  nlohmann::ordered_json changes = nlohmann::ordered_json::array();  // `made` of cluster.history
  BucketRules rules = {};                                            // with names
  WallTime now = {};
  std::set<std::string> leaving = {};  // members whose departure is being planned
};

// The answer to cluster.recovery (docs/reference/admin-api.md). Only its `buckets` have names.
// Throws what the JSON library throws if an answer is malformed.
nlohmann::ordered_json DescribeRecovery(const RecoveryFacts& facts);

}  // namespace eddy::insight
