#include "node/features/commands/commit/elect_op.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/hash.h"
#include "node/inbox.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

using lattice::Round;

bool ElectOp::Begin(OpContext& context) {
  again_at_.reset();
  asked_ = promised_ = 0;
  latest_.clear();
  ++tries_;
  PlaceMask reachable = 0;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if (context.peers.Reachable(placement().replicas[place])) reachable |= PlaceBit(place);
  }
  if (!placement().IsWriteQuorum(reachable)) {
    return Fail(context, fmt::format("the bucket is linearizable, so {} of {} replicas are needed, "
                                     "and {} can be reached{}; start the others",
                                     coordination_.quorum.w, coordination_.quorum.n,
                                     placement().Fewest(reachable), placement().MachinesNote()));
  }
  const uint64_t least =
      std::max({refused_ + 1, round_floor_ + 1, context.clock.Tick(context.now.wall).value});
  round_.number = (least + Round::kStep - 1) / Round::kStep * Round::kStep;
  // Or the next lock could begin with the same number, and would have to try again.
  if (coordination_.new_round) context.clock.Observe({round_.number}, context.now.wall);
  asked_ |= PlaceBit(placement().PlaceOf(kSelf));
  context.effects.verbs.push_back(storage::StoreVerb{
      .id = coordination_.op,
      .key = coordination_.key,
      .action =
          storage::PromiseVerb{.round = round_, .unless_led = refused_ == 0, .history = history_}});
  return false;
}

bool ElectOp::OnStore(OpContext& context, storage::StoreResult result) {
  context.peers.Answered(kSelf);
  const PlaceMask self = PlaceBit(placement().PlaceOf(kSelf));
  if (!result.record) return Fail(context, std::move(result.record.error().text));
  if (result.stage == storage::Stage::kDurable) {
    if ((asked_ & self) == 0) return false;
    asked_ &= ~self;
    promised_ |= self;
    return Progress(context);
  }
  const auto ours = storage::DecodeVoted(*result.record);
  if (ours && ours->promised < round_) {
    context.inbox.opened.push_back({.op = coordination_.op,
                                    .key = coordination_.key,
                                    .record = std::move(*result.record),
                                    .round = ours->promised,
                                    .led = true,
                                    .remembered_since = result.remembered_since});
    return true;
  }
  own_ = *result.record;
  remembered_since_ = result.remembered_since;
  if (Take(std::move(*result.record))) {
    AskAll(context);
  } else {
    asked_ &= ~self;
  }
  return Progress(context);
}

void ElectOp::AskAll(OpContext& context) {
  patient_until_ = context.now.monotonic + patience_;
  // The reply "same" names no round, so only the first try may ask for it.
  const auto have = tries_ == 1 ? std::optional(storage::RecordDigest(own_)) : std::nullopt;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    const PeerIndex owner = placement().replicas[place];
    if (owner == kSelf || !context.peers.Reachable(owner)) continue;
    if (((asked_ | promised_) & PlaceBit(place)) != 0) continue;
    asked_ |= PlaceBit(place);
    context.Send(owner, wire::ReadRequest{.op = coordination_.op,
                                          .key = coordination_.key,
                                          .have = have,
                                          .budget = context.Left(coordination_.deadline),
                                          .as_owner = true,
                                          .promise = round_,
                                          .epoch = placement().epoch});
  }
}

bool ElectOp::Take(std::string record) {
  const auto theirs = storage::DecodeVoted(record);
  // The proposer alone would make it a later round, but a fencing token is only the number.
  if (!theirs || theirs->promised != round_ ||
      (coordination_.new_round && theirs->accepted.round.number >= round_.number)) {
    if (theirs) refused_ = std::max(refused_, theirs->promised.number);
    return false;
  }
  const auto latest = storage::DecodeVoted(latest_);
  if (latest_.empty() || theirs->accepted > latest->accepted) latest_ = std::move(record);
  return true;
}

bool ElectOp::AnswersEarlierTry(const wire::ReadReply& reply) const {
  if (tries_ == 1 || reply.error) return false;
  if (reply.same) return true;
  const auto theirs = storage::DecodeVoted(reply.record);
  return theirs && theirs->promised < round_;
}

bool ElectOp::OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) {
  const size_t place = placement().PlaceOf(from);
  if (place == placement().replicas.size() || (asked_ & PlaceBit(place)) == 0) return false;
  context.peers.Answered(from);
  if (AnswersEarlierTry(reply)) return false;
  asked_ &= ~PlaceBit(place);
  const bool promised = !reply.error && Take(reply.same ? own_ : std::move(reply.record));
  if (promised) promised_ |= PlaceBit(place);
  return Progress(context);
}

bool ElectOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  const size_t place = placement().PlaceOf(peer);
  if (place == placement().replicas.size() || (asked_ & PlaceBit(place)) == 0) return false;
  asked_ &= ~PlaceBit(place);
  return Progress(context);
}

bool ElectOp::Progress(OpContext& context) {
  if (again_at_) return false;
  const PlaceMask self = PlaceBit(placement().PlaceOf(kSelf));
  if ((promised_ & self) != 0 && placement().IsWriteQuorum(promised_)) {
    context.inbox.opened.push_back({.op = coordination_.op,
                                    .key = coordination_.key,
                                    .record = std::move(latest_),
                                    .round = round_,
                                    .remembered_since = remembered_since_});
    return true;
  }
  if (((promised_ | asked_) & self) != 0 && placement().IsWriteQuorum(promised_ | asked_)) {
    return false;
  }
  // Whoever stands in the way may have done before long. Two that pause alike would meet again.
  constexpr uint32_t kDoublings = 6;
  const uint64_t most = uint64_t{2'000} << std::min(tries_, kDoublings);
  const uint64_t pause = Hash64(coordination_.key, coordination_.op ^ round_.number) % most;
  again_at_ = context.now.monotonic + std::chrono::microseconds(pause);
  return false;
}

bool ElectOp::OnTick(OpContext& context) {
  if (context.IsLate(coordination_)) {
    return Fail(context, tries_ > 1 ? "other nodes kept changing the key; try again"
                                    : "too few replicas of the key have answered in time");
  }
  if (again_at_) return context.now.monotonic >= *again_at_ && Begin(context);
  const bool has_own_promise = (promised_ & PlaceBit(placement().PlaceOf(kSelf))) != 0;
  if (!has_own_promise || context.now.monotonic < patient_until_) return false;
  if (refused_ < round_.number) {
    AskAll(context);
    return false;
  }
  // The silent owners may only be far away.
  patience_ *= 2;
  return Begin(context);
}

bool ElectOp::Fail(OpContext& context, std::string text) {
  context.inbox.opened.push_back({.op = coordination_.op,
                                  .key = coordination_.key,
                                  .error = Error{Code::kUnavailable, std::move(text)}});
  return true;
}

}  // namespace eddy::node
