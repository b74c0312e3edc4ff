// How far each region's writes have come in each other one, as a bound: "us has every write that eu
// acknowledged before this time".
//
// An acknowledged write is noted on w machines of its region, so the oldest open note among all but
// w - 1 of them is older than any write that has not arrived. Each node asks its neighbours for the
// age of their oldest note, and one member of each other region for the result there. It subtracts
// an age from the time of its own question, so no clocks are compared, and a delay only makes the
// bound more cautious. Part of the node, on its thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "node/features/regions/region_queue.h"
#include "node/services.h"

namespace eddy::node {

class RegionLag {
 public:
  // This node's notes for a region. Null: it sends nothing there.
  using QueueOf = std::function<const RegionQueue*(ring::RegionId)>;

  // `node` outlives it.
  RegionLag(const Services& node, QueueOf queue_of) : node_(node), queue_of_(std::move(queue_of)) {}

  // The topology or the buckets have changed.
  void Follow();
  // Asks the members that are due, and asks more often while a request waits for their answers.
  void Tick(OpContext& context, bool is_awaited, bool wants_votes,
            const std::vector<NodeId>& missing);
  // Returns the time of the question; nullopt: it is no recent one of this process.
  std::optional<MonotonicTime> Receive(MonotonicTime now, PeerIndex from,
                                       const wire::LagReply& reply);

  // nullopt: unknown. For writes of this region that is so while w or more of its machines are
  // silent. For those of other regions the last bound stays, and so the lag grows.
  std::optional<MonotonicTime> ArrivedUntil(MonotonicTime now, ring::RegionId from,
                                            ring::RegionId to) const;
  std::optional<Duration> LagOf(MonotonicTime now, ring::RegionId from, ring::RegionId to) const;
  std::optional<MonotonicTime> OwnArrivedUntil(MonotonicTime now, ring::RegionId to) const {
    const RegionQueue* const queue = queue_of_(to);
    return queue != nullptr ? queue->ArrivedUntil(now) : std::nullopt;
  }
  // As in wire::LagReply.
  ring::RegionMask ReplacedByNeighbours(MonotonicTime now) const;
  // Of a neighbour.
  bool HasJustAnswered(MonotonicTime now, PeerIndex peer) const;
  // Until when this node and the neighbours that have answered are most of the region's machines.
  // An answer counts for SilenceMax from its question, however late it arrives.
  MonotonicTime HearsMostOfRegionUntil() const;
  Duration SilenceMax() const;

 private:
  // What a neighbour has said of itself, or a member of another region of that.
  struct Answer {
    MonotonicTime at;
    MonotonicTime asked_at;
    ring::RegionMask replaced_homes = 0;
    std::array<std::optional<MonotonicTime>, ring::kRegionsMax> arrived_until = {};
  };

  void Ask(OpContext& context, PeerIndex peer, wire::LagRequest request) const;
  Duration NeighbourPeriod() const;

  const Services& node_;
  const QueueOf queue_of_;
  // Added to the time of a question, so that an answer to an earlier process is recognised.
  std::optional<uint64_t> salt_;
  uint8_t write_quorum_ = 1;  // the least of this region's buckets that other regions store too
  MonotonicTime asked_neighbours_at_ = MonotonicTime::min();
  MonotonicTime asked_regions_at_ = MonotonicTime::min();
  size_t far_turn_ = 0;
  std::map<PeerIndex, Answer> neighbours_;
  std::array<std::optional<Answer>, ring::kRegionsMax> regions_;
};

}  // namespace eddy::node
