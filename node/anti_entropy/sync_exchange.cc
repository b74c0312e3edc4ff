#include "node/anti_entropy/sync_exchange.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "node/anti_entropy/syncing.h"
#include "storage/records/key.h"

namespace eddy::node {

void SyncExchange::Begin(OpContext& context) {
  began_at_ = context.now.monotonic;
  ContinueComparing(context);
}

void SyncExchange::ContinueComparing(OpContext& context) {
  if (const auto node = trees_.Next()) {
    const storage::TreeVerb tree{setting_.partition, setting_.n.tree(), node->inner, node->leaf};
    context.effects.verbs.push_back(storage::StoreVerb{.id = id(), .key = {}, .action = tree});
    return;
  }
  if (has_read_all_) return EndIfComplete(context);
  // Waiting in every partition would delay the repair of a node that has missed many writes.
  const bool rechecks =
      (setting_.was_unequal || trees_.has_used_subtrees()) && !setting_.catches_up;
  if (rechecks && trees_.rechecks() < kRechecksMax && trees_.BeginRecheck()) {
    recheck_at_ = context.now.monotonic + kRecheckAfter * (1 << (trees_.rechecks() - 1));
    return;
  }
  ranges_ = trees_.Ranges(FineGapMax());
  BeginNarrowing(context);
}

void SyncExchange::BeginNarrowing(OpContext& context) {
  if (has_given_up_narrowing_ ||
      std::ranges::all_of(ranges_, &TreeComparison::Range::is_empty_here)) {
    return BeginReading(context);
  }
  narrowing_.emplace();
  ContinueNarrowing(context);
}

void SyncExchange::ContinueNarrowing(OpContext& context) {
  if (const auto part = narrowing_->Next()) {
    const storage::TreeVerb tree{setting_.partition, setting_.n.tree(), {}, {}, *part};
    context.effects.verbs.push_back(storage::StoreVerb{.id = id(), .key = {}, .action = tree});
    return;
  }
  ranges_ = narrowing_->Apply(ranges_);
  poor_pages_.reset();
  BeginReading(context);
}

void SyncExchange::GiveUpNarrowing(OpContext& context) {
  context.counters.Add(Count::kSyncsUnnarrowed);
  has_given_up_narrowing_ = true;
  BeginReading(context);
}

void SyncExchange::BeginReading(OpContext& context) {
  narrowing_.reset();
  ranges_begun_ = 0;
  NextRange();
  EndIfComplete(context);
}

Progress SyncExchange::OnStore(OpContext& context, storage::StoreResult result) {
  if (outcome_) return progress();
  if (!result.record || result.hashes.empty()) {
    End(result.record ? Outcome::kUnknownHere : Outcome::kFailed);
    return progress();
  }
  below_.assign(result.hashes.begin() + 1, result.hashes.end());
  if (narrowing_ && below_.empty()) {
    GiveUpNarrowing(context);
    return progress();
  }
  subtrees_ = ByteReader(result.reply).U32();
  answer_by_ = context.now.monotonic + kAnswerMax;
  const TreeComparison::TreeNode node = narrowing_ ? TreeComparison::TreeNode() : *trees_.Next();
  ++questions_;
  context.Send(setting_.peer, wire::TreeRequest{.op = id(),
                                                .partition = setting_.partition,
                                                .n = setting_.n.tree(),
                                                .inner = node.inner,
                                                .hash = result.hashes.front(),
                                                .leaf = node.leaf,
                                                .question = questions_,
                                                .filter_part = narrowing_ ? *narrowing_->Next() : 0,
                                                .may_wait = setting_.may_wait && questions_ == 1,
                                                .epoch = context.ring_epoch});
  return progress();
}

Progress SyncExchange::OnTreeReply(OpContext& context, PeerIndex from,
                                   const wire::TreeReply& reply) {
  // A repeated reply about an equal node would hide the differences below this one.
  const bool is_awaited = answer_by_ && (reply.question == 0 || reply.question == questions_);
  if (!outcome_ && from == setting_.peer && is_awaited) TreeAnswered(context, reply);
  return progress();
}

void SyncExchange::TreeAnswered(OpContext& context, const wire::TreeReply& reply) {
  context.peers.Answered(setting_.peer);
  answer_by_.reset();
  if (!reply.known) return End(Outcome::kUnknownThere);
  is_peer_damaged_ |= reply.is_damaged;
  if (narrowing_) {
    if (reply.hashes.size() != below_.size()) return GiveUpNarrowing(context);
    narrowing_->Compare(below_, reply.hashes);
    return ContinueNarrowing(context);
  }
  if (!reply.same && reply.hashes.size() != below_.size()) return End(Outcome::kFailed);
  const bool is_root = trees_.Next()->is_root();
  if (reply.same && is_root) {
    had_equal_roots_ = is_verified_ = true;
    return End(Outcome::kEqual);
  }
  // A new replica copies whole pages, whereas this node would read and send each record by itself.
  peer_is_filling_ |= reply.is_filling && !setting_.is_far;
  if (peer_is_filling_ && !setting_.is_needed) return End(Outcome::kUnknownThere);
  trees_.Compare(below_, reply.same ? below_ : reply.hashes, subtrees_ & reply.subtrees);
  if (is_root && setting_.catches_up && trees_.pending() > kInnerAskedMax) {
    ranges_ = {{.tokens = trees_.PendingTokens()}};
    poor_pages_ = 0;
    return BeginNarrowing(context);
  }
  ContinueComparing(context);
}

uint64_t SyncExchange::FineGapMax() const {
  constexpr uint64_t kLeavesOfSlot = 16 * 1024;
  // Reading so many equal bytes costs about as much as another round trip.
  const uint64_t gap_bytes = setting_.is_far ? 512 * 1024 : 16 * 1024;
  if (!setting_.partition_bytes) return 0;
  return std::min(kLeavesOfSlot, gap_bytes * kLeavesOfSlot / (*setting_.partition_bytes + 1));
}

void SyncExchange::NextRange() {
  has_read_all_ = ranges_begun_ == ranges_.size();
  if (has_read_all_) return;
  const TreeComparison::Range& range = ranges_[ranges_begun_++];
  segment_ = Segment::Of(setting_.partition, setting_.partition_bits, setting_.n, range.tokens);
  segment_.spans = range.spans;
  segment_open_ = true;
}

// Usually the next exchange verifies a repair, with one question. But an overloaded replica misses
// new writes all the time, so every exchange finds something else to repair.
bool SyncExchange::ShouldRecheckRepairs() const {
  // These need only the records, and a failed question would void their transfer.
  if (setting_.is_needed || setting_.is_far) return false;
  return setting_.keeps_differing && any_row_ && !has_rechecked_repairs_ &&
         trees_.has_lasting_difference();
}

void SyncExchange::EndIfComplete(OpContext& context) {
  if (outcome_ || !has_read_all_ || rows_.size() + rows_under_way_ + pages_under_way_ > 0) return;
  if (row_failed_) return End(Outcome::kFailed);
  if (ShouldRecheckRepairs()) {
    has_rechecked_repairs_ = true;
    trees_.BeginRecheckOfRepaired();
    return ContinueComparing(context);
  }
  is_verified_ = !trees_.has_lasting_difference() && !peer_is_filling_ && !setting_.catches_up &&
                 !has_skipped_push_;
  End(any_row_ ? Outcome::kLevelled : is_verified_ ? Outcome::kEqual : Outcome::kFruitless);
  if (!is_verified_) return;
  const auto took = std::chrono::ceil<std::chrono::milliseconds>(context.now.monotonic - began_at_);
  // With an inner node, so that version 0.4 cannot take the notice for an equal root.
  context.Send(setting_.peer,
               wire::TreeRequest{.op = id(),
                                 .partition = setting_.partition,
                                 .n = setting_.n.tree(),
                                 .inner = 0,
                                 .verified_ms_ago = static_cast<uint64_t>(took.count())});
}

bool SyncExchange::WantsPage() const {
  return !outcome_ && segment_open_ && pages_under_way_ < kPagesMax &&
         rows_.size() + rows_under_way_ < kRowsMax;
}

SyncPage::Mode SyncExchange::page_mode() const {
  if (ranges_[ranges_begun_ - 1].is_empty_here) return SyncPage::Mode::kCopy;
  return wants_records_ ? SyncPage::Mode::kRecords : SyncPage::Mode::kDigests;
}

Segment SyncExchange::TakePage() {
  segment_open_ = false;
  ++pages_under_way_;
  return segment_;
}

void SyncExchange::OnPageRead(OpContext& context, SyncPage::Findings findings) {
  is_peer_damaged_ |= findings.is_peer_damaged;
  equal_rows_ += findings.equal_rows;
  equal_bytes_ += findings.equal_bytes;
  const size_t rows_before = rows_.size();
  for (SyncRow::Difference& row : findings.differences) {
    if (row.need == SyncRow::Need::kPull && setting_.catches_up) continue;
    any_row_ = true;
    if (setting_.only_pulls && row.need != SyncRow::Need::kPull) {
      has_skipped_push_ = true;
      if (std::exchange(row.need, SyncRow::Need::kPull) == SyncRow::Need::kPush) continue;
    }
    if (row.need != SyncRow::Need::kPush || !peer_is_filling_) rows_.push_back(std::move(row));
  }
  // A short range says too little about the next one.
  const bool is_long = !findings.next.empty() || segment_.spans.size() == wire::kSegmentSpansMax;
  wants_records_ =
      findings.is_mostly_missing && !setting_.catches_up && (wants_records_ || is_long);
  if (findings.next.empty()) return NextRange();
  if (poor_pages_) poor_pages_ = rows_.size() < rows_before + kPoorPageRows ? *poor_pages_ + 1 : 0;
  if (poor_pages_ == kPoorPagesMax) {
    poor_pages_.reset();
    trees_.SkipBefore(storage::TokenOfKey(findings.next));
    return ContinueComparing(context);
  }
  segment_.from = std::move(findings.next);
  segment_open_ = true;
}

void SyncExchange::OnPageEnded(OpContext& context, const SyncPage& page, bool levelled) {
  --pages_under_way_;
  has_met_full_disk_ |= page.has_met_full_disk();
  if (!page.is_compared() || has_met_full_disk_) return End(Outcome::kFailed);
  any_row_ = any_row_ || page.records() > 0;
  row_failed_ = row_failed_ || !levelled;
  EndIfComplete(context);
}

SyncRow::Difference SyncExchange::TakeRow() {
  SyncRow::Difference row = std::move(rows_.front());
  rows_.pop_front();
  ++rows_under_way_;
  return row;
}

void SyncExchange::OnRowEnded(OpContext& context, bool levelled) {
  --rows_under_way_;
  if (!levelled) row_failed_ = true;
  EndIfComplete(context);
}

Progress SyncExchange::OnPeerDown(OpContext&, PeerIndex peer) {
  if (peer == setting_.peer && !outcome_) End(Outcome::kFailed);
  return progress();
}

Progress SyncExchange::OnTick(OpContext& context) {
  if (!outcome_ && recheck_at_ && context.now.monotonic >= *recheck_at_) {
    recheck_at_.reset();
    ContinueComparing(context);
  }
  if (!outcome_ && answer_by_ && context.now.monotonic >= *answer_by_) {
    context.peers.LeftUnanswered(setting_.peer);
    End(Outcome::kFailed);
  }
  return progress();
}

bool SyncExchange::GoesOn() const { return syncing_.IsUnderWay(id()); }

void SyncExchange::Ended(OpContext& context, bool) { syncing_.ExchangeEnded(context, *this); }

}  // namespace eddy::node
