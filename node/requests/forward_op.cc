#include "node/requests/forward_op.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

ForwardOp::ForwardOp(uint64_t op, const Origin& origin, wire::ClientRequest&& request,
                     MonotonicTime deadline, const Placement& placement, bool sloppy,
                     PeerIndex coordinator)
    : op_(op),
      origin_(origin),
      request_(std::move(request)),
      deadline_(deadline),
      coordinator_(coordinator) {
  for (size_t place = 0; place < placement.replicas.size(); ++place) {
    const PeerIndex peer = placement.replicas[place];
    if (peer == kSelf) continue;
    candidates_.push_back(peer);
    if (place < placement.readers) ++readers_;
  }
  if (!sloppy) return;
  for (const PeerIndex peer : placement.stand_ins) {
    if (peer != kSelf) candidates_.push_back(peer);
  }
}

bool ForwardOp::Begin(OpContext& context) {
  if (!request_.IsWrite()) context.hedges.Earn();
  return TryNext(context);
}

bool ForwardOp::MayTry(const OpContext& context, PeerIndex member) const {
  return context.peers.Reachable(member) &&
         std::ranges::find(tries_, member, &Try::peer) == tries_.end();
}

std::optional<PeerIndex> ForwardOp::TakeNewCoordinator() {
  if (std::exchange(told_, coordinator_) == coordinator_) return std::nullopt;
  return coordinator_;
}

std::optional<PeerIndex> ForwardOp::Choose(OpContext& context) {
  const auto sound = [&](PeerIndex member) {
    return MayTry(context, member) && !context.peers.Silent(member);
  };
  const auto usual = [&](PeerIndex member) { return context.peers.TimeOf(member, work()).usual(); };
  // An edit is for one node, also where that is slow (node/commands/edit_queue.h). So is a read
  // that names one: another would count a large collection anew, and then the first one again.
  const bool bound =
      std::holds_alternative<wire::EditAction>(request_.action) || !request_.IsWrite();
  if (coordinator_ != kSelf && (bound ? MayTry(context, coordinator_) : sound(coordinator_))) {
    return coordinator_;
  }
  const std::span readers(candidates_.begin(), readers_);
  Duration quickest = Duration::max();
  for (const PeerIndex member : readers) {
    if (sound(member)) quickest = std::min(quickest, usual(member));
  }
  const Duration slow_from = AnswerTime::SlowFrom(quickest, context.options.slack);
  const auto chosen = std::ranges::find_if(
      readers, [&](PeerIndex member) { return sound(member) && usual(member) <= slow_from; });
  // Those that were passed over may be well again, and where nobody is quick, any other one may be.
  const Duration quick = AnswerTime::SlowFrom({}, context.options.slack);
  const bool could_be_quicker = chosen != readers.end() && usual(*chosen) > quick;
  for (const PeerIndex member : readers) {
    if (chosen == readers.end() || member == *chosen || !MayTry(context, member)) continue;
    if (!could_be_quicker && usual(member) <= quick && sound(member)) continue;
    if (!TakeTest(context, member)) continue;
    if (request_.IsWrite()) return member;
    Hand(context, member);
  }
  if (chosen != readers.end()) return *chosen;
  if (const auto next = std::ranges::find_if(candidates_, sound); next != candidates_.end()) {
    return *next;
  }
  const auto next =
      std::ranges::find_if(candidates_, [&](PeerIndex member) { return MayTry(context, member); });
  return next == candidates_.end() ? std::nullopt : std::optional(*next);
}

bool ForwardOp::TakeTest(OpContext& context, PeerIndex member) const {
  // A client waits for a write that is a test, and of a read for whoever answers first.
  constexpr Duration kWritePeriod = std::chrono::seconds(1);
  constexpr Duration kReadPeriod = std::chrono::milliseconds(100);
  const MonotonicTime now = context.now.monotonic;
  if (context.peers.Suspect(member)) return false;
  if (request_.IsWrite()) return context.peers.TakeTest(member, work(), now, kWritePeriod);
  return context.peers.TakeTest(member, work(), now, kReadPeriod) && context.hedges.Take();
}

bool ForwardOp::TryNext(OpContext& context) {
  const auto next = Choose(context);
  if (!next) {
    return GiveUp(context, Error{Code::kUnavailable,
                                 "nothing done: no replica of this key can be reached from this "
                                 "node; try another node"});
  }
  Hand(context, *next);
  return false;
}

