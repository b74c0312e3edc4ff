// What a read answers, once its owners agree on it or enough of them have said what they hold.
#include <algorithm>
#include <utility>

#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "node/inbox.h"
#include "node/quorum/get_op.h"
#include "node/quorum/shown_record.h"
#include "node/routing/parked_requests.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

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
  const std::string_view holder = storage::HolderIn(repair_.encoded());
  const bool settled = storage::IsSettled(*storage::DecodeVoted(repair_.encoded()));
  constexpr Duration kPauseMax = std::chrono::milliseconds(50);
  // Most are let go very soon.
  const Duration pause =
      std::min((context.now.monotonic - coordination_.origin.since) / 4, kPauseMax);
  context.inbox.unsettled.push_back(
      {.key = coordination_.key,
       .promised = storage::DecodeVoted(repair_.encoded())->promised.number,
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
                                    .record = repair_.encoded(),
                                    .program = queue->run,
                                    .term = queue->term});
    return;
  }
  const std::string_view command = FirstWord(action_.words);
  if (command == kLookCommand) {
    const std::string_view holder = storage::HolderIn(repair_.encoded());
    wire::ClientReply shown;
    types::ReplyWriter writer(&shown.result);
    holder.empty() ? writer.Bulk(repair_.encoded()) : writer.Status(holder);
    return Answer(context, coordination_.origin, std::move(shown));
  }
  if (!action_.words.empty() && types::MannerOf(command) != types::Manner::kLooks) {
    return AnswerWith(context, CommandDoesNotOnlyRead());
  }
  const bool is_large = coordination_.one_order ? storage::HasVotedChunks(repair_.encoded())
                                                : storage::HasChunks(repair_.encoded());
  if (is_large && !ShowsText(repair_.join(), action_, context.now.wall)) {
    context.inbox.large.push_back(
        {.coordination = coordination_, .look = action_, .record = repair_.encoded()});
    return;
  }
  wire::ClientReply reply;
  reply.needed = coordination_.quorum.r;
  reply.answered = static_cast<uint8_t>(CountOf(State::kAnswered));
  reply.primaries = coordination_.placement.Fewest(HoldingPlaces(), &Placement::WriteSet::r);
  ShowRecord(context, {coordination_, action_, repair_.encoded(), repair_.join()}, &reply);
  if (IsOversizedRead(coordination_.origin, reply.result.size())) {
    return HandBackRead(context, coordination_, action_, reply.result.size());
  }
  AnswerAndCount(context, coordination_.origin, std::move(reply));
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
