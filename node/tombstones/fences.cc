#include "node/tombstones/fences.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace eddy::node {

namespace {

// The pause grows with the ring, so that a member sends ten such messages a second, or a hundred
// while some asker has a backlog. Its limit leaves most of the time of a round to the rest.
Duration PauseBetweenPasses(const NodeOptions& options, const Topology& topology, bool is_urgent) {
  const std::chrono::milliseconds per_member(is_urgent ? 10 : 100);
  return std::min<Duration>({per_member * std::ssize(topology.others()), std::chrono::seconds(4),
                             options.reap_after / 4});
}

// One by one, because the message may have to wait behind records for another region.
void TellAll(OpContext& context, const Topology& topology, const wire::FencePassed& passed) {
  for (const PeerIndex other : topology.others()) context.Send(other, passed);
}

}  // namespace

Fences::Fence* Fences::Find(MonotonicTime now, PeerIndex asker, uint64_t id) {
  const auto found = fences_.find(asker);
  if (found == fences_.end() && fences_.size() >= kFencesMax) return nullptr;
  Fence& fence = found == fences_.end() ? fences_[asker] : found->second;
  if (fence.id > id) return nullptr;
  if (fence.id < id) fence = Fence{.id = id, .request = {}, .give_up_at = now + kFenceMax};
  return &fence;
}

void Fences::Begin(MonotonicTime now, PeerIndex asker, const wire::QuietRequest& request,
                   std::vector<uint64_t> under_way) {
  Fence* fence = Find(now, asker, request.op);
  if (fence == nullptr || fence->request) return;
  fence->request = request;
  fence->under_way = std::move(under_way);
}

void Fences::Succeed(uint64_t before, uint64_t after) {
  for (auto& [asker, fence] : fences_) {
    if (std::ranges::find(fence.under_way, before) == fence.under_way.end()) continue;
    fence.under_way.push_back(after);
  }
}

void Fences::Passed(MonotonicTime now, PeerIndex asker, uint64_t id, PeerIndex by) {
  if (Fence* fence = Find(now, asker, id)) fence->passed.insert(by);
}

void Fences::Pass(OpContext& context, const Topology& topology, RemovalRounds* rounds) {
  std::vector<PeerIndex> askers;
  bool is_urgent = false;
  for (auto& [asker, fence] : fences_) {
    if (!fence.request || fence.told) continue;
    if (rounds->AwaitsAnswerOf(asker)) continue;
    if (!rounds->Confirm(fence.request->removal_round) || !fence.under_way.empty()) continue;
    askers.push_back(asker);
    is_urgent |= fence.request->urgent;
  }
  const MonotonicTime now = context.now.monotonic;
  if (askers.empty()) return;
  if (passed_at_ && now < *passed_at_ + PauseBetweenPasses(context.options, topology, is_urgent)) {
    return;
  }
  passed_at_ = now;
  std::vector<wire::FencePassed::Fence> passed;
  for (const PeerIndex asker : askers) {
    Fence& fence = fences_.at(asker);
    fence.told = true;
    passed.push_back({.op = fence.id, .asker = context.peers.IdOf(asker)});
  }
  const wire::FencePassed::Fence last = passed.back();
  passed.pop_back();
  TellAll(context, topology, {.op = last.op, .asker = last.asker, .more = std::move(passed)});
}

std::vector<Fences::Answer> Fences::Advance(OpContext& context, const Topology& topology,
                                            RemovalRounds* rounds) {
  if (fences_.empty()) return {};
  std::erase_if(fences_, [&](const auto& each) {
    const Fence& fence = each.second;
    const bool other_layout =
        fence.request &&
        (!topology.settled() || topology.newest().version() != fence.request->version);
    return context.now.monotonic >= fence.give_up_at || other_layout;
  });
  Pass(context, topology, rounds);
  std::vector<Answer> answers;
  for (auto next = fences_.begin(); next != fences_.end();) {
    const auto entry = next++;
    Fence& fence = entry->second;
    const bool all = fence.told && std::ranges::all_of(topology.others(), [&](PeerIndex other) {
                       return fence.passed.contains(other);
                     });
    if (!all || !rounds->Complete(fence.request->removal_round, fence.request->version)) continue;
    answers.push_back({entry->first, *std::move(fence.request)});
    fences_.erase(entry);
  }
  return answers;
}

}  // namespace eddy::node
