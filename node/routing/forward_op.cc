#include "node/routing/forward_op.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/inbox.h"
#include "node/leader_hooks.h"
#include "node/routing/parked_requests.h"
#include "wire/named_quorum.h"

namespace eddy::node {

namespace {

bool TakeForwardTest(OpContext& context, PeerIndex member, Work work) {
  // A client waits for a write that is a test, and of a read for whoever answers first.
  constexpr Duration kWritePeriod = std::chrono::seconds(1);
  constexpr Duration kReadPeriod = std::chrono::milliseconds(100);
  const MonotonicTime now = context.now.monotonic;
  if (context.peers.Suspect(member) || context.peers.Lags(member)) return false;
  if (work == Work::kForwardedWrite) return context.peers.TakeTest(member, work, now, kWritePeriod);
  return context.peers.TakeTest(member, work, now, kReadPeriod) && context.hedges.Take();
}

}  // namespace

Error NoReplicaReachable() {
  return {Code::kUnavailable,
          "nothing done: no replica of this key can be reached from this node; try another node"};
}

Error LeaderFailed() {
  return {
      Code::kUnknownOutcome,
      "the connection to the replica that was writing broke, or that replica hangs; the write may "
      "be stored: " +
          std::string(kReadOrRetry)};
}

Error EarlierTryIsInTheWay() {
  return {Code::kBusy, "nothing done: an earlier try of the command was under way; try again",
          Reason::kSuperseded};
}

bool MayTry(const OpContext& context, PeerIndex member, std::span<const PeerIndex> excluded) {
  return context.peers.Reachable(member) && std::ranges::find(excluded, member) == excluded.end();
}

Candidates::Candidates(const Placement& placement, bool sloppy) {
  for (size_t place = 0; place < placement.replicas.size(); ++place) {
    const PeerIndex peer = placement.replicas[place];
    if (peer == kSelf) continue;
    members_.push_back(peer);
    if (place < placement.readers) ++readers_;
  }
  if (!sloppy) return;
  for (const PeerIndex peer : placement.stand_ins) {
    if (peer != kSelf) members_.push_back(peer);
  }
}

Candidates::Choice Candidates::Choose(OpContext& context, Work work,
                                      std::span<const PeerIndex> excluded) const {
  const auto may_try = [&](PeerIndex member) { return MayTry(context, member, excluded); };
  // A replica that lags is still better than a fallback node.
  const bool has_choice = std::ranges::any_of(readers(), [&](PeerIndex member) {
    return may_try(member) && !context.peers.IsAskedLast(member);
  });
  const auto sound = [&](PeerIndex member) {
    return may_try(member) && !context.peers.Silent(member) &&
           !(has_choice && context.peers.Lags(member));
  };
  const auto usual = [&](PeerIndex member) { return context.peers.TimeOf(member, work).usual(); };
  const std::span replicas = readers();
  Duration quickest = Duration::max();
  for (const PeerIndex member : replicas) {
    if (sound(member)) quickest = std::min(quickest, usual(member));
  }
  const Duration slow_from = AnswerTime::SlowFrom(quickest, context.options.slack);
  const auto chosen = std::ranges::find_if(
      replicas, [&](PeerIndex member) { return sound(member) && usual(member) <= slow_from; });
  if (chosen == replicas.end()) {
    auto next = std::ranges::find_if(members_, sound);
    if (next == members_.end()) next = std::ranges::find_if(members_, may_try);
    return {next == members_.end() ? std::nullopt : std::optional(*next)};
  }
  // Those that were passed over may be well again, and where nobody is quick, any other one may be.
  const Duration quick = AnswerTime::SlowFrom({}, context.options.slack);
  for (const PeerIndex member : replicas) {
    if (member == *chosen || !may_try(member)) continue;
    if (usual(*chosen) <= quick && usual(member) <= quick && sound(member)) continue;
    if (TakeForwardTest(context, member, work)) return {*chosen, member};
  }
  return {*chosen};
}

ForwardOp::ForwardOp(uint64_t op, const Origin& origin, wire::ClientRequest&& request,
                     MonotonicTime deadline, const Placement& placement, bool sloppy,
                     PeerIndex coordinator, Routing&& routing)
    : op_(op),
      origin_(origin),
      request_(std::move(request)),
      deadline_(deadline),
      candidates_(placement, sloppy),
      coordinator_(coordinator),
      routing_(std::move(routing)),
      linearizable_(placement.linearizable) {}

bool ForwardOp::Begin(OpContext& context) {
  if (!request_.IsWrite()) context.hedges.Earn();
  // A read stays with the node that it names, also where that is slow: another would count a large
  // collection anew, and then the first one again.
  if (!IsRouted() && (coordinator_ == kSelf || !context.peers.Reachable(coordinator_))) {
    return TryNext(context);
  }
  Hand(context, coordinator_);
  return false;
}

bool ForwardOp::TryNext(OpContext& context) {
  const Candidates::Choice choice = candidates_.Choose(context, work(), tried_);
  if (!choice.best) return GiveUp(context, NoReplicaReachable());
  if (choice.test) Hand(context, *choice.test);
  Hand(context, *choice.best);
  return false;
}

void ForwardOp::Hand(OpContext& context, PeerIndex to) {
  tried_.push_back(to);
  tries_.push_back({context.now.monotonic});
  patient_ = true;
  queued_ = false;
  leaves_failed_store_ = linearizable_ && (routing_.is_recorded || !request_.IsWrite()) &&
                         !leaders::HasFailedStore(context, to);
  context.counters.Add(Count::kForwards);
  SendTo(context, to);
}

void ForwardOp::SendTo(OpContext& context, PeerIndex to) const {
  wire::ForwardRequest forward{.op = op_,
                               .request = request_,
                               .passed_over = routing_.passed_over,
                               .round = routing_.round,
                               .command = origin_.command};
  wire::ClientRequest& request = forward.request;
  forward.patient = !request.IsWrite() && request.deadline == Duration{};
  request.connection = 0;
  request.age = {};
  request.is_background = request.is_plain_batch = false;
  if (auto* const get = std::get_if<wire::GetAction>(&request.action)) get->wants_context = true;
  request.deadline =
      std::max(context.DeadlineOf(origin_, deadline_) - context.now.monotonic, Duration{});
  if (request.sent_ago > Duration{}) request.sent_ago += context.now.monotonic - origin_.since;
  if (origin_.waits_since) forward.waited = context.now.monotonic - *origin_.waits_since;
  context.Send(to, std::move(forward));
}

ForwardOp::Try* ForwardOp::TryAt(PeerIndex peer) {
  const auto index = static_cast<size_t>(std::ranges::find(tried_, peer) - tried_.begin());
  return index < tries_.size() ? &tries_[index] : nullptr;
}

bool ForwardOp::OnForwardReply(OpContext& context, PeerIndex from, wire::ForwardReply&& reply) {
  Try* const tried = TryAt(from);
  if (tried == nullptr) return false;
  context.peers.Answered(from);
  if (reply.queued_for > Duration{}) {
    const Duration wait = std::min(reply.queued_for, context.options.deadline_max);
    deadline_ = std::max(deadline_, context.now.monotonic + wait);
    queued_ = true;
    return false;
  }
  tried->answered = true;
  context.heard = {from, tried->at};
  const auto& error = reply.reply.error;
  const bool not_done = error && (error->code == Code::kUnavailable || error->code == Code::kBusy);
  if (!not_done) {
    const MonotonicTime now = context.now.monotonic;
    context.peers.Took(from, work(), now - tried->at, now);
  }
  if (over_) return Over();
  if (not_done && IsRouted()) {
    leaders::RouteRefused(context, {origin_, std::move(request_), deadline_, std::move(routing_)},
                          from, std::move(reply));
    return true;
  }
  // The leader may have been replaced during its vote. Only once unless it says so, because the
  // outcome of a command with a long reply stays unknown.
  if (error && error->code == Code::kUnknownOutcome && routing_.is_recorded &&
      (!origin_.command.repeated || error->reason == Reason::kSuperseded ||
       (error->reason != Reason::kReplyLost &&
        AwaitsDecision(origin_, routing_, context.now.monotonic))) &&
      context.now.monotonic < context.DeadlineOf(origin_, deadline_)) {
    leaders::Resend(context, {origin_, std::move(request_), deadline_, std::move(routing_)});
    return true;
  }
  if (reply.redirected && AwaitHome(context)) return true;
  // One that was asked after it may do better.
  if (not_done && tried != &tries_.back()) return false;
  if (not_done && OthersAreLeft(context)) return TryNext(context);
  if (not_done && routing_.may_lose_home && AwaitHome(context)) return true;
  Answer(context, origin_, std::move(reply.reply));
  return Over();
}

bool ForwardOp::Over() {
  over_ = true;
  return std::ranges::all_of(tries_, &Try::answered);
}

bool ForwardOp::OthersAreLeft(const OpContext& context) const {
  return std::ranges::any_of(candidates_.all(),
                             [&](PeerIndex member) { return MayTry(context, member, tried_); });
}

bool ForwardOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  Try* const tried = TryAt(peer);
  if (tried == nullptr) return false;
  const bool last = tried == &tries_.back() && !tried->answered;
  tried->answered = true;
  if (over_) return Over();
  if (!last) return false;
  if (!IsRouted()) return TryNext(context);
  if (!request_.IsWrite()) {
    // Noticing a hung leader takes more than half a deadline, and an election is still to come. A
    // Redis client does not retry, so its read gets as much more time as a resent write.
    if (origin_.patient && request_.connection != 0) {
      deadline_ = std::max(deadline_, origin_.since + 3 * context.options.deadline_default);
    }
    leaders::Reroute(context, {origin_, std::move(request_), deadline_, {}});
    return true;
  }
  if (!origin_.command) return GiveUp(context, LeaderFailed());
  context.inbox.lost.push_back(
      {{origin_, std::move(request_), deadline_, std::move(routing_)}, peer, tried->at});
  return true;
}

