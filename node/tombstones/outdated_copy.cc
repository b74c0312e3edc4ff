#include "node/tombstones/outdated_copy.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "model/record/record.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// Whether the record may be the work of a client that this node has served since it started from
// the old disk. A tombstone brings nothing back, and the number of a round is its time.
bool MayBeNewerThan(uint64_t round, std::string_view encoded) {
  const auto record = storage::DecodeOutline(encoded);
  if (!record) return false;
  if (record->IsTombstone()) return !storage::IsVoted(encoded);
  return std::ranges::any_of(record->siblings(), [&](const lattice::Sibling& sibling) {
    return std::cmp_greater(sibling.timestamp.wall().time_since_epoch().count(), round);
  });
}

}  // namespace

OutdatedCopy::Verdict OutdatedCopy::Judge(std::string_view key) {
  const auto decoded = storage::DecodeKey(key);
  if (!decoded) return Verdict::kKeep;
  const Topology& topology = setting_.topology;
  const ring::PartitionId partition = topology.newest().PartitionOf({decoded->token});
  const ReplicaCount n = setting_.buckets.Find(decoded->bucket).replicas();
  uint64_t newest = rounds_.marks().copied;
  bool has_heard_all = true;
  for (const PeerIndex replica : topology.Readers(partition, n)) {
    if (replica == kSelf || !topology.IsMember(replica)) continue;
    const std::optional<uint64_t> copied = rounds_.CopiedOf(replica);
    has_heard_all &= copied.has_value();
    newest = std::max(newest, copied.value_or(0));
  }
  if (newest >= rounds_.marks().completed) return Verdict::kDiscard;
  // The whole region may have gone back.
  for (const std::vector<PeerIndex>& replicas : topology.FarOwners(partition, n)) {
    for (const PeerIndex replica : replicas) {
      const std::optional<uint64_t> copied = rounds_.CopiedOf(replica);
      has_heard_all &= copied.has_value();
      if (copied <= newest) continue;
      far_sources_ |= ring::RegionBit(topology.RegionOf(replica));
      return Verdict::kDiscard;
    }
  }
  if (!has_heard_all) return Verdict::kUnknown;
  return newest > rounds_.marks().copied ? Verdict::kDiscard : Verdict::kKeep;
}

void OutdatedCopy::MarkAsDamaged(OpContext& context) {
  const auto marked = [this](OpContext& later, const storage::StoreResult& result) {
    --awaited_;
    if (!result.record) return;
    step_ = Step::kDiscarding;
    spaces_ = {std::nullopt};
    for (const auto& [owner, notes] : later.hints.notes()) spaces_.emplace_back(owner);
  };
  setting_.errands.Ask(
      context,
      {.key = storage::RemovalsRowKey(),
       .action = storage::PutMetaVerb{.value = storage::RemovalsRowValue(rounds_.marks()),
                                      .damages_all = true}},
      marked, Errands::Lasts::kForAny);
}

void OutdatedCopy::Continue(OpContext& context) {
  if (done() || awaited_ > 0 || setting_.errands.full() || context.now.monotonic < retry_at_)
    return;
  // The layout on the old disk may name other replicas.
  if (setting_.topology.newest().version() < rounds_.marks().completed_layout) return;
  ++awaited_;
  if (step_ == Step::kMarking) return MarkAsDamaged(context);
  setting_.errands.Ask(
      context, {.key = from_, .action = storage::ScanVerb{}, .hint_owner = spaces_.back()},
      [this](OpContext& later, storage::StoreResult page) { Discard(later, std::move(page)); },
      Errands::Lasts::kForAny);
}

void OutdatedCopy::Discard(OpContext& context, storage::StoreResult page) {
  next_ = std::move(page.next);
  for (storage::ScannedRow& row : page.rows) {
    // Nobody can read a corrupt row.
    if (!row.record || MayBeNewerThan(round_, *row.record)) continue;
    const Verdict verdict = Judge(row.key);
    has_failed_ |= verdict == Verdict::kUnknown || setting_.errands.full();
    if (verdict != Verdict::kDiscard || setting_.errands.full()) continue;
    ++awaited_;
    // The sync of the marks that end the pass covers the removal.
    setting_.errands.Ask(
        context,
        {.key = std::move(row.key),
         .durability = storage::Durability::kOs,
         .action = storage::RemoveVerb{.digest = row.digest},
         .hint_owner = spaces_.back()},
        [this](OpContext& later, const storage::StoreResult& left) {
          const bool is_gone = left.record && left.record->empty();
          if (is_gone) later.counters.Add(Count::kOutdatedRecordsDiscarded);
          Settle(later, is_gone);
        },
        Errands::Lasts::kForAny);
  }
  Settle(context, page.record.has_value());
}

void OutdatedCopy::Settle(OpContext& context, bool succeeded) {
  constexpr Duration kRetryAfter = std::chrono::milliseconds(100);
  has_failed_ |= !succeeded;
  if (--awaited_ > 0) return;
  if (std::exchange(has_failed_, false)) {
    retry_at_ = context.now.monotonic + kRetryAfter;
    return;
  }
  from_ = std::exchange(next_, {});
  if (from_.empty()) spaces_.pop_back();
  if (spaces_.empty()) step_ = Step::kDone;
  Continue(context);
}

}  // namespace eddy::node
