#include "node/tombstone_witness.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace eddy::node {

uint64_t TombstoneWitness::QuietEpoch(const HintBook& hints, uint32_t partition) const {
  const Handover& handover = background_.handover();
  if (partition >= node_.topology.newest().partition_count() || hints.MayHoldIn(partition) ||
      !handover.IsDone(partition)) {
    return 0;
  }
  return 1 + hints.NotedIn(partition) + handover.NotedIn(partition) + node_.topology.epoch();
}

void TombstoneWitness::AnswerQuiet(OpContext& context, PeerIndex to,
                                   const wire::QuietRequest& request) {
  wire::QuietReply reply{.op = request.op, .removal_round = rounds_.marks().confirmed};
  if (IsSettled() && node_.topology.newest().version() == request.version) {
    for (const uint32_t partition : request.partitions) {
      reply.epochs.push_back(QuietEpoch(context.hints, partition));
    }
  }
  to == kSelf ? Receive(context, kSelf, reply) : context.Send(to, std::move(reply));
}

std::vector<uint64_t> TombstoneWitness::UnderWay() const {
  std::vector<uint64_t> under_way = node_.operations.table().Ids();
  for (const uint64_t run : commands_.Ids()) under_way.push_back(run);
  for (const uint64_t errand : background_.Carriers()) under_way.push_back(errand);
  for (const uint64_t transfer : regions_.Carriers()) under_way.push_back(transfer);
  return under_way;
}

bool TombstoneWitness::Lives(uint64_t op) const {
  if (Background::IsMine(op)) return background_.Lives(op);
  if (Regions::IsMine(op)) return regions_.Lives(op);
  return node_.operations.Find(op) != nullptr || commands_.Has(op);
}

void TombstoneWitness::Receive(OpContext& context, PeerIndex from,
                               const wire::QuietRequest& request) {
  leases_.RaiseRoundFloor(context, request.round_floor);
  if (request.fence && IsSettled() && node_.topology.newest().version() == request.version) {
    node_.fences.Begin(context.now.monotonic, from, request, UnderWay());
  } else {
    AnswerQuiet(context, from, request);
  }
}

void TombstoneWitness::Receive(OpContext& /*context*/, PeerIndex from,
                               const wire::QuietReply& reply) {
  background_.reaper().OnQuietReply(from, reply);
}

void TombstoneWitness::Receive(OpContext& context, PeerIndex from,
                               const wire::FencePassed& passed) {
  const auto note = [&](uint64_t id, NodeId asker_id) {
    const auto asker = context.peers.Find(asker_id);
    if (!asker || !(*asker == kSelf || node_.topology.IsMember(*asker))) {
      return context.counters.Add(Count::kRefusedStranger);
    }
    node_.fences.Passed(context.now.monotonic, *asker, id, from);
  };
  note(passed.op, passed.asker);
  for (const wire::FencePassed::Fence& fence : passed.more) note(fence.op, fence.asker);
}

void TombstoneWitness::Tick(OpContext& context) {
  Reaper& reaper = background_.reaper();
  for (const std::string& key : reaper.TakeExpired()) {
    commands_.unsettled().AskForRound(context, key, 0);
  }
  const bool may_reap = IsSettled() && !rounds_.is_behind();
  if (const auto asked = reaper.Tick(context, may_reap)) {
    Receive(context, kSelf, *asked);
  }
  const auto lives = [&](uint64_t op) { return Lives(op); };
  for (const Fences::Answer& answer : node_.fences.Tick(context, node_.topology, &rounds_, lives)) {
    AnswerQuiet(context, answer.to, answer.request);
  }
  rounds_.Store(context);
}

}  // namespace eddy::node
