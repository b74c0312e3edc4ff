#include "node/tombstone_witness.h"

#include <utility>
#include <vector>

namespace eddy::node {

std::optional<uint64_t> TombstoneWitness::QuietEpoch(const HintBook& hints) const {
  if (!node_.view.member || !node_.topology.settled() || !hints.empty() ||
      !background_.handover().done()) {
    return std::nullopt;
  }
  return hints.noted() + background_.handover().noted() + node_.topology.epoch();
}

void TombstoneWitness::AnswerQuiet(OpContext& context, PeerIndex to, uint64_t id) {
  const auto epoch = QuietEpoch(context.hints);
  if (to == kSelf) return background_.reaper().OnQuietReply(kSelf, id, epoch);
  context.Send(to,
               wire::QuietReply{.op = id, .quiet = epoch.has_value(), .epoch = epoch.value_or(0)});
}

void TombstoneWitness::PassFence(MonotonicTime now, PeerIndex asker, uint64_t id,
                                 uint64_t version) {
  std::vector<uint64_t> under_way = node_.operations.table().Ids();
  for (const uint64_t run : commands_.Ids()) under_way.push_back(run);
  const std::vector<uint64_t> carriers = background_.Carriers();
  under_way.insert(under_way.end(), carriers.begin(), carriers.end());
  for (const uint64_t transfer : regions_.Carriers()) under_way.push_back(transfer);
  node_.fences.Begin(now, asker, id, version, std::move(under_way));
}

void TombstoneWitness::Receive(OpContext& context, PeerIndex from,
                               const wire::QuietRequest& request) {
  leases_.RaiseRoundFloor(context, request.round_floor);
  const bool same =
      node_.topology.settled() && node_.topology.newest().version() == request.version;
  if (!same) {
    context.Send(from, wire::QuietReply{.op = request.op, .quiet = false});
  } else if (request.fence) {
    PassFence(context.now.monotonic, from, request.op, request.version);
  } else {
    AnswerQuiet(context, from, request.op);
  }
}

void TombstoneWitness::Receive(OpContext& /*context*/, PeerIndex from,
                               const wire::QuietReply& reply) {
  background_.reaper().OnQuietReply(from, reply.op,
                                    reply.quiet ? std::optional(reply.epoch) : std::nullopt);
}

void TombstoneWitness::Receive(OpContext& context, PeerIndex from,
                               const wire::FencePassed& passed) {
  const auto asker = context.peers.Find(passed.asker);
  if (!asker || !(*asker == kSelf || node_.topology.IsMember(*asker))) {
    return context.counters.Add(Count::kRefusedStranger);
  }
  node_.fences.Passed(context.now.monotonic, *asker, passed.op, from);
}

void TombstoneWitness::Tick(OpContext& context) {
  for (const std::string& key : background_.reaper().TakeExpired()) {
    commands_.unsettled().AskForRound(context, key, 0);
  }
  const auto begun = background_.reaper().Tick(context, QuietEpoch(context.hints));
  if (begun) {
    leases_.RaiseRoundFloor(context, background_.reaper().round_floor());
    PassFence(context.now.monotonic, kSelf, begun->id, begun->version);
  }
  const auto lives = [&](uint64_t op) {
    if (Background::IsMine(op)) return background_.Lives(op);
    if (Regions::IsMine(op)) return regions_.Lives(op);
    return node_.operations.Find(op) != nullptr || commands_.Has(op);
  };
  for (const Fences::Answer& answer : node_.fences.Tick(context, node_.topology, lives)) {
    AnswerQuiet(context, answer.to, answer.id);
  }
}

}  // namespace eddy::node
