#include "node/features/listing/range_page.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "node/anti_entropy/key_page_size.h"
#include "node/features/listing/chunk_page.h"
#include "node/features/listing/item_list.h"
#include "node/features/listing/key_list.h"
#include "node/features/listing/row_list.h"
#include "node/inbox.h"
#include "storage/records/key.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

RangePage::RangePage(Coordination coordination, Range range, ReplicaCount replicas,
                     unsigned partition_bits)
    : coordination_(std::move(coordination)),
      range_(std::move(range)),
      replicas_(replicas),
      partition_bits_(partition_bits) {
  if (range_.asks_everyone) coordination_.quorum.r = coordination_.placement.readers;
}

bool RangePage::Begin(OpContext& context) { return Continue(context); }

PlaceMask RangePage::Lacking(PlaceMask places) const {
  const Placement& placement = coordination_.placement;
  const PlaceMask readers = PlaceBit(placement.readers) - 1;
  PlaceMask lacking = CountPlaces(places & readers) < coordination_.quorum.r ? readers : 0;
  if (!IsStrict()) return lacking;
  // What a linearizable read has shown must not vanish when pending replicas take over.
  const bool with_pending = (range_.kind == Kind::kItems || IsOfRows()) && coordination_.one_order;
  for (size_t list = 0; list < (with_pending ? placement.write_sets.size() : 1); ++list) {
    const Placement::WriteSet& set = placement.write_sets[list];
    if (!placement.IsReadQuorumOf(set, places)) lacking |= set.places;
  }
  return lacking;
}

bool RangePage::AskEnough(OpContext& context) {
  const auto& peers = coordination_.placement.replicas;
  // This node's own list costs no message.
  enum class Choice : uint8_t { kOwn, kResponsive, kAny };
  for (const Choice choice : {Choice::kOwn, Choice::kResponsive, Choice::kAny}) {
    for (size_t place = 0; place < peers.size(); ++place) {
      const PeerIndex peer = peers[place];
      const bool fits = choice == Choice::kOwn
                            ? peer == kSelf
                            : choice == Choice::kAny || !context.peers.IsAskedLast(peer);
      const PlaceMask wanted = Lacking(asked_ & ~late_) & ~asked_ & ~failed_;
      if (fits && (wanted & PlaceBit(place)) != 0 && context.peers.Reachable(peer)) {
        Ask(context, place);
      }
    }
  }
  return Lacking(asked_) == 0;
}

void RangePage::Ask(OpContext& context, size_t place) {
  const PeerIndex peer = coordination_.placement.replicas[place];
  const bool is_typed = range_.kind == Kind::kTypedKeys;
  const bool brings_records = (IsStrict() || is_typed) && (with_records_ & asked_ & ~late_) == 0;
  if (brings_records) with_records_ |= PlaceBit(place);
  asked_ |= PlaceBit(place);
  asked_at_ = context.now.monotonic;
  if (peer == kSelf) {
    using Summaries = storage::ScanVerb::Summaries;
    context.effects.verbs.push_back(storage::StoreVerb{
        .id = coordination_.op,
        .key = range_.from,
        .action = storage::ScanVerb{
            .end = range_.end,
            .rows_max = range_.rows_max,
            .bytes_max = is_typed || range_.kind == Kind::kKeys ? kKeyPageReadBytes
                                                                : storage::ScanVerb().bytes_max,
            .digests_only = range_.kind == Kind::kKeys,
            .summaries =
                range_.kind == Kind::kChunkSummaries ? Summaries::kInstead : Summaries::kLeftOut,
            .record_bytes_max = is_typed ? kTypedRecordBytesMax : SIZE_MAX,
            .bucket = IsOfChunks() ? std::string() : coordination_.bucket,
            .is_strict = IsStrict(),
            .descends = range_.descends,
            .skips_rows = !IsStrict() && !range_.all_records,
            .prefix = range_.prefix,
            .skips_dead_at = SkipsDead() ? std::optional(context.now.wall) : std::nullopt}});
    return;
  }
  const uint64_t token = storage::TokenOfKey(range_.from);
  wire::SegmentRequest request{.op = coordination_.op,
                               .partition = ring::PartitionOf({token}, partition_bits_).value,
                               .n = replicas_.tree(),
                               .from = range_.from,
                               .records = brings_records && !is_typed,
                               .rows_max = range_.rows_max,
                               .bucket = coordination_.bucket,
                               .chunks = IsOfChunks(),
                               .types = brings_records && is_typed,
                               .epoch = coordination_.placement.epoch,
                               .prefix = range_.prefix,
                               .with_rows = range_.all_records,
                               .skips_dead = SkipsDead()};
  if (IsStrict()) {
    request.end = range_.end;
    request.descends = range_.descends;
  } else if (IsOfChunks()) {
    request.first_leaf = static_cast<uint16_t>(storage::LeafOf(token, partition_bits_));
    request.last_leaf = request.first_leaf;
  } else {
    request.last_leaf = storage::HashTree::kLeaves - 1;
    if (!storage::DecodeKey(range_.from)) request.from.clear();
  }
  context.Send(peer, std::move(request));
}

