#include "node/cluster/gossiper.h"

#include <algorithm>
#include <utility>

namespace eddy::cluster {

Gossiper::Gossiper(const Options& options, const ring::Member& self, WallTime stored_time,
                   Random random)
    : cluster_(options.cluster),
      options_(options.swim),
      address_{self.doors.host, self.doors.peer},
      id_(self.id),
      random_(random),
      clock_(stored_time) {}

bool Gossiper::Begin(Now now) {
  if (swim_) return true;
  if (!gossip::IsAddress(address_)) return false;
  // Each start is later than the one before, if the clock is right; if it is not, the others say
  // what they remember, and that is refuted.
  const int64_t started = now.wall.time_since_epoch().count();
  const gossip::MemberState self{
      .id = id_,
      .incarnation = {static_cast<uint64_t>(std::max<int64_t>(started, 1))},
      .address = address_};
  began_at_ = now.monotonic;
  swim_.emplace(options_, cluster_, self, random_.Fork(), now.monotonic);
  return true;
}

void Gossiper::Receive(Context& context, const gossip::Address& from, std::string_view packet) {
  if (!Begin(context.now)) return;
  swim_->Receive(context.now.monotonic, from, packet);
  Perform(context);
}

void Gossiper::Receive(Context& context, NodeId from, const wire::GossipPacket& packet) {
  if (!Begin(context.now)) return;
  swim_->ReceiveOverConnection(context.now.monotonic, from, packet.bytes);
  Perform(context);
}

void Gossiper::Receive(Context& context, NodeId from, const wire::GossipState& state) {
  if (!Begin(context.now)) return;
  ReportClock(context, from, state);
  if (state.answers) {
    static_cast<void>(swim_->FinishSync(context.now.monotonic, state.bytes));  // counted there
  } else if (auto answer = swim_->AnswerSync(context.now.monotonic, state.bytes)) {
    context.Send(from, wire::GossipState{.answers = true,
                                         .bytes = *std::move(answer),
                                         .wall = context.now.wall,
                                         .asked_at = state.asked_at});
  }
  ReadClock(context, from, state);
  Perform(context);
}

void Gossiper::ReadClock(Context& context, NodeId peer, const wire::GossipState& state) {
  if (state.wall == WallTime()) return;  // an older version
  std::optional<MonotonicTime> asked_at;
  if (state.answers && state.asked_at != MonotonicTime()) asked_at = state.asked_at;
  clock_.Note(context.now, peer, state.wall, asked_at);
  // At once, because the peer may have set its clock together with the others.
  if (!state.answers && clock_.IsToBeAsked(peer) && context.now.monotonic >= ask_back_at_[peer]) {
    ask_back_at_[peer] = context.now.monotonic + kIntroduceEvery;
    Introduce(context, peer);
  }
}

void Gossiper::ReportClock(Context& context, NodeId peer, const wire::GossipState& state) {
  const int64_t there = state.wall.time_since_epoch().count();
  if (there == 0) return;  // an older version
  // What makes no sense as a time must not overflow either.
  constexpr int64_t kMost = int64_t{1} << 60;
  const std::chrono::milliseconds ahead(std::clamp(there, -kMost, kMost) -
                                        context.now.wall.time_since_epoch().count());
  // A message may have waited for a node that was paused, and so be old: only what answers a
  // question is known to be younger than that.
  const MonotonicTime now = context.now.monotonic;
  const bool has_question = state.asked_at > MonotonicTime() && state.asked_at <= now;
  const auto age_max = std::chrono::floor<std::chrono::milliseconds>(
      has_question ? now - state.asked_at : Duration{});
  const bool is_behind = state.answers && ahead + age_max <= -kClockFarOff;
  if (ahead < kClockFarOff && !is_behind) {
    if (state.answers || ahead > -kClockFarOff) clocks_off_.erase(peer);
    return;
  }
  clocks_off_[peer] = ahead;
  context.counters.Add(Count::kClocksFarOff);
  context.effects.clocks_off.push_back({peer, ahead});
}

void Gossiper::PeerUp(Context& context, NodeId peer) {
  if (!Begin(context.now)) return;
  // The answer serves both.
  if (id_ < peer) Introduce(context, peer);
}

void Gossiper::Introduce(Context& context, NodeId peer) {
  context.Send(peer, wire::GossipState{.bytes = swim_->SyncBytes(),
                                       .wall = context.now.wall,
                                       .asked_at = context.now.monotonic});
}

void Gossiper::IntroduceNext(Context& context) {
  if (context.now.monotonic < introduce_at_) return;
  introduce_at_ = context.now.monotonic + kIntroduceEvery;
  const auto unknown = context.NextAfter(introduced_, [&](NodeId peer) {
    const gossip::MemberState* known = swim_->Find(peer);
    return known == nullptr || !known->IsHere() || clock_.IsToBeAsked(peer);
  });
  if (!unknown) return;
  introduced_ = *unknown;
  Introduce(context, *unknown);
}

void Gossiper::Tick(Context& context) {
  if (!Begin(context.now)) return;
  if (context.now.monotonic >= swim_->NextWake()) swim_->Tick(context.now.monotonic);
  if (clock_.TakeJump(context.now)) {
    for (const NodeId peer : context.connected) Introduce(context, peer);
  }
  IntroduceNext(context);
  Perform(context);
}

void Gossiper::SayGoodbye(Context& context) {
  if (!Begin(context.now)) return;
  swim_->Leave(context.now.monotonic);
  Perform(context);
}

std::optional<Duration> Gossiper::GoneFor(MonotonicTime now, NodeId peer) const {
  if (!swim_ || peer == id_) return std::nullopt;
  const gossip::MemberState* const known = swim_->Find(peer);
  if (known != nullptr && known->IsHere()) return std::nullopt;
  const auto gone = gone_at_.find(peer);
  return now - (gone == gone_at_.end() ? began_at_ : gone->second);
}

void Gossiper::Perform(Context& context) {
  swim_->TakeEffects(&found_);
  for (gossip::SendPacket& packet : found_.packets) {
    context.effects.packets.push_back(std::move(packet));
  }
  for (gossip::SendOverConnection& packet : found_.over_connections) {
    if (!context.connected.contains(packet.to)) continue;
    context.Send(packet.to, wire::GossipPacket{.bytes = std::move(packet.bytes)});
  }
  for (const gossip::Address& to : found_.syncs) {
    for (const gossip::MemberState& member : swim_->Members()) {
      if (member.address == to && context.connected.contains(member.id)) {
        Introduce(context, member.id);
      }
    }
  }
  changes_ += found_.events.size();
  for (gossip::Event& event : found_.events) {
    if (event.member.IsHere()) {
      gone_at_.erase(event.member.id);
    } else if (gone_at_.size() < options_.members_max) {
      gone_at_.try_emplace(event.member.id, context.now.monotonic);
    }
    context.effects.sightings.push_back(std::move(event));
  }
}

}  // namespace eddy::cluster
