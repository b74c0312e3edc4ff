// What a read answers, once its owners agree on it or enough of them have said what they hold.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/words.h"
#include "model/types/collection.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "node/requests/get_op.h"
#include "node/requests/inbox.h"
#include "node/requests/parked_requests.h"
#include "storage/record_codec.h"
#include "storage/voted/chunk_log.h"
#include "storage/voted/intent.h"
#include "storage/voted/voted.h"
#include "wire/context_token.h"

namespace eddy::node {

namespace {

// Whether a key that has had chunks is a text now, which is in its own record.
bool ShowsText(const lattice::Record& record, const wire::GetAction& action, WallTime now) {
  return action.words.empty() && types::Elements(record, now).type() == types::Type::kString;
}

}  // namespace

bool GetOp::LooksAtOnce() const {
  const auto words = UnpackWords(action_.words);
  return words && words->size() == 2 && words->front() == kLookCommand && words->back() == kAtOnce;
}

bool GetOp::AskAgain(OpContext& context) {
  const std::string_view holder = storage::HolderIn(encoded_);
  const bool settled = storage::IsSettled(*storage::DecodeVoted(encoded_));
  constexpr Duration kPauseMax = std::chrono::milliseconds(50);
  // Most are let go very soon.
  const Duration pause =
      std::min((context.now.monotonic - coordination_.origin.since) / 4, kPauseMax);
  context.inbox.unsettled.push_back({.key = coordination_.key,
                                     .promised = storage::DecodeVoted(encoded_)->promised.number,
                                     .holder = std::string(settled ? holder : std::string_view())});
  const bool is_locked = settled && !holder.empty();
  context.parked.Park(
      context,
      {is_locked ? Awaited::Kind::kLock : Awaited::Kind::kVote, std::move(coordination_.key)},
      {.origin = coordination_.origin,
       .request = {.id = coordination_.origin.request,
                   .bucket = std::move(coordination_.bucket),
                   .key = std::move(coordination_.client_key),
                   .deadline = context.Left(coordination_.deadline),
                   .action = std::move(action_)},
       .deadline = coordination_.deadline,
       .not_before = context.now.monotonic + (settled ? pause : Duration{})});
  return true;
}

void GetOp::AnswerJoin(OpContext& context) {
  if (const auto* const queue = std::get_if<ToEditQueue>(&coordination_.origin.to)) {
    context.inbox.opened.push_back({.op = coordination_.op,
                                    .key = coordination_.key,
                                    .record = encoded_,
                                    .program = queue->run});
    return;
  }
  const auto words = action_.words.empty() ? std::nullopt : UnpackWords(action_.words);
  if (words && words->front() == kLookCommand) {
    const std::string_view holder = storage::HolderIn(encoded_);
    wire::ClientReply shown;
    types::ReplyWriter writer(&shown.result);
    holder.empty() ? writer.Bulk(encoded_) : writer.Status(holder);
    return Answer(context, coordination_.origin, std::move(shown));
  }
  if (words && types::MannerOf(words->front()) != types::Manner::kLooks) {
    return AnswerWith(context, {Code::kUnsupported,
                                "nothing done: the command changes the key, or is of a newer "
                                "version: send it as an edit, or upgrade this node"});
  }
  const bool is_large =
      coordination_.one_order ? storage::HasVotedChunks(encoded_) : storage::HasChunks(encoded_);
  if (is_large && !ShowsText(*join_, action_, context.now.wall)) {
    context.inbox.large.push_back(
        {.coordination = coordination_, .look = action_, .record = encoded_});
    return;
  }
  wire::ClientReply reply;
  reply.needed = coordination_.quorum.r;
  reply.answered = static_cast<uint8_t>(CountOf(State::kAnswered));
  reply.primaries = coordination_.placement.Fewest(HoldingPlaces(), &Placement::WriteSet::r);
  // Not joined with what it had seen before: that is in it, or nobody has it any more.
  if (coordination_.seen) reply.seen = lattice::Seen::Of(*join_).Encode();
  if (!action_.words.empty()) {
    // Another draw each time, and the same where all is the same.
    const auto time = static_cast<uint64_t>(context.now.monotonic.time_since_epoch().count());
    reply.result = types::Look(*words, *join_, context.now.wall,
                               Hash64(coordination_.key, coordination_.op ^ time));
    return Answer(context, coordination_.origin, std::move(reply));
  }
  if (!storage::HasFields(encoded_)) return AnswerValues(context, *join_, std::move(reply));
  if (types::HasParts(*join_)) return AnswerParts(context, std::move(reply));
  const bool one_wins = coordination_.conflict == Conflict::kLastWriter && !action_.all_siblings;
  AnswerValues(context, types::WithNotesApplied(*join_, one_wins), std::move(reply));
}

void GetOp::AnswerValues(OpContext& context, const lattice::Record& values,
                         wire::ClientReply&& reply) {
  const auto show = [&](const lattice::Sibling& sibling) {
    context.clock.Observe(sibling.timestamp, context.now.wall);
    wire::ShownSibling& shown = reply.siblings.emplace_back(
        wire::ShownSibling{sibling.dot, sibling.timestamp, sibling.expires_at});
    if (action_.values) {
      shown.value = sibling.value;
    } else {
      shown.left_out_bytes = static_cast<uint32_t>(sibling.value.size());
    }
  };
  if (action_.only) {
    // Whoever has seen one replaces one.
    const lattice::Dot dot = *action_.only;
    const auto sibling = std::ranges::find(values.siblings(), dot, &lattice::Sibling::dot);
    lattice::CausalContext one;
    if (sibling != values.siblings().end() && !sibling->ExpiredAt(context.now.wall)) {
      show(*sibling);
      one.Add({dot.actor, dot.counter - 1, dot.counter});
    }
    return AnswerSeen(context, std::move(reply), one);
  }
  if (coordination_.conflict == Conflict::kLastWriter && !action_.all_siblings) {
    if (const auto* winner = values.LastWriter(context.now.wall)) show(*winner);
  } else {
    for (const lattice::Sibling& sibling : values.siblings()) {
      if (!sibling.ExpiredAt(context.now.wall)) show(sibling);
    }
  }
  AnswerSeen(context, std::move(reply), join_->context());
}

void GetOp::AnswerSeen(OpContext& context, wire::ClientReply&& reply,
                       const lattice::CausalContext& seen) {
  const auto token = [&](const lattice::CausalContext& of) {
    return wire::EncodeContextToken(of, coordination_.bucket, coordination_.client_key);
  };
  const auto mark = reply.siblings.empty() ? storage::ReadMark::kAbsent : storage::ReadMark::kValue;
  reply.context = coordination_.one_order ? token(storage::WithReadMark(seen, mark)) : token(seen);
  Answer(context, coordination_.origin, std::move(reply));
}

Error GetOp::HoldsAnotherType(types::Type type) {
  return {Code::kInvalidArgument,
          fmt::format("WRONGTYPE Operation against a key holding the wrong kind of value: it is a "
                      "{}, which the commands of that type show",
                      types::NameOf(type)),
          Reason::kWrongType};
}

void GetOp::AnswerParts(OpContext& context, wire::ClientReply&& reply) {
  const types::Elements key(*join_, context.now.wall);
  const bool has_text = key.type() == types::Type::kString;
  const bool is_there = key.type() != types::Type::kNone;
  if (is_there && !has_text && action_.values && !action_.record) {
    return AnswerWith(context, HoldsAnotherType(key.type()));
  }
  // The last part says when all of it was written.
  const auto last = std::ranges::max_element(join_->siblings(), {}, &lattice::Sibling::timestamp);
  if (action_.only && (!is_there || *action_.only != last->dot)) {
    return AnswerSeen(context, std::move(reply), {});
  }
  if (action_.record && action_.values) reply.result = storage::EncodeRecord(*join_);
  if (is_there) {
    context.clock.Observe(last->timestamp, context.now.wall);
    wire::ShownSibling& shown = reply.siblings.emplace_back(
        wire::ShownSibling{last->dot, last->timestamp, key.expires_at()});
    if (has_text && action_.values) {
      shown.value = key.text();
    } else {
      shown.left_out_bytes = static_cast<uint32_t>(has_text ? key.text().size() : encoded_.size());
    }
  }
  AnswerSeen(context, std::move(reply), join_->context());
}

void GetOp::AnswerWith(OpContext& context, Error error) {
  if (const auto* const queue = std::get_if<ToEditQueue>(&coordination_.origin.to)) {
    context.inbox.opened.push_back({.op = coordination_.op,
                                    .key = coordination_.key,
                                    .error = std::move(error),
                                    .program = queue->run});
    return;
  }
  AnswerError(context, coordination_.origin, std::move(error), coordination_.quorum.r,
              static_cast<uint8_t>(CountOf(State::kAnswered)));
}

}  // namespace eddy::node
