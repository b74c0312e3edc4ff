// What every node does for those that forget the dead (node/tombstones/reaper.h): it says whether
// it is quiet, passes their fences, and removes what they name.
#include <algorithm>
#include <utility>

#include "node/core.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

std::optional<uint64_t> Node::Core::QuietEpoch() const {
  if (!view_.member || !topology.settled() || !hints.empty() || !background.handover().done()) {
    return std::nullopt;
  }
  return hints.noted() + background.handover().noted() + topology.epoch();
}

void Node::Core::AnswerQuiet(OpContext& context, PeerIndex to, uint64_t id) {
  const auto epoch = QuietEpoch();
  if (to == kSelf) return background.reaper().OnQuietReply(kSelf, id, epoch);
  context.Send(to,
               wire::QuietReply{.op = id, .quiet = epoch.has_value(), .epoch = epoch.value_or(0)});
}

void Node::Core::PassFence(MonotonicTime now, PeerIndex asker, uint64_t id, uint64_t version) {
  std::vector<uint64_t> under_way = operations_.table().Ids();
  for (const uint64_t run : commands_.Ids()) under_way.push_back(run);
  const std::vector<uint64_t> carriers = background.Carriers();
  under_way.insert(under_way.end(), carriers.begin(), carriers.end());
  for (const uint64_t transfer : regions_.Carriers()) under_way.push_back(transfer);
  fences_.Begin(now, asker, id, version, std::move(under_way));
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::QuietRequest& request) {
  leases_.RaiseRoundFloor(context, request.round_floor);
  const bool same = topology.settled() && topology.newest().version() == request.version;
  if (!same) {
    context.Send(from, wire::QuietReply{.op = request.op, .quiet = false});
  } else if (request.fence) {
    PassFence(context.now.monotonic, from, request.op, request.version);
  } else {
    AnswerQuiet(context, from, request.op);
  }
}

void Node::Core::Handle(OpContext&, PeerIndex from, const wire::QuietReply& reply) {
  background.reaper().OnQuietReply(from, reply.op,
                                   reply.quiet ? std::optional(reply.epoch) : std::nullopt);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::FencePassed& passed) {
  const auto asker = peers.Find(passed.asker);
  if (!asker || !(*asker == kSelf || topology.IsMember(*asker))) {
    return counters.Add(Count::kRefusedStranger);
  }
  fences_.Passed(context.now.monotonic, *asker, passed.op, from);
}

void Node::Core::TickReaping(OpContext& context) {
  for (const std::string& key : background.reaper().TakeExpired()) {
    commands_.unsettled().AskForRound(context, key, 0);
  }
  const auto begun = background.reaper().Tick(context, QuietEpoch());
  if (begun) {
    leases_.RaiseRoundFloor(context, background.reaper().round_floor());
    PassFence(context.now.monotonic, kSelf, begun->id, begun->version);
  }
  const auto lives = [&](uint64_t op) {
    if (Background::IsMine(op)) return background.Lives(op);
    if (Regions::IsMine(op)) return regions_.Lives(op);
    return operations_.Find(op) != nullptr || commands_.Has(op);
  };
  for (const Fences::Answer& answer : fences_.Tick(context, topology, lives)) {
    AnswerQuiet(context, answer.to, answer.id);
  }
}

}  // namespace eddy::node
