#include "node/upkeep/sync_exchange.h"

#include <algorithm>
#include <utility>

#include "base/ordered_bucket.h"
#include "node/upkeep/syncing.h"
#include "storage/key.h"

namespace eddy::node {

using storage::HashTree;

void SyncExchange::Begin(OpContext& context) {
  began_at_ = context.now.monotonic;
  AskTree(context, std::nullopt);
}

void SyncExchange::AskTree(OpContext& context, std::optional<uint8_t> inner) {
  inner_ = inner;
  storage::TreeVerb tree{.partition = setting_.partition, .n = setting_.n.tree(), .inner = {}};
  if (inner) tree.inner = *inner;
  context.effects.verbs.push_back(storage::StoreVerb{.id = id(), .key = {}, .action = tree});
}

Progress SyncExchange::OnStore(OpContext& context, storage::StoreResult result) {
  if (!outcome_) Stored(context, std::move(result));
  return progress();
}

void SyncExchange::Stored(OpContext& context, storage::StoreResult result) {
  if (!result.record) return End(Outcome::kFailed);
  if (step_ == Step::kSegment) {
    ours_ = std::move(result);
    return Compare(context);
  }
  if (result.hashes.empty()) return End(Outcome::kUnknownHere);
  below_.assign(result.hashes.begin() + 1, result.hashes.end());
  answer_by_ = context.now.monotonic + kAnswerMax;
  context.Send(setting_.peer, wire::TreeRequest{.op = id(),
                                                .partition = setting_.partition,
                                                .n = setting_.n.tree(),
                                                .inner = inner_,
                                                .hash = result.hashes.front()});
}

Progress SyncExchange::OnTreeReply(OpContext& context, PeerIndex from,
                                   const wire::TreeReply& reply) {
  const bool awaited = !outcome_ && from == setting_.peer && step_ == Step::kTree && answer_by_;
  if (awaited) TreeAnswered(context, reply);
  return progress();
}

void SyncExchange::TreeAnswered(OpContext& context, const wire::TreeReply& reply) {
  context.peers.Answered(setting_.peer);
  answer_by_.reset();
  if (!reply.known) return End(Outcome::kUnknownThere);
  if (!reply.same && reply.hashes.size() != below_.size()) return End(Outcome::kFailed);
  if (reply.same && !inner_) return End(Outcome::kEqual);
  for (size_t i = 0; i < reply.hashes.size() && !reply.same; ++i) {
    if (reply.hashes[i] == below_[i]) continue;
    const bool nothing_here = below_[i] == Digest();
    if (nothing_here && setting_.catches_up) continue;
    if (!inner_ && !nothing_here) {
      inner_left_.set(i);
      continue;
    }
    const size_t first = inner_ ? *inner_ * HashTree::kFan + i : i * HashTree::kFan;
    for (size_t leaf = first; leaf < first + (inner_ ? 1 : HashTree::kFan); ++leaf) {
      leaves_left_.set(leaf);
      leaves_empty_.set(leaf, nothing_here);
    }
  }
  if (!inner_ && setting_.catches_up && inner_left_.count() > kInnerAskedMax) {
    return ReadAllDifferingInner(context);
  }
  NextInner(context);
}

void SyncExchange::ReadAllDifferingInner(OpContext& context) {
  constexpr uint32_t kFan = HashTree::kFan;
  uint32_t first = 0;
  uint32_t last = kFan - 1;
  while (!inner_left_.test(first)) ++first;
  while (!inner_left_.test(last)) --last;
  step_ = Step::kSegment;
  segment_ = Segment::Of(setting_.partition, setting_.partition_bits, setting_.n, first * kFan,
                         last * kFan + kFan - 1);
  segment_open_ = true;
  poor_pages_ = 0;
  GoOn(context);
}

void SyncExchange::NextInner(OpContext& context) {
  for (size_t inner = 0; inner < inner_left_.size(); ++inner) {
    if (!inner_left_.test(inner)) continue;
    inner_left_.reset(inner);
    return AskTree(context, static_cast<uint8_t>(inner));
  }
  step_ = Step::kSegment;
  NextSegment(context);
}

void SyncExchange::NextSegment(OpContext& context) {
  uint32_t leaf = 0;
  while (leaf < HashTree::kLeaves && !leaves_left_.test(leaf)) ++leaf;
  if (leaf == HashTree::kLeaves) {
    step_ = Step::kRows;
    return GoOn(context);
  }
  const uint32_t first = leaf;
  uint32_t last = leaf;
  segment_empty_ = leaves_empty_.test(leaf);
  const uint32_t gap_max = segment_empty_ ? 0 : kGapMax;
  for (; leaf < HashTree::kLeaves && leaf - last <= gap_max + 1; ++leaf) {
    if (!leaves_left_.test(leaf)) continue;
    if (leaves_empty_.test(leaf) != segment_empty_) break;
    leaves_left_.reset(leaf);
    last = leaf;
  }
  segment_ = Segment::Of(setting_.partition, setting_.partition_bits, setting_.n, first, last);
  segment_open_ = true;
  GoOn(context);
}

void SyncExchange::GoOn(OpContext& context) {
  const size_t waiting = rows_.size() + rows_under_way_ + pages_under_way_;
  if (step_ == Step::kSegment && segment_open_ && !segment_empty_ && waiting < kRowsMax) {
    segment_open_ = false;
    return AskSegment(context);
  }
  if (step_ != Step::kRows || waiting > 0) return;
  End(row_failed_ ? Outcome::kFailed : any_row_ ? Outcome::kLevelled : Outcome::kFruitless);
}

void SyncExchange::AskSegment(OpContext& context) {
  ours_.reset();
  theirs_.reset();
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = id(),
                         .key = segment_.from,
                         .action = storage::ScanVerb{.end = segment_.end,
                                                     .rows_max = wire::kSegmentRowsMax,
                                                     .bytes_max = kPageBytes,
                                                     .digests_only = true}});
  answer_by_ = context.now.monotonic + kAnswerMax;
  context.Send(setting_.peer, segment_.Request(id()));
}

