#include "node/features/log/append_op.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "node/inbox.h"
#include "node/quorum/batch_write.h"
#include "storage/features/log/last_log_row.h"
#include "storage/features/log/log_row.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// Moves each row only once. A key begins with its token, which decides most comparisons.
std::vector<AppendOp::Row> RowsSortedByKey(std::vector<AppendOp::Row> rows) {
  if (std::ranges::is_sorted(rows, {}, &AppendOp::Row::key)) return rows;
  using TokenAndRow = std::pair<uint64_t, AppendOp::Row*>;
  std::vector<TokenAndRow> order;
  order.reserve(rows.size());
  for (AppendOp::Row& row : rows) order.emplace_back(storage::TokenOfKey(row.key), &row);
  std::ranges::sort(order, [](const TokenAndRow& a, const TokenAndRow& b) {
    return a.first != b.first ? a.first < b.first : a.second->key < b.second->key;
  });
  std::vector<AppendOp::Row> sorted;
  sorted.reserve(rows.size());
  for (const auto& [token, row] : order) sorted.push_back(std::move(*row));
  return sorted;
}

}  // namespace

AppendOp::AppendOp(Terms terms, std::vector<Row> rows)
    : terms_(std::move(terms)),
      rows_(RowsSortedByKey(std::move(rows))),
      awaited_(placement().replicas.size()) {
  for (const std::vector<Row>* each : {&rows_, &terms_.backlog}) {
    for (const Row& row : *each) bytes_ += row.key.size() + row.record.size();
  }
}

PlaceMask AppendOp::Reachable(const OpContext& context) const {
  PlaceMask places = 0;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if (context.peers.Reachable(placement().replicas[place])) places |= PlaceBit(place);
  }
  return places;
}

bool AppendOp::Begin(OpContext& context) {
  sent_at_ = context.now.monotonic;
  const PlaceMask reachable = Reachable(context);
  if (!placement().IsWriteQuorum(reachable)) {
    Report(context,
           Error{Code::kUnavailable,
                 fmt::format("the database is linearizable, so {} replicas are needed, and {} can "
                             "be reached{}; start the others",
                             placement().write_sets[0].w, placement().Fewest(reachable),
                             placement().MachinesNote())});
    return true;
  }
  asked_ = Self();
  StoreHere(context, /*with_patches=*/true);
  return false;
}

void AppendOp::StoreHere(OpContext& context, bool with_patches) {
  awaited_[placement().PlaceOf(kSelf)] = rows_.size();
  for (const Row& row : rows_) {
    const bool is_in_store = row.is_last_row && storage::LastLogRow::Takes(row.record.size());
    const std::string& patch = is_in_store ? row.from_last_row : row.patch;
    const bool is_patched = with_patches && !patch.empty();
    if (is_patched) patched_ |= Self();
    std::string record = storage::CopyForStore(is_patched ? patch : row.record);
    context.effects.verbs.push_back(
        {.id = terms_.op,
         .key = row.key,
         .durability = terms_.durability,
         .action = storage::JoinVerb{.record = std::move(record),
                                     .shows_record = storage::IsLogKey(row.key),
                                     .minted = terms_.minted},
         .continues_batch = &row != &rows_.back(),
         .uses_reserve = true});
  }
}

void AppendOp::Ask(OpContext& context, PlaceMask places) {
  // With several messages, a refusal would not say which records to send again.
  const auto can_use = [&](std::string Row::* form) {
    return bytes_ <= BatchWrite::kMessageBytesMax &&
           std::ranges::any_of(rows_, [&](const Row& row) { return !(row.*form).empty(); });
  };
  // A deferred replica lacks the records that the patches are for.
  const PlaceMask current = places & ~terms_.behind & ~terms_.deferred;
  const PlaceMask from_row = can_use(&Row::from_last_row) ? current & terms_.has_last_row : 0;
  const PlaceMask patched = can_use(&Row::patch) ? current : from_row;
  patched_ |= patched;
  context.counters.Add(Count::kPatchesSent, static_cast<uint64_t>(CountPlaces(patched)));
  Send(context, from_row, Form::kFromLastRow);
  Send(context, patched & ~from_row, Form::kPatch);
  Send(context, places & ~patched & ~terms_.behind, Form::kWhole);
  Send(context, places & terms_.behind, Form::kWhole);
}

