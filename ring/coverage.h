// How far back a bucket can be restored. A node whose history does not reach a tick is left out,
// because it would contribute later writes. The others hold every acknowledged write if, among the
// replicas of each partition, fewer machines are missing than the bucket's write quorum. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "ring/layout.h"
#include "ring/layout_history.h"

namespace eddy::ring {

struct MemberHistory {
  std::string machine;  // it is missing if any of its members is
  std::string region = {};
  // UndoState::Since; nullopt also if the member is not in the backup, or has a corrupt page.
  std::optional<uint64_t> since = {};
};

// The bucket's write quorum in a region of so many machines; 0 if it is not stored there.
using RegionWriteQuorum = std::function<size_t(const std::string& region, size_t machines)>;

// For an unknown layout, in which any machines of a region may share a partition.
// `members` are those of the layout at the time to restore. nullopt: no tick is covered.
std::optional<uint64_t> EarliestCoveredTick(std::span<const MemberHistory> members,
                                            const RegionWriteQuorum& quorum_of);

// For PartitionCoverage. A member that has left is still listed in the layouts that others use.
std::vector<bool> PartitionsUsing(const LayoutHistory& history, const Layout& layout);

// The sets of replicas that acknowledge writes in one layout, which must outlive it.
class PartitionCoverage {
 public:
  // The regions whose replicas form one quorum, with the number of replicas in each.
  using Shares = std::map<std::string, size_t>;
  // As MemberHistory::since.
  using SinceOf = std::function<std::optional<uint64_t>(const Member&)>;

  // `uses`: by partition, whether its writes go to this layout. Empty: those of all do.
  explicit PartitionCoverage(const Layout* layout, std::vector<bool> uses = {});

  // Adds the replicas of every partition, or of `only`. Requires regions of the layout.
  void Require(const Shares& shares, std::optional<PartitionId> only,
               const std::function<size_t(size_t machines)>& quorum_of);

  // nullopt: no tick is covered, or nothing was required.
  std::optional<uint64_t> EarliestTick(const SinceOf& since_of) const;
  // Whether these members hold every acknowledged write; true if nothing was required.
  bool IsCoveredBy(const std::function<bool(const Member&)>& is_present) const;

 private:
  const Layout* layout_;
  std::vector<bool> uses_;
  bool has_skipped_ = false;      // a partition that was required does not use the layout
  std::vector<size_t> machines_;  // a number for the machine of each member
  // The least write quorum of each set of replicas, which is sorted by machine.
  std::map<std::vector<MemberIndex>, size_t> quorums_;
};

}  // namespace eddy::ring