Duration ForwardOp::LeastPatience(const OpContext& context) {
  return std::min(2 * context.options.hedge_max, 4 * context.options.hedge_min);
}

Duration ForwardOp::Patience(const OpContext& context) const {
  const Duration most = 2 * context.options.hedge_max;
  Duration patience = most;
  for (const PeerIndex member : candidates_.readers()) {
    const Duration slow = context.peers.TimeOf(member, work()).slow();
    if (slow > Duration{} && MayTry(context, member, tried_))
      patience = std::min(patience, 2 * slow);
  }
  return std::clamp(patience, LeastPatience(context), most);
}

bool ForwardOp::OnTick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (over_) return now >= deadline_;
  const Try& last = tries_.back();
  const PeerIndex asked = tried_[tried_.size() - 1];
  if (now < context.DeadlineOf(origin_, deadline_)) {
    if (leaves_failed_store_ && leaders::HasFailedStore(context, asked) && OthersAreLeft(context)) {
      return OnPeerDown(context, asked);
    }
    // Nearly all are answered before it matters how long that is.
    if (now < last.at + LeastPatience(context)) return false;
    leaders::WatchForHang(context, asked);
    // Asking another replica would only double the memory that the read needs.
    if (queued_ || now < last.at + Patience(context)) return false;
    if (patient_) context.peers.LeftUnanswered(asked);
    patient_ = false;
    // A read leaves the node that it names only if the link from that node is silent.
    const bool may_leave =
        coordinator_ == kSelf || (!IsRouted() && leaders::SeemsHung(context, asked));
    if (!may_leave || !OthersAreLeft(context)) return false;
    // Who has answered nobody since is not busy but gone: that is no matter of load.
    const bool gone = now >= last.at + 2 * context.options.hedge_max &&
                      context.peers.TimeOf(asked, work()).last_at() < last.at;
    if (!gone && !context.hedges.Take()) return false;
    context.counters.Add(Count::kHedges);
    return TryNext(context);
  }
  if (patient_) context.peers.LeftUnanswered(asked);
  // The link or the leader may have failed without being given up yet.
  if (routing_.is_recorded && origin_.patient && !origin_.command.repeated) {
    leaders::Resend(context, {origin_, std::move(request_), deadline_, std::move(routing_)});
    return true;
  }
  if (request_.IsWrite()) {
    return GiveUp(context,
                  Error{Code::kUnknownOutcome,
                        "the deadline passed before the replica that was writing answered; "
                        "the write may be stored: read it, or retry with the same request "
                        "id"});
  }
  return GiveUp(context,
                Error{Code::kTimeout, "the deadline passed before a replica answered; try again"});
}

bool ForwardOp::AwaitHome(OpContext& context) {
  constexpr Duration kPause = std::chrono::milliseconds(50);
  const MonotonicTime again_at = context.now.monotonic + kPause;
  if (again_at + kPause >= routing_.follows_home_until) return false;
  Awaited home{Awaited::Kind::kHome, request_.bucket};
  context.parked.Park(context, std::move(home),
                      {origin_, std::move(request_), routing_.follows_home_until, again_at});
  return true;
}

bool ForwardOp::GiveUp(OpContext& context, Error error) {
  if (routing_.may_lose_home && AwaitHome(context)) return true;
  AnswerError(context, origin_, std::move(error), 0, 0);
  return true;
}

}  // namespace eddy::node