Progress SyncExchange::OnSegmentReply(OpContext& context, PeerIndex from,
                                      wire::SegmentReply reply) {
  const bool awaited = !outcome_ && from == setting_.peer && step_ == Step::kSegment && answer_by_;
  if (awaited) SegmentAnswered(context, std::move(reply));
  return progress();
}

void SyncExchange::SegmentAnswered(OpContext& context, wire::SegmentReply reply) {
  answer_by_.reset();
  if (reply.error) return End(Outcome::kFailed);
  if (!segment_.IsPage(reply, *setting_.buckets)) {
    context.counters.Add(Count::kRefusedMalformed);
    return End(Outcome::kFailed);
  }
  theirs_ = std::move(reply);
  Compare(context);
}

void SyncExchange::Add(const std::string& key, SyncRow::Need need, const Digest& theirs,
                       size_t bytes) {
  if (need == SyncRow::Need::kPull && setting_.catches_up) return;
  rows_.push_back({.key = key, .need = need, .theirs = theirs, .bytes = key.size() + bytes});
  any_row_ = true;
}

void SyncExchange::Compare(OpContext& context) {
  if (!ours_ || !theirs_) return;
  // Only up to where both pages reach.
  std::string reach = std::min(ours_->next, theirs_->next);
  if (ours_->next.empty() || theirs_->next.empty()) reach = std::max(ours_->next, theirs_->next);
  const auto within = [&](const std::string& key) { return reach.empty() || key < reach; };
  // A row of ours that rotted is as good as missing: theirs mends it.
  std::erase_if(ours_->rows, [&](const storage::ScannedRow& row) {
    if (!row.record) {
      context.Check(row.key);
      return true;
    }
    return setting_.buckets->Find(storage::DecodeKey(row.key)->bucket).replicas() != setting_.n;
  });
  const size_t rows_before = rows_.size();
  auto our = ours_->rows.begin();
  auto their = theirs_->rows.begin();
  for (;;) {
    const bool more_ours = our != ours_->rows.end() && within(our->key);
    const bool more_theirs = their != theirs_->rows.end() && within(their->key);
    if (!more_ours && !more_theirs) break;
    if (!more_theirs || (more_ours && our->key < their->key)) {
      Add(our->key, SyncRow::Need::kPush, {}, our->bytes);
      ++our;
    } else if (!more_ours || their->key < our->key) {
      Add(their->key, SyncRow::Need::kPull, their->digest, their->bytes);
      ++their;
    } else {
      if (our->digest != their->digest) {
        Add(our->key, SyncRow::Need::kBoth, their->digest, our->bytes + their->bytes);
      } else if (IsOrderedBucket(storage::BucketIn(our->key))) {
        ++equal_table_rows_;
      }
      ++our;
      ++their;
    }
  }
  ours_.reset();
  theirs_.reset();
  if (poor_pages_) poor_pages_ = rows_.size() < rows_before + kPoorPageRows ? *poor_pages_ + 1 : 0;
  ReadUpTo(context, std::move(reach));
}

void SyncExchange::ReadUpTo(OpContext& context, std::string next) {
  if (next.empty()) return NextSegment(context);
  if (poor_pages_ == kPoorPagesMax) {
    poor_pages_.reset();
    const uint32_t leaf = storage::LeafOf(storage::TokenOfKey(next), setting_.partition_bits);
    for (size_t inner = 0; inner < leaf / HashTree::kFan; ++inner) inner_left_.reset(inner);
    step_ = Step::kTree;
    return NextInner(context);
  }
  segment_.from = std::move(next);
  segment_open_ = true;
  GoOn(context);
}

bool SyncExchange::WantsPage() const {
  return !outcome_ && step_ == Step::kSegment && segment_open_ && segment_empty_ &&
         pages_under_way_ < kPagesMax && rows_.size() + rows_under_way_ < kRowsMax;
}

Segment SyncExchange::TakePage() {
  segment_open_ = false;
  ++pages_under_way_;
  return segment_;
}

void SyncExchange::OnPageRead(OpContext& context, wire::SegmentReply rest) {
  for (const wire::SegmentRow& row : rest.rows) {
    Add(row.key, SyncRow::Need::kPull, row.digest, row.bytes);
  }
  ReadUpTo(context, std::move(rest.next));
}

void SyncExchange::OnPageEnded(OpContext& context, const SyncPage& page, bool levelled) {
  --pages_under_way_;
  if (!page.arrived()) return End(Outcome::kFailed);
  any_row_ = any_row_ || page.records() > 0;
  row_failed_ = row_failed_ || !levelled;
  GoOn(context);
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
  GoOn(context);
}

Progress SyncExchange::OnPeerDown(OpContext&, PeerIndex peer) {
  if (peer == setting_.peer && !outcome_) End(Outcome::kFailed);
  return progress();
}

Progress SyncExchange::OnTick(OpContext& context) {
  if (!outcome_ && answer_by_ && context.now.monotonic >= *answer_by_) {
    context.peers.LeftUnanswered(setting_.peer);
    End(Outcome::kFailed);
  }
  return progress();
}

void SyncExchange::Ended(OpContext& context, bool) { syncing_.ExchangeEnded(context, *this); }

}  // namespace eddy::node
