#include "node/quorum/lease_keeper.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

LeaseKeeper::LeaseKeeper(const QuorumServices& services, NodeId self,
                         std::map<ActorId, storage::Lease> witnessed)
    : node_(services),
      generation_(services, self, witnessed),
      announcement_(services.random.Next()),
      witnessed_(std::move(witnessed)) {}

void LeaseKeeper::Renew(OpContext& context) {
  if (node_.operations.full()) return;
  const auto block = node_.lease.WantsBlock();
  if (!block) return;
  const uint64_t op = node_.operations.AddLeaseRow(*block);
  context.effects.verbs.push_back(storage::StoreVerb{
      .id = op,
      .key = storage::ActorRowKey(),
      .action =
          storage::PutMetaVerb{.value = storage::ActorRowValue(*block), .actor = block->actor}});
}

void LeaseKeeper::PeerUp(OpContext& context, PeerIndex member) {
  generation_.Announce(context, member);
  Announce(context, member);
}

void LeaseKeeper::Announce(OpContext& context, PeerIndex to) {
  if (!node_.lease.HasBlock()) return;
  const storage::Lease& held = node_.lease.lease();
  witnesses_[to].announced_at = context.now.monotonic;
  context.Send(to, wire::LeaseAnnouncement{.op = announcement_,
                                           .actor = held.actor,
                                           .begin = held.begin,
                                           .end = held.end,
                                           .boot = held.boot});
}

void LeaseKeeper::Stored(OpContext& context, const storage::Lease& block, bool is_durable) {
  if (generation_.Owns(block)) return generation_.Stored(context, block, is_durable);
  if (!is_durable) return node_.lease.ExtendFailed();
  node_.lease.Extend(block);
  ++announcement_;
  for (auto& [member, witness] : witnesses_) {
    witness.granted = false;
    if (context.peers.Reachable(member)) Announce(context, member);
  }
}

void LeaseKeeper::LoseActor(OpContext& context) {
  context.counters.Add(Count::kActorsTaken);
  has_new_actor_ = true;
  node_.lease.TakeNewActor(&node_.random);
  ++announcement_;
  for (auto& [member, witness] : witnesses_) witness.granted = false;
  Renew(context);
}

void LeaseKeeper::Confirm(OpContext& context) {
  if (confirmed_ || !started_at_ || !node_.view.member || !node_.lease.HasBlock()) return;
  bool all = true;
  bool all_reachable = true;
  for (const auto& [member, witness] : witnesses_) {
    if (witness.granted && !generation_.Awaits(member)) continue;
    all = false;
    if (context.peers.Reachable(member)) all_reachable = false;
  }
  // Those that cannot be reached are waited for a little, those that can but do not answer a little
  // more.
  const Duration waited = context.now.monotonic - *started_at_;
  confirmed_ = all || (all_reachable && waited >= node_.options.lease_wait) ||
               waited >= 3 * node_.options.lease_wait;
  // A whole region may have been restored from snapshots, with the witnesses in it.
  if (confirmed_ && !has_new_actor_ && LacksFarWitness()) {
    confirmed_ = false;
    LoseActor(context);
  }
}

bool LeaseKeeper::LacksFarWitness() const {
  const Topology& topology = node_.topology;
  return topology.neighbours().size() < topology.others().size() &&
         std::ranges::none_of(
             witnesses_,
             [&](const auto& witness) {
               return witness.second.granted &&
                      topology.RegionOf(witness.first) != topology.region();
             });
}

void LeaseKeeper::Receive(OpContext& context, PeerIndex from,
                          const wire::LeaseAnnouncement& announced) {
  const storage::Lease lease_of_peer{announced.actor, announced.begin, announced.end,
                                     announced.boot};
  const auto known = witnessed_.find(announced.actor);
  const storage::Lease* const before = known == witnessed_.end() ? nullptr : &known->second;
  // A later announcement of the same run has overtaken this one.
  if (before != nullptr && before->boot == announced.boot && before->end > announced.end) return;
  const bool free = announced.actor != node_.lease.actor() && LeaseIsFree(before, lease_of_peer);
  if (!free) {
    context.counters.Add(Count::kLeasesRefused);
    context.Send(from, wire::LeaseAnswer{.op = announced.op,
                                         .granted = false,
                                         .witnessed_end = before == nullptr ? 0 : before->end});
    return;
  }
  // Without room to remember there is no answer: the peer goes on after a while without this
  // witness.
  if (node_.operations.full() ||
      (known == witnessed_.end() && witnessed_.size() >= kWitnessedMax)) {
    return context.counters.Add(Count::kRefusedBusy);
  }
  // Before it is durable: of two twins that announce at once only the first may hear yes.
  witnessed_.insert_or_assign(announced.actor, lease_of_peer);
  node_.operations.ServeLease(context, from, announced, node_.lease.round_floor());
}

void LeaseKeeper::Receive(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer) {
  RaiseRoundFloor(context, answer.round_floor);
  if (generation_.Owns(answer)) {
    // The counters and Paxos rounds of an outdated disk may have been continued as well.
    return generation_.Receive(context, from, answer) ? LoseActor(context) : Confirm(context);
  }
  if (answer.op != announcement_) return context.counters.Add(Count::kLateReplies);
  if (!answer.granted) return LoseActor(context);
  witnesses_[from].granted = true;
  Confirm(context);
}

void LeaseKeeper::RaiseRoundFloor(OpContext& context, uint64_t round) {
  if (!node_.lease.RaiseRoundFloor(round)) return;
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = kNobodyWaits,
                         .key = storage::RoundFloorRowKey(),
                         .action = storage::PutMetaVerb{storage::RoundFloorRowValue(round)}});
}

void LeaseKeeper::FollowMembers(OpContext& context) {
  const Topology& topology = node_.topology;
  std::erase_if(witnesses_, [&](const auto& witness) { return !topology.IsMember(witness.first); });
  for (const PeerIndex member : topology.others()) {
    const bool fresh = witnesses_.emplace(member, Witness()).second;
    if (fresh && context.peers.Reachable(member)) Announce(context, member);
  }
}

void LeaseKeeper::Tick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (!started_at_ && node_.view.member) started_at_ = now;
  generation_.Tick(context);
  Renew(context);
  for (const auto& [member, witness] : witnesses_) {
    const bool due = !witness.granted && now >= witness.announced_at + kAnnounceEvery;
    if (due && context.peers.Reachable(member)) Announce(context, member);
  }
  Confirm(context);
}

}  // namespace eddy::node