void AppendOp::Send(OpContext& context, PlaceMask places, Form form) {
  if (places == 0) return;
  std::vector<const Row*> rows;
  rows.reserve(rows_.size() + terms_.backlog.size());
  for (const Row& row : rows_) rows.push_back(&row);
  if ((places & terms_.behind) != 0) {
    for (const Row& row : terms_.backlog) rows.push_back(&row);
    std::ranges::sort(rows, {}, &Row::key);
  }
  InlineVector<PeerIndex, Placement::kPlacesMax> peers;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if ((places & PlaceBit(place)) != 0) peers.push_back(placement().replicas[place]);
  }
  std::vector<wire::WriteRequest> messages;
  size_t bytes = 0;
  for (const Row* const each : rows) {
    const Row& row = *each;
    const bool is_in_row = form == Form::kFromLastRow && !row.from_last_row.empty();
    const std::string& patch = is_in_row ? row.from_last_row : row.patch;
    const std::string& record = form == Form::kWhole || patch.empty() ? row.record : patch;
    bytes += row.key.size() + record.size();
    if (!messages.empty() && bytes <= BatchWrite::kMessageBytesMax) {
      messages.back().more.push_back({row.key, record});
      continue;
    }
    messages.push_back({.op = terms_.op,
                        .key = row.key,
                        .record = record,
                        .durability = static_cast<uint8_t>(terms_.durability),
                        .budget = context.Left(terms_.deadline),
                        .uses_reserve = true,
                        .epoch = placement().epoch});
    if (bytes_ <= BatchWrite::kMessageBytesMax) messages.back().more.reserve(rows.size() - 1);
    bytes = row.key.size() + record.size();
  }
  for (const PeerIndex peer : peers) awaited_[placement().PlaceOf(peer)] = messages.size();
  for (wire::WriteRequest& message : messages) context.SendAll(peers, std::move(message));
  asked_ |= places;
}

bool AppendOp::OnStore(OpContext& context, storage::StoreResult&& result) {
  context.peers.Answered(kSelf);
  if ((asked_ & Self()) == 0) return false;
  if (!result.record) return Refused(context, Self(), result.record.error());
  if (result.stage == storage::Stage::kDurable) {
    if (--awaited_[placement().PlaceOf(kSelf)] > 0) return false;
    context.heard = {kSelf, sent_at_};
    asked_ &= ~Self();
    acked_ |= Self();
    return Progress(context);
  }
  // Only now, so that the leader's own replica has whatever any other one gets.
  is_sent_ = true;
  const PlaceMask reachable = Reachable(context);
  const PlaceMask wanted = reachable & ~terms_.left_out;
  const PlaceMask others = (placement().IsWriteQuorum(wanted) ? wanted : reachable) & ~Self();
  unasked_ = others & terms_.deferred;
  Duration usual = context.options.hedge_min;
  for (const PeerIndex peer : placement().replicas) {
    if ((PlaceBit(placement().PlaceOf(peer)) & others & ~unasked_) == 0) continue;
    // It was among the first once, but may stall at any time.
    if (context.peers.Lags(peer)) unasked_ = 0;
    usual = std::max(usual, context.peers.TimeOf(peer, Work::kWrite).usual());
  }
  late_at_ = context.now.monotonic + 3 * usual;
  Ask(context, others & ~unasked_);
  return Progress(context);
}

bool AppendOp::OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply) {
  const size_t place = placement().PlaceOf(from);
  const PlaceMask bit = PlaceBit(place);
  if ((asked_ & ~busy_ & bit) == 0) return false;
  context.peers.Answered(from);
  if (reply.error) return Refused(context, bit, *reply.error);
  if (--awaited_[place] > 0) return false;
  context.heard = {from, sent_at_};
  context.peers.Took(from, Work::kWrite, context.now.monotonic - sent_at_, context.now.monotonic);
  asked_ &= ~bit;
  acked_ |= bit;
  return Progress(context);
}

bool AppendOp::Refused(OpContext& context, PlaceMask place, const Error& error) {
  const bool is_busy = error.code == Code::kBusy && error.reason != Reason::kSuperseded;
  if (is_busy && (patched_ & place) != 0) {
    patched_ &= ~place;
    if (place != Self()) context.counters.Add(Count::kPatchesRefused);
    place == Self() ? StoreHere(context, false) : Send(context, place, Form::kWhole);
    return false;
  }
  const bool can_repeat = place == Self() ? !is_sent_ : bytes_ <= BatchWrite::kMessageBytesMax;
  if (is_busy && can_repeat && !has_reported_) {
    // The pause grows with the time that has passed.
    if (busy_ == 0) ask_again_at_ = context.now.monotonic + (context.now.monotonic - sent_at_) / 2;
    busy_ |= place;
    return false;
  }
  if (error.reason == Reason::kSuperseded) {
    for (const Row& row : rows_) {
      if (storage::IsLogKey(row.key)) context.inbox.superseded_logs.push_back(row.key);
    }
  }
  asked_ &= ~place;
  refusal_ = error;
  return Progress(context);
}

