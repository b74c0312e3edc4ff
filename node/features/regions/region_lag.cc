#include "node/features/regions/region_lag.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace eddy::node {

namespace {

constexpr Duration kNeighbourPeriod = std::chrono::milliseconds(100);
constexpr Duration kRegionPeriod = std::chrono::milliseconds(250);
constexpr Duration kAwaitedRegionPeriod = std::chrono::milliseconds(50);
constexpr Duration kLagReplyMax = std::chrono::seconds(30);

uint64_t MicrosecondsOf(MonotonicTime time) {
  return static_cast<uint64_t>(time.time_since_epoch().count());
}

}  // namespace

// Each member asks all others, so large regions ask less often.
Duration RegionLag::NeighbourPeriod() const {
  return kNeighbourPeriod * static_cast<Duration::rep>(1 + node_.topology.neighbours().size() / 32);
}

Duration RegionLag::SilenceMax() const { return std::chrono::seconds(1) + NeighbourPeriod(); }

void RegionLag::Follow() {
  const Topology& topology = node_.topology;
  if (!salt_) salt_ = node_.random.Next();
  std::erase_if(neighbours_, [&](const auto& each) { return !topology.IsMember(each.first); });
  for (ring::RegionId id; id.value < ring::kRegionsMax; ++id.value) {
    if (topology.newest().FindRegion(id) != nullptr) continue;
    regions_[id.value].reset();
    for (auto& [peer, answer] : neighbours_) answer.arrived_until[id.value].reset();
    for (std::optional<Answer>& answer : regions_) {
      if (answer) answer->arrived_until[id.value].reset();
    }
  }
  write_quorum_ = ring::kWalkMax;
  const auto consider = [&](const BucketProperties& bucket) {
    const ring::RegionMask own = ring::RegionBit(topology.region());
    if (bucket.one_order() || topology.RegionsOf(bucket.replicas()) == own) return;
    const std::optional<uint8_t> w = topology.LeastWriteQuorum(bucket, own);
    write_quorum_ = std::min(write_quorum_, w.value_or(write_quorum_));
  };
  consider(node_.buckets.defaults());
  for (const auto& [name, bucket] : node_.buckets.named()) consider(bucket);
}

void RegionLag::Ask(OpContext& context, PeerIndex peer, wire::LagRequest request) const {
  request.op = MicrosecondsOf(context.now.monotonic) + *salt_;
  context.Send(peer, std::move(request));
}

void RegionLag::Tick(OpContext& context, bool is_awaited, bool wants_votes,
                     const std::vector<NodeId>& missing) {
  const MonotonicTime now = context.now.monotonic;
  const Topology& topology = node_.topology;
  if (now >= asked_neighbours_at_ + NeighbourPeriod() / (is_awaited ? 2 : 1)) {
    asked_neighbours_at_ = now;
    // Also those that gossip has given up, because their answer corrects that.
    for (const PeerIndex peer : topology.neighbours()) {
      if (context.peers.Connected(peer)) Ask(context, peer, {.missing = missing});
    }
  }
  if (now < asked_regions_at_ + (is_awaited ? kAwaitedRegionPeriod : kRegionPeriod)) return;
  asked_regions_at_ = now;
  ++far_turn_;
  std::array<std::vector<PeerIndex>, ring::kRegionsMax> members;
  for (const PeerIndex peer : topology.others()) {
    if (context.peers.Connected(peer)) members[topology.RegionOf(peer).value].push_back(peer);
  }
  members[topology.region().value].clear();
  for (const std::vector<PeerIndex>& each : members) {
    if (!each.empty()) Ask(context, each[far_turn_ % each.size()], {.wants_vote = wants_votes});
  }
}

