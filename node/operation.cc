#include "node/operation.h"

#include <algorithm>

#include "node/features/leaders/write_router.h"
#include "node/inbox.h"
#include "node/quorum/recent_requests.h"
#include "node/routing/forward_op.h"

namespace eddy::node {

MonotonicTime OpContext::FallbackAt(MonotonicTime asked_at, MonotonicTime deadline) const {
  // The fallback node needs some of the time too.
  return asked_at + std::min(options.stand_in_after, (deadline - asked_at) * 3 / 4);
}

void Answer(OpContext& context, const Origin& origin, wire::ClientReply&& reply) {
  if (reply.error && context.router.RoutesAgain(context, origin, reply)) return;
  if (origin.answers_retries && context.recent.has_retries()) {
    for (const auto& retry : context.recent.TakeRetries(origin.request)) {
      // That this try has taken nothing says nothing about tries that went to other leaders.
      const bool is_open = retry.origin.command.repeated && !origin.command.repeated &&
                           reply.waiting != wire::Waiting::kNo;
      AnswerAndCount(
          context, retry.origin,
          is_open ? wire::ClientReply{.error = EarlierTryIsInTheWay()} : wire::ClientReply(reply));
    }
  }
  if (origin.awaited_regions != 0 && !reply.error && reply.waiting == wire::Waiting::kNo) {
    // A handover must not wait for another region.
    context.router.leadership().End(origin.ticket);
    return context.inbox.await_regions.push_back({origin, std::move(reply)});
  }
  reply.id = origin.request;
  // A blocking command that its bucket does not support was refused at the first try too.
  const bool is_unsupported =
      origin.waits_since && reply.error && reply.error->code == Code::kUnsupported;
  if (origin.command.repeated && !origin.forwarder() && reply.error && !is_unsupported &&
      reply.error->code != Code::kUnknownOutcome) {
    // The refusal is only about the last try.
    context.counters.Add(Count::kUnknownOutcomes);
    reply.error = LeaderFailed();
  }
  context.router.Answered(origin, reply);
  if (const auto* const client = std::get_if<ToClient>(&origin.to)) {
    if (!client->is_background) context.budget.OnForeground(context.now.monotonic - origin.since);
    AwaitedLast awaited;
    if (context.heard) {
      awaited = {context.peers.IdOf(context.heard->peer),
                 context.now.monotonic - context.heard->asked_at};
    }
    context.effects.answers.emplace_back(client->ticket, std::move(reply), awaited);
  } else if (const ToForwarder* const from = origin.forwarder()) {
    const bool redirected = context.router.Redirects(origin, reply);
    context.Send(
        from->peer,
        wire::ForwardReply{.op = from->op, .reply = std::move(reply), .redirected = redirected});
  } else if (const auto* const run = std::get_if<ToRun>(&origin.to)) {
    context.inbox.parts.push_back({run->id, std::move(reply)});
  } else if (const auto* const relay = std::get_if<ToRelay>(&origin.to)) {
    context.inbox.relayed.push_back({relay->batch, std::move(reply)});
  } else if (origin.Is<ToBlockedClient>()) {
    context.inbox.parts.push_back({0, std::move(reply)});
  }
}

void AnswerError(OpContext& context, const Origin& origin, Error error, uint8_t needed,
                 uint8_t answered) {
  switch (error.code) {
    case Code::kUnknownOutcome:
      // A deposed leader's commands are resent. For a run, its requests are counted.
      if (error.reason == Reason::kSuperseded && (origin.command || origin.Is<ToRun>())) break;
      context.counters.Add(Count::kUnknownOutcomes);
      break;
    case Code::kTimeout:
      context.counters.Add(Count::kReadTimeouts);
      break;
    default:
      context.counters.Add(Count::kNotDone);
  }
  wire::ClientReply reply;
  reply.error = std::move(error);
  reply.needed = needed;
  reply.answered = answered;
  Answer(context, origin, std::move(reply));
}

void AnswerAndCount(OpContext& context, const Origin& origin, wire::ClientReply&& reply) {
  if (!reply.error) return Answer(context, origin, std::move(reply));
  AnswerError(context, origin, *std::move(reply.error), reply.needed, reply.answered);
}

void ReportQueued(OpContext& context, const Origin& origin, Duration reply_within) {
  if (const ToForwarder* const from = origin.forwarder()) {
    context.Send(from->peer, wire::ForwardReply{.op = from->op, .queued_for = reply_within});
  }
}

void HandBackRead(OpContext& context, const Coordination& coordination, wire::GetAction action,
                  size_t bytes) {
  const Origin& origin = coordination.origin;
  context.router.Answered(origin, {.error = Error{Code::kBusy, {}}});
  OversizedRead& read = context.effects.oversized.emplace_back();
  const ToForwarder* const from = origin.forwarder();
  read.requester = from != nullptr ? Requester{context.peers.IdOf(from->peer), from->op}
                                   : Requester{NodeId(), std::get<ToClient>(origin.to).ticket};
  read.request.id = origin.request;
  read.request.bucket = coordination.bucket;
  read.request.key = coordination.client_key;
  read.request.quorum = coordination.asked;
  if (coordination.seen) read.request.seen = coordination.seen->Encode();
  read.request.action = std::move(action);
  read.deadline = coordination.deadline;
  read.bytes = bytes;
  read.patient = origin.patient;
}

std::string Coordination::SeenWith(const lattice::Seen& more) const {
  if (!seen) return {};
  lattice::Seen both = *seen;
  both.Join(more);
  return both.Encode();
}

}  // namespace eddy::node
