// How far back a bucket can be restored. A node whose history does not reach a tick is left out,
// because it would contribute later writes. The others hold every acknowledged write if, in each
// region, fewer machines are missing than the bucket's write quorum. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

namespace eddy::ring {

struct MemberHistory {
  std::string machine;  // it is missing if any of its members is
  std::string region = {};
  // UndoState::Since; nullopt also if the member is not in the backup, or has a corrupt page.
  std::optional<uint64_t> since = {};
};

// The bucket's write quorum in a region of so many machines; 0 if it is not stored there.
using RegionWriteQuorum = std::function<size_t(const std::string& region, size_t machines)>;

// `members` are those of the layout at the time to restore. nullopt: no tick is covered.
std::optional<uint64_t> EarliestCoveredTick(std::span<const MemberHistory> members,
                                            const RegionWriteQuorum& quorum_of);

}  // namespace eddy::ring
