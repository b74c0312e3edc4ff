// What a node tells the others so that all choose the same leaders
// (node/features/leaders/leadership.h). Plain values. The numbers of the enums travel; never
// renumber.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace eddy::wire {

// How well a node can lead keys.
enum class Fitness : uint8_t {
  kAbsent = 0,  // starting or stopping
  kFull = 1,    // its disk takes only removals
  kFit = 2,
};

// Why a node leads only if no other replica can (node/health/node_health.h).
enum class Penalty : uint8_t {
  kNone = 0,
  kRestarted = 1,
  kCutOff = 2,  // from the majority, by the network or by a stall
  kStoreFailed = 3,
  kSlow = 4,
  kAvoided = 5,  // by the operator
};

// All but the last field concern only linearizable buckets.
struct Candidacy {
  Penalty penalty = Penalty::kNone;
  bool store_failed = false;
  std::vector<uint16_t> moved_here = {};  // the hash slots of the logs in whose order it is first
  // The penalty that counts for eventually consistent keys. None before disk format 19, because
  // nodes that ignore it would choose other leaders.
  Penalty eventual_penalty = Penalty::kNone;

  friend bool operator==(const Candidacy&, const Candidacy&) = default;
};

struct MemberReport {
  NodeId node;
  Fitness fitness = Fitness::kAbsent;
  Candidacy candidacy = {};
  std::vector<NodeId> lacks = {};  // the members that it does not reach

  friend bool operator==(const MemberReport&, const MemberReport&) = default;
};

// The time that a node has recently lost (node/health/stall_window.h).
struct StallTimes {
  Duration links{};  // on the better half of its links
  Duration syncs{};
  Duration loop{};  // its event loop was late

  friend bool operator==(const StallTimes&, const StallTimes&) = default;
};

// The figures with which the other nodes compare their own. Zero: not measured.
struct NodeTimes {
  Duration ready_for{};
  Duration sync{};
  Duration round_trip{};                  // to the nearer half of its region
  bool sync_lags = false;                 // a sync or a stall delays writes, or just has
  std::optional<StallTimes> stalls = {};  // since version 0.5

  friend bool operator==(const NodeTimes&, const NodeTimes&) = default;
};

}  // namespace eddy::wire
