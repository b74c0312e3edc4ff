// What a read answers, once its owners agree on it or enough of them have said what they hold.
#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/blind_additions.h"
#include "node/inbox.h"
#include "node/quorum/get_op.h"
#include "node/quorum/shown_record.h"
#include "node/routing/parked_requests.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"

namespace eddy::node {

namespace {

// Whether a key that has had chunks is a text now, which is in its own record.
bool ShowsText(const lattice::Record& record, const wire::GetAction& action, WallTime now) {
  return action.words.empty() && types::Elements(record, now).type() == types::Type::kString;
}

// Of a partial read for an update. Unless it shows a value that knows the key's expiry, the put
// that follows must not end that expiry.
void MarkBlindRead(const Coordination& read, const lattice::Record& record,
                   wire::ClientReply* reply) {
  std::optional<WallTime> last;
  for (const wire::ShownSibling& shown : reply->siblings) {
    const auto stored = std::ranges::find(record.siblings(), shown.dot, &lattice::Sibling::dot);
    if (!stored->metadata.is_of_blind_update()) return;
    last = std::max(last.value_or(shown.expires_at), shown.expires_at);
  }
  lattice::CausalContext marked = record.context();
  marked.Add(wire::BlindReadMark(last.value_or(lattice::Sibling::kNever)));
  reply->context = wire::EncodeContextToken(marked, read.bucket, read.client_key);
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

Error GetOp::TooFewReachable() const {
  return {Code::kUnavailable,
          fmt::format("r = {} (pr = {}) replicas are needed, {} answered ({} of them primary "
                      "replicas) and no other of {} can be reached{}; start the others, or ask for "
                      "a smaller r if your client can",
                      std::max(coordination_.quorum.r, full_quorum_), coordination_.quorum.pr,
                      CountOf(State::kAnswered), OwnersOf(State::kAnswered), heirs_begin_,
                      coordination_.placement.MachinesNote())};
}

std::optional<Error> GetOp::WhyUnknown() const {
  if (full_quorum_ != 0) return TooFewReachable();
  // Fallback nodes know what they keep, and nothing of what they never saw: it may well be there.
  const auto known = storage::DecodeOutline(repair_.encoded());
  if (known && !known->empty() && !types::HasOnlyBlindAdditions(*known)) return std::nullopt;
  // A plain read may wait for a replica to return, but a write is refused at once.
  const bool precedes_write = action_.for_update || coordination_.origin.Is<ToEditQueue>();
  return Error{
      Code::kUnavailable,
      known && !known->empty()
          ? "none of the key's primary replicas answered, and the fallback nodes have only "
            "recent additions to it; start its replicas, or try again"
          : "none of the key's primary replicas answered, and the fallback nodes do not "
            "have it, so it is not known whether it exists; start its replicas, or try again",
      precedes_write ? Reason::kNoPrimary : Reason::kNone};
}

void GetOp::AnswerJoin(OpContext& context, std::optional<Error> unknown) {
  if (unknown && !ServesAddition()) return AnswerWith(context, *std::move(unknown));
  if (const auto* const queue = std::get_if<ToEditQueue>(&coordination_.origin.to)) {
    context.inbox.opened.push_back({.op = coordination_.op,
                                    .key = coordination_.key,
                                    .record = repair_.encoded(),
                                    .error = std::move(unknown),
                                    .program = queue->run,
                                    .term = queue->term,
                                    .is_partial = IsPartial()});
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
  reply.needed = std::max(coordination_.quorum.r, full_quorum_);
  reply.no_primary = OwnersOf(State::kAnswered) == 0;
  reply.is_blind = unknown.has_value();
  if (unknown) context.counters.Add(Count::kBlindAdditions);
  reply.answered = static_cast<uint8_t>(CountOf(State::kAnswered));
  reply.primaries = coordination_.placement.Fewest(HoldingPlaces(), &Placement::WriteSet::r);
  std::optional<lattice::Record> spent = repair_.TakeAgreedJoin();
  const lattice::Record& join = spent ? *spent : repair_.join();
  ShowRecord(context, {coordination_, action_, repair_.encoded(), join, spent ? &*spent : nullptr},
             &reply);
  const bool shows_all = action_.wants_context && action_.words.empty() && !action_.only;
  if (ServesAddition() && IsPartial() && shows_all && !reply.error && context.is_upgraded()) {
    MarkBlindRead(coordination_, join, &reply);
  }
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
