// What a node tells the others so that all choose the same leaders (node/leadership.h). Plain
// values. The numbers of the enums travel; never renumber.
#pragma once

#include <cstdint>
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

// Why a node leads linearizable keys only if no other replica can (node/node_health.h).
enum class Penalty : uint8_t {
  kNone = 0,
  kRestarted = 1,
  kCutOff = 2,  // from the majority, by the network or by a stall
  kStoreFailed = 3,
  kSlow = 4,
  kAvoided = 5,  // by the operator
};

// It concerns only linearizable buckets.
struct Candidacy {
  Penalty penalty = Penalty::kNone;
  bool store_failed = false;
  std::vector<uint16_t> moved_here = {};  // the hash slots of the logs in whose order it is first

  friend bool operator==(const Candidacy&, const Candidacy&) = default;
};

struct MemberReport {
  NodeId node;
  Fitness fitness = Fitness::kAbsent;
  Candidacy candidacy = {};
  std::vector<NodeId> lacks = {};  // the members that it does not reach

  friend bool operator==(const MemberReport&, const MemberReport&) = default;
};

// The figures with which the other nodes compare their own. Zero: not measured.
struct NodeTimes {
  Duration ready_for{};
  Duration sync{};
  Duration round_trip{};   // to the nearer half of its region
  bool sync_lags = false;  // a sync is taking unusually long, or just has

  friend bool operator==(const NodeTimes&, const NodeTimes&) = default;
};

}  // namespace eddy::wire
