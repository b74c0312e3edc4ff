// Whether buckets have keys, as it must be known before their consistency changes. That a quorum
// reads nothing is not enough then: a replica that missed a delete still has the value, and a
// linearizable bucket, which does not merge its replicas, could show it again. So every member must
// confirm that it stores no value, in a record or a hint. Tombstones may stay.
//
// The empty name stands for all buckets.
#pragma once

#include <set>
#include <string>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// Those of `buckets` that have keys. Removes values that no reader sees (expired ones, and those
// that a replica kept after a delete), and waits for hints to be delivered. If a member is down or
// too old to confirm, a deleted key counts as a key.
[[nodiscard]] Result<std::set<std::string>> OccupiedBuckets(const GlobalOptions& global,
                                                            std::set<std::string> buckets);

// Whether no member lists any key of the bucket, not even a deleted one.
[[nodiscard]] Result<bool> WasNeverWritten(const GlobalOptions& global, const std::string& bucket);

// False only if every member confirms that it stores no value of the bucket. Unlike a listing of
// keys, this does not read the partitions in which the bucket has only tombstones.
bool MayStoreValues(const GlobalOptions& global, const std::string& bucket);

// Deletes every value that any member stores of a closed bucket, also one that a quorum does not
// see. Skips members that are too old to list them.
[[nodiscard]] Status DeleteStoredValues(const GlobalOptions& global, const std::string& bucket);

}  // namespace eddy::tools