std::optional<MonotonicTime> RegionLag::Receive(MonotonicTime now, PeerIndex from,
                                                const wire::LagReply& reply) {
  const uint64_t waited = MicrosecondsOf(now) + salt_.value_or(0) - reply.op;
  if (!salt_ || std::cmp_greater(waited, kLagReplyMax.count())) return std::nullopt;
  const MonotonicTime asked_at = now - Duration(waited);
  const ring::RegionId region = node_.topology.RegionOf(from);
  const bool is_neighbour = region == node_.topology.region();
  if (!is_neighbour && !regions_[region.value]) regions_[region.value] = Answer{};
  Answer& answer = is_neighbour ? neighbours_[from] : *regions_[region.value];
  answer.at = now;
  answer.asked_at = asked_at;
  answer.replaced_homes = reply.replaced_homes;
  if (is_neighbour) answer.arrived_until = {};
  for (const wire::LagReply::To& to : reply.to) {
    std::optional<MonotonicTime>& until = answer.arrived_until[to.region.value];
    if (to.lag) until = std::max(until, std::optional(asked_at - *to.lag));
  }
  return asked_at;
}

std::optional<MonotonicTime> RegionLag::ArrivedUntil(MonotonicTime now, ring::RegionId from,
                                                     ring::RegionId to) const {
  const Topology& topology = node_.topology;
  if (from != topology.region()) {
    return regions_[from.value] ? regions_[from.value]->arrived_until[to.value] : std::nullopt;
  }
  // A region that is still being filled lacks writes that have no note.
  if (!topology.Serves(to)) return std::nullopt;
  std::optional<MonotonicTime> until;
  std::vector<PeerIndex> silent;
  const auto take = [&](PeerIndex peer, std::optional<MonotonicTime> said) {
    if (!said) return silent.push_back(peer);
    until = std::min(*said, until.value_or(*said));
  };
  const RegionQueue* const own = queue_of_(to);
  take(kSelf, own != nullptr ? own->AllArrivedUntil(now) : std::nullopt);
  for (const PeerIndex peer : topology.neighbours()) {
    const auto answer = neighbours_.find(peer);
    const bool is_recent = answer != neighbours_.end() && now < answer->second.at + SilenceMax();
    take(peer, is_recent ? answer->second.arrived_until[to.value] : std::nullopt);
  }
  return topology.CountMachines(silent) < write_quorum_ ? until : std::nullopt;
}

std::optional<Duration> RegionLag::LagOf(MonotonicTime now, ring::RegionId from,
                                         ring::RegionId to) const {
  const std::optional<MonotonicTime> until = ArrivedUntil(now, from, to);
  return until ? std::optional(now - *until) : std::nullopt;
}

ring::RegionMask RegionLag::ReplacedByNeighbours(MonotonicTime now) const {
  ring::RegionMask homes = 0;
  for (const auto& [peer, answer] : neighbours_) {
    if (now < answer.at + SilenceMax()) homes |= answer.replaced_homes;
  }
  return homes;
}

MonotonicTime RegionLag::HearsMostOfRegionUntil() const {
  const Topology& topology = node_.topology;
  std::vector<PeerIndex> members(topology.neighbours().begin(), topology.neighbours().end());
  members.push_back(kSelf);
  std::erase_if(members, [&](PeerIndex peer) { return !topology.IsMember(peer); });
  const size_t machines = topology.CountMachines(members);
  const auto counts_until = [&](PeerIndex peer) {
    if (peer == kSelf) return MonotonicTime::max();
    const auto answer = neighbours_.find(peer);
    return answer != neighbours_.end() ? answer->second.asked_at + SilenceMax()
                                       : MonotonicTime::min();
  };
  std::ranges::sort(members, std::ranges::greater(), counts_until);
  const auto last_needed = std::ranges::partition_point(members, [&](const PeerIndex& last) {
    return 2 * topology.CountMachines({std::as_const(members).data(), &last + 1}) <= machines;
  });
  return last_needed != members.end() ? counts_until(*last_needed) : MonotonicTime::min();
}

bool RegionLag::HasJustAnswered(MonotonicTime now, PeerIndex peer) const {
  const auto answer = neighbours_.find(peer);
  return answer != neighbours_.end() && now < answer->second.at + 5 * NeighbourPeriod();
}

}  // namespace eddy::node
