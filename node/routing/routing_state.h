// What a request carries with it while its coordinator is chosen, or chosen again. Plain values.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "node/origin.h"
#include "node/routing/placement.h"
#include "wire/client_message.h"

namespace eddy::node {

// What routing knows of a write besides the request itself.
struct Routing {
  // As in wire::ForwardRequest: received with a forwarded write, or chosen for one to forward.
  std::optional<PlaceMask> passed_over = {};
  uint64_t round = 0;
  // Coordinators that have refused it, and the last refusal.
  std::vector<PeerIndex> refused_by = {};
  bool is_by_majority = false;  // a majority chooses the leader
  std::optional<wire::ClientReply> refusal = {};
  bool redirected = false;   // by a node that does not lead the key
  uint64_t leader_life = 0;  // of the node that it is forwarded to, if the write has an id
  bool is_recorded = false;  // its key keeps that id with the outcome, so it may simply be resent
  bool has_log = false;      // its leader refuses the rest of a round after one write of it
  // Of a read in a bucket with a home: until then it is routed again if the home has moved.
  MonotonicTime follows_home_until = {};
  bool may_lose_home = false;  // also if the home fails, because another region could take over
};

// A Redis client is told of an unknown outcome by a closed connection, after which some libraries
// send the command again. So the node first asks the log for this long what has become of it.
inline constexpr Duration kDecisionWaitMax = std::chrono::seconds(10);

// Whether the node still does that, if the write's outcome is open.
inline bool AwaitsDecision(const Origin& origin, const Routing& routing, MonotonicTime now) {
  return routing.has_log && origin.command && origin.patient &&
         now < origin.since + kDecisionWaitMax;
}

struct ParkedWrite {
  Origin origin;
  wire::ClientRequest request;
  MonotonicTime deadline;
  Routing routing;
  bool overtaken = false;  // a later write of its lane has taken effect, or may have
};

}  // namespace eddy::node