void ForwardOp::Hand(OpContext& context, PeerIndex to) {
  tries_.push_back({to, context.now.monotonic});
  patient_ = true;
  if (request_.IsWrite()) coordinator_ = to;
  context.counters.Add(Count::kForwards);
  wire::ForwardRequest forward{.op = op_, .request = request_};
  wire::ClientRequest& request = forward.request;
  request.deadline = context.Left(deadline_);
  if (request.sent_ago > Duration{}) request.sent_ago += context.now.monotonic - origin_.since;
  if (origin_.waits_since) forward.waited = context.now.monotonic - *origin_.waits_since;
  context.Send(to, std::move(forward));
}

bool ForwardOp::OnForwardReply(OpContext& context, PeerIndex from, wire::ForwardReply&& reply) {
  const auto tried = std::ranges::find(tries_, from, &Try::peer);
  if (tried == tries_.end()) return false;
  tried->answered = true;
  context.peers.Answered(from);
  context.heard = {from, tried->at};
  const auto& error = reply.reply.error;
  const bool not_done = error && (error->code == Code::kUnavailable || error->code == Code::kBusy);
  if (!not_done) {
    const MonotonicTime now = context.now.monotonic;
    context.peers.Took(from, work(), now - tried->at, now);
  }
  if (over_) return Over();
  const bool last = from == tries_.back().peer;
  // Of a read, one that was asked after it may do better.
  if (!last && (not_done || request_.IsWrite())) return false;
  if (not_done && OthersAreLeft(context)) return TryNext(context);
  Answer(context, origin_, std::move(reply.reply));
  return Over();
}

bool ForwardOp::Over() {
  over_ = true;
  return std::ranges::all_of(tries_, &Try::answered);
}

bool ForwardOp::OthersAreLeft(const OpContext& context) const {
  return std::ranges::any_of(candidates_,
                             [&](PeerIndex member) { return MayTry(context, member); });
}

bool ForwardOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  const auto tried = std::ranges::find(tries_, peer, &Try::peer);
  if (tried == tries_.end()) return false;
  const bool last = peer == tries_.back().peer && !tried->answered;
  tried->answered = true;
  if (over_) return Over();
  if (!last) return false;
  if (!request_.IsWrite()) return TryNext(context);
  return GiveUp(context,
                Error{Code::kUnknownOutcome,
                      "the connection to the replica that was writing broke; the write may "
                      "be stored: read it, or retry with the same request id"});
}

Duration ForwardOp::LeastPatience(const OpContext& context) {
  return std::min(2 * context.options.hedge_max, 4 * context.options.hedge_min);
}

Duration ForwardOp::Patience(const OpContext& context) const {
  const Duration most = 2 * context.options.hedge_max;
  Duration patience = most;
  for (const PeerIndex member : std::span(candidates_.begin(), readers_)) {
    const Duration slow = context.peers.TimeOf(member, work()).slow();
    if (slow > Duration{} && MayTry(context, member)) patience = std::min(patience, 2 * slow);
  }
  return std::clamp(patience, LeastPatience(context), most);
}

bool ForwardOp::OnTick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (over_) return now >= deadline_;
  const Try& last = tries_.back();
  if (now < deadline_) {
    // Nearly all are answered before it matters how long that is.
    if (now < last.at + LeastPatience(context) || now < last.at + Patience(context)) return false;
    if (patient_) context.peers.LeftUnanswered(last.peer);
    patient_ = false;
    if (coordinator_ != kSelf || !OthersAreLeft(context)) return false;
    // Who has answered nobody since is not busy but gone: that is no matter of load.
    const bool gone = now >= last.at + 2 * context.options.hedge_max &&
                      context.peers.TimeOf(last.peer, work()).last_at() < last.at;
    if (!gone && !context.hedges.Take()) return false;
    context.counters.Add(Count::kHedges);
    return TryNext(context);
  }
  if (patient_) context.peers.LeftUnanswered(last.peer);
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

bool ForwardOp::GiveUp(OpContext& context, Error error) {
  AnswerError(context, origin_, std::move(error), 0, 0);
  return true;
}

}  // namespace eddy::node