bool AppendOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  const PlaceMask place = PlaceBit(placement().PlaceOf(peer));
  if ((asked_ & place) == 0) return false;
  asked_ &= ~place;
  busy_ &= ~place;
  return Progress(context);
}

bool AppendOp::OnTick(OpContext& context) {
  if (context.IsPast(terms_.deadline)) {
    for (size_t place = 0; place < placement().replicas.size(); ++place) {
      if ((asked_ & PlaceBit(place)) != 0)
        context.peers.LeftUnanswered(placement().replicas[place]);
    }
    KeepHints(context, ~PlaceMask{0});
    // The store may still take the row, and the next leader would then find it.
    is_sent_ |= (asked_ & ~busy_) != 0;
    Report(context, Error{Code::kUnavailable, "too few replicas have answered in time"});
    return true;
  }
  if (unasked_ != 0 && (context.now.monotonic >= late_at_ || busy_ != 0)) {
    Ask(context, std::exchange(unasked_, 0) & Reachable(context));
    if (Progress(context)) return true;
  }
  if (busy_ == 0 || context.now.monotonic < ask_again_at_) return false;
  const PlaceMask again = std::exchange(busy_, 0);
  if (again == Self()) {
    StoreHere(context, false);
  } else {
    Send(context, again & terms_.behind, Form::kWhole);
    Send(context, again & ~terms_.behind, Form::kWhole);
  }
  return false;
}

bool AppendOp::Progress(OpContext& context) {
  if (unasked_ != 0 && !placement().IsWriteQuorum(acked_ | asked_)) {
    Ask(context, std::exchange(unasked_, 0) & Reachable(context));
  }
  if (placement().IsWriteQuorum(acked_)) {
    unasked_ = 0;
    Report(context, std::nullopt);
  } else if (!placement().IsWriteQuorum(acked_ | asked_)) {
    Error error = refusal_.value_or(Error{Code::kUnavailable, "too few replicas can be reached"});
    error.code = error.reason == Reason::kSuperseded ? Code::kBusy : Code::kUnavailable;
    Report(context, std::move(error));
    KeepHints(context, ~asked_);
    return true;
  }
  if (!has_reported_ || asked_ != 0) return false;
  KeepHints(context, ~PlaceMask{0});
  return true;
}

void AppendOp::KeepHints(OpContext& context, PlaceMask places) {
  // A note needs the record in this node's store.
  if (!is_sent_) return;
  // Hints that a full replica refuses would keep tombstones from being removed.
  const PlaceMask missed = places & ~(acked_ | Self() | terms_.deferred | terms_.left_out);
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if ((missed & PlaceBit(place)) == 0) continue;
    std::vector<storage::StoreVerb>& verbs = context.effects.verbs;
    const size_t first = verbs.size();
    const auto keep = [&](const Row& row) {
      if (storage::IsLogKey(row.key)) return;
      // One batch, which the store admits as one write, like the vote.
      if (verbs.size() > first) verbs.back().continues_batch = true;
      verbs.push_back({.id = kNobodyWaits,
                       .key = row.key,
                       .durability = storage::Durability::kOs,
                       .action = storage::JoinVerb{storage::CopyForStore(row.record)},
                       .hint_overflow = storage::HintOverflow::kNote});
      context.HintHere(placement().replicas[place], &verbs.back());
    };
    std::ranges::for_each(rows_, keep);
    if ((terms_.behind & PlaceBit(place)) != 0) std::ranges::for_each(terms_.backlog, keep);
  }
}

void AppendOp::Report(OpContext& context, std::optional<Error> error) {
  if (std::exchange(has_reported_, true)) return;
  context.inbox.appended.push_back({.op = terms_.op,
                                    .error = std::move(error),
                                    .may_be_stored = is_sent_,
                                    .needed = placement().write_sets[0].w,
                                    .answered = placement().Fewest(acked_),
                                    .acked = acked_ | Self()});
}

}  // namespace eddy::node