std::optional<size_t> RangePage::AwaitedPlaceOf(PeerIndex peer) const {
  const size_t place = coordination_.placement.PlaceOf(peer);
  const bool is_awaited = place < coordination_.placement.replicas.size() &&
                          (asked_ & ~answered_ & PlaceBit(place)) != 0;
  return is_awaited ? std::optional(place) : std::nullopt;
}

bool RangePage::OnStore(OpContext& context, storage::StoreResult result) {
  const std::optional<size_t> place = AwaitedPlaceOf(kSelf);
  if (!place) return false;
  if (!result.record) return Refused(context, *place, result.record.error());
  std::vector<Row> rows;
  rows.reserve(result.rows.size());
  for (storage::ScannedRow& row : result.rows) {
    if (!row.record && IsStrict()) {
      if (!storage::DecodeKey(row.key)) return Refused(context, *place, row.record.error());
      context.Check(row.key);
    }
    rows.push_back({std::move(row.key), row.digest});
    if (row.record && !row.record->empty()) rows.back().record = *std::move(row.record);
  }
  return Take(context, *place, std::move(rows), std::move(result.next));
}

bool RangePage::OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  const std::optional<size_t> place = AwaitedPlaceOf(from);
  if (!place) return false;
  if (IsStrict() || (late_ & PlaceBit(*place)) != 0) context.peers.Answered(from);
  if (reply.error) return Refused(context, *place, *std::move(reply.error));
  const auto is_outside = [&](const std::string& key) {
    return key < range_.from || (!range_.end.empty() && key >= range_.end);
  };
  std::vector<Row> rows;
  rows.reserve(reply.rows.size());
  for (wire::SegmentRow& row : reply.rows) {
    if (!storage::DecodeKey(row.key) || (!rows.empty() && !Precedes(rows.back().key, row.key))) {
      return Fail(context, {Code::kCorruption, "a replica has listed its rows out of order"});
    }
    // Older versions list more than was asked for.
    if (is_outside(row.key) || storage::BucketIn(row.key) != coordination_.bucket) continue;
    rows.push_back({std::move(row.key), row.digest});
    if (!row.record.empty()) rows.back().record = std::move(row.record);
  }
  if (!reply.next.empty() && is_outside(reply.next)) reply.next.clear();
  return Take(context, *place, std::move(rows), std::move(reply.next));
}

bool RangePage::Take(OpContext& context, size_t place, std::vector<Row> rows, std::string next) {
  const bool is_first = std::exchange(answered_, answered_ | PlaceBit(place)) == 0;
  late_ &= ~PlaceBit(place);
  std::string& horizon = listing_.horizon;
  if (!next.empty() && (horizon.empty() || Precedes(next, horizon))) horizon = std::move(next);

  std::vector<Row> before = std::exchange(listing_.rows, {});
  std::vector<Row>& merged = listing_.rows;
  merged.reserve(std::max(before.size(), earlier_rows_ + rows.size()));
  auto ours = before.begin() + static_cast<std::ptrdiff_t>(earlier_rows_);
  std::move(before.begin(), ours, std::back_inserter(merged));
  for (auto theirs = rows.begin(); ours != before.end() || theirs != rows.end();) {
    if (theirs == rows.end() || (ours != before.end() && Precedes(ours->key, theirs->key))) {
      merged.emplace_back(std::move(*ours++)).is_agreed = false;
    } else if (ours == before.end() || ours->key != theirs->key) {
      const bool is_agreed = is_first && theirs->digest != Digest();
      merged.emplace_back(std::move(*theirs++)).is_agreed = is_agreed;
    } else {
      ours->is_agreed &= ours->digest == theirs->digest;
      if (!ours->record) ours->record = std::move(theirs->record);
      merged.push_back(std::move(*ours++));
      ++theirs;
    }
  }
  return Continue(context);
}

bool RangePage::Refused(OpContext& context, size_t place, Error error) {
  asked_ &= ~PlaceBit(place);
  // One with too many scans under way is asked again at the next tick.
  if (error.code == Code::kBusy) return false;
  // One that is being repaired, or cannot read its disk, is left out.
  const bool is_local =
      error.code == Code::kUnavailable || (IsStrict() && error.reason != Reason::kTableChanged);
  const bool is_own = coordination_.placement.replicas[place] == kSelf;
  if (!is_local || (is_own && IsOfChunks())) return Fail(context, std::move(error));
  failed_ |= PlaceBit(place);
  was_refused_ = true;
  return Continue(context);
}

bool RangePage::OnPeerDown(OpContext& context, PeerIndex peer) {
  const std::optional<size_t> place = AwaitedPlaceOf(peer);
  if (!place) return false;
  asked_ &= ~PlaceBit(*place);
  failed_ |= PlaceBit(*place);
  return Continue(context);
}

