// Am I safe? A judgement on what the members of a cluster say of themselves, or one of them of all.
// Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout.h"
#include "wire/hello.h"

namespace eddy::insight {

// Of a bucket that says nothing else.
inline constexpr size_t kReplicasDefault = 3;

// A member, and what it said when it was asked, or why it did not.
struct NodeView {
  wire::MemberStatus member;
  Result<wire::NodeStatus> status;

  // As a replica. A node whose disk hangs still forwards requests, and so calls itself ready.
  bool ready() const { return status && status->ready && !status->store_failed; }
};

// A figure of those that it counts, or nothing where it does not have that.
std::optional<uint64_t> CounterOf(const NodeView& view, std::string_view name);

// Whether it refuses writes other than deletes, because of disk_reserve_percent.
bool IsOutOfSpace(const NodeView& view);

// Such as "n1 is 2 h ahead of the other nodes", if the member has found its clock to be wrong.
std::optional<std::string> DescribeWrongClock(const NodeView& view);

// The program and its version, such as "eddyd 0.2.0+1a2b3c4". Requires that the member answered.
std::string ReleaseOf(const NodeView& view);

enum class Verdict {
  kSafe,      // every node is ready, and one more may fail
  kDegraded,  // reads and writes go on everywhere, but there is something to do
  kImpaired,  // some keys have too few replicas left for the usual quorums
};
std::string_view VerdictName(Verdict verdict);

struct Health {
  Verdict verdict = Verdict::kImpaired;
  std::string headline;    // one sentence
  std::string state = {};  // the clause of the headline about the nodes, such as "n3 is down"
  std::vector<std::string> advice;  // what to do, one sentence each
  // With the default n, and r and w majorities: how many more nodes may fail, whichever they are,
  // with every key still readable and writable.
  uint32_t failures_tolerated = 0;
  // Of which some node that is ready does not reach a majority of replicas that accept writes.
  uint32_t partitions_impaired = 0;
};

// Whether the only known member is not ready, as before it has bootstrapped or joined a cluster.
bool IsLoneAndNotReady(const std::vector<NodeView>& views);

// The ready members that this one reaches and that reach it, itself included.
std::set<NodeId> ReachedBy(const NodeView& view, const std::vector<NodeView>& views);

// Those that are ready, as each of them reaches them (itself included, and only who says the same
// of it): one set where all reach each other, more where the network between them is cut; one that
// is empty where nobody is ready.
std::set<std::set<NodeId>> WithinReach(const std::vector<NodeView>& views);

// The same, without the members that are out of disk space.
std::set<std::set<NodeId>> WritableWithinReach(const std::vector<NodeView>& views);

// The members of a layout as one of them sees them. Of the others it knows no more than whether it
// reaches them, so those that it does count as ready.
std::vector<NodeView> SeenBy(const wire::NodeStatus& status, const ring::Layout& layout);

// For nodes whose partitions are unknown: safe or degraded, with the state and the advice alone.
Health JudgeNodes(const std::vector<NodeView>& views);

// `views` are all members of `layout`. It assumes standard buckets; see cluster_verdict.h.
Health Judge(const ring::Layout& layout, const std::vector<NodeView>& views);

}  // namespace eddy::insight