bool RangePage::MayHedge() const {
  // Unless the range is strict, only this node's list has records, so the others must not finish
  // without it.
  const size_t own = coordination_.placement.PlaceOf(kSelf);
  return IsStrict() || own >= coordination_.placement.readers ||
         ((answered_ | failed_) & PlaceBit(own)) != 0;
}

bool RangePage::OnTick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (context.IsLate(coordination_)) {
    return Fail(context,
                {Code::kTimeout, "the deadline passed before enough replicas had answered"});
  }
  // A page takes longer than a read, so one more replica is asked only after a long wait.
  if (MayHedge() && now >= asked_at_ + context.options.hedge_max / 4) {
    const PlaceMask overdue = asked_ & ~answered_ & ~late_;
    for (size_t place = 0; place < coordination_.placement.replicas.size(); ++place) {
      if ((overdue & PlaceBit(place)) == 0) continue;
      context.peers.LeftUnanswered(coordination_.placement.replicas[place]);
    }
    late_ |= overdue;
  }
  return Continue(context);
}

bool RangePage::MayAnswerAlone(const OpContext& context, PlaceMask places) const {
  const Quorum& quorum = coordination_.quorum;
  if (!IsOfRows() || !quorum.sloppy || coordination_.one_order || was_refused_) return false;
  const auto fallbacks =
      std::ranges::count_if(coordination_.placement.stand_ins,
                            [&](PeerIndex peer) { return context.peers.Reachable(peer); });
  const int primaries = CountPlaces(places);
  return primaries >= std::max<int>(quorum.pr, 1) && primaries + fallbacks >= quorum.r;
}

bool RangePage::Continue(OpContext& context) {
  if (Lacking(answered_) == 0) return Finish(context);
  const bool has_asked_enough = AskEnough(context);
  // A network can split without closing any connection.
  const bool are_silent = context.now.monotonic >= asked_at_ + context.options.deadline_default / 2;
  if ((asked_ == answered_ || are_silent) && MayAnswerAlone(context, answered_))
    return Finish(context);
  if (has_asked_enough || MayAnswerAlone(context, asked_)) return false;
  if (IsOfRows()) {
    const bool has_primary = asked_ != 0 || was_refused_;
    return Fail(
        context,
        {Code::kUnavailable,
         has_primary
             ? fmt::format("r = {} primary replicas are needed, and too few can be reached; "
                           "start the others, or ask for a smaller r",
                           coordination_.quorum.r)
             : "no primary replica can be reached, and fallback nodes hold only "
               "recent writes; start the replicas, or try again",
         has_primary ? Reason::kNone : Reason::kNoPrimary});
  }
  if (IsOfChunks() && coordination_.quorum.sloppy && asked_ != 0) {
    coordination_.quorum.r = static_cast<uint8_t>(CountPlaces(asked_));
    return Continue(context);
  }
  return Fail(
      context,
      {Code::kUnavailable,
       IsOfChunks()
           ? "too few replicas of a large collection can be reached to scan it; "
             "start the others"
           : "too few replicas of some of the keys can be reached; ask for r=1, or start the "
             "others"});
}

bool RangePage::Finish(OpContext& context) {
  const std::string& horizon = listing_.horizon;
  while (!horizon.empty() && !listing_.rows.empty() &&
         !Precedes(listing_.rows.back().key, horizon)) {
    listing_.rows.pop_back();
  }
  listing_.replicas = static_cast<uint8_t>(CountPlaces(answered_));
  if (MakesChunkPage()) {
    const auto page_of = IsOfChunks() ? ChunkPageOf : RecordPageOf;
    context.inbox.pages.push_back(page_of(coordination_, std::move(listing_)));
    return true;
  }
  wire::ClientReply reply{.needed = coordination_.quorum.r, .answered = listing_.replicas};
  if (IsOfRows()) {
    auto rows = RowListOf(context, coordination_, range_, std::move(listing_));
    if (!rows) return Fail(context, std::move(rows.error()));
    reply.primaries = reply.answered;
    reply.result = *std::move(rows);
  } else if (IsOfTable()) {
    reply.result = ItemList::Encode(listing_, range_.kind, context.now.wall);
  } else if (auto from = KeyBehindCrowdingChunks(range_, &listing_)) {
    range_.from = *std::move(from);
    listing_.horizon.clear();
    earlier_rows_ = listing_.rows.size();
    // A late list of this round would be mistaken for a list of the next one.
    failed_ |= asked_ & ~answered_;
    asked_ = answered_ = late_ = with_records_ = 0;
    return Continue(context);
  } else {
    reply.result = KeyListOf(coordination_.bucket, range_, std::move(listing_), context.now.wall);
  }
  Answer(context, coordination_.origin, std::move(reply));
  return true;
}

bool RangePage::Fail(OpContext& context, Error error) {
  if (MakesChunkPage()) {
    context.inbox.pages.push_back({.program = std::get<ToRun>(coordination_.origin.to).id,
                                   .key = coordination_.key,
                                   .error = std::move(error)});
  } else {
    AnswerError(context, coordination_.origin, std::move(error), coordination_.quorum.r, 0);
  }
  return true;
}

}  // namespace eddy::node
