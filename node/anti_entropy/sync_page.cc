#include "node/anti_entropy/sync_page.h"

#include <algorithm>

#include "node/anti_entropy/syncing.h"
#include "node/leader_hooks.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

template <class Row>
size_t BytesOfPage(const std::vector<Row>& rows) {
  size_t bytes = 0;
  for (const Row& row : rows) bytes += row.key.size() + row.bytes;
  return bytes;
}

}  // namespace

void SyncPage::Begin(OpContext& context) {
  step_ = Step::kAsking;
  answer_by_ = context.now.monotonic + kAnswerMax;
  wire::SegmentRequest request = segment_.Request(id());
  request.records = mode_ != Mode::kDigests;
  request.epoch = context.ring_epoch;
  context.Send(peer_, std::move(request));
}

Progress SyncPage::OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  if (from != peer_ || step_ != Step::kAsking) return Progress::kUnderWay;
  if (reply.error) return PauseOrFail(context, *reply.error);
  if (!segment_.IsPage(reply, syncing_.buckets())) {
    context.counters.Add(Count::kRefusedMalformed);
    return Progress::kFailed;
  }
  theirs_ = std::move(reply);
  if (mode_ == Mode::kCopy) return Compare(context, {});
  // Not before the reply, because a replica with few rows would read far ahead for each page.
  step_ = Step::kScanning;
  context.effects.verbs.push_back(storage::StoreVerb{
      .id = id(),
      .key = segment_.from,
      .action = storage::ScanVerb{.end = theirs_.next.empty() ? segment_.end : theirs_.next,
                                  .rows_max = kScanRows,
                                  .bytes_max = kScanBytes,
                                  .digests_only = true,
                                  .spans = segment_.spans}});
  return Progress::kUnderWay;
}

Progress SyncPage::Compare(OpContext& context, storage::StoreResult ours) {
  if (!syncing_.IsUnderWay(exchange_)) return Progress::kFailed;
  if (!ours.record) return PauseOrFail(context, ours.record.error());
  step_ = Step::kJoining;
  std::vector<wire::SegmentRow> theirs = std::move(theirs_.rows);
  read_bytes_ = std::max(BytesOfPage(ours.rows), BytesOfPage(theirs));
  Findings findings;
  findings.is_peer_damaged = theirs_.is_damaged;
  findings.next = ours.next.empty() ? theirs_.next : ours.next;
  while (!ours.next.empty() && !theirs.empty() && theirs.back().key >= ours.next) theirs.pop_back();
  size_t missing = theirs.size();
  auto their = theirs.begin();
  for (storage::ScannedRow& our : ours.rows) {
    // A corrupt row counts as missing, so that the peer's repairs it.
    if (!our.record) context.Check(our.key);
    if (!our.record ||
        syncing_.buckets().Find(storage::BucketIn(our.key)).replicas() != segment_.n) {
      continue;
    }
    for (; their != theirs.end() && their->key < our.key; ++their)
      TakeMissing(context, &*their, &findings);
    const size_t bytes = our.key.size() + our.bytes;
    if (their == theirs.end() || their->key != our.key) {
      findings.differences.push_back({std::move(our.key), SyncRow::Need::kPush, {}, bytes});
      continue;
    }
    if (their->digest == our.digest) {
      ++findings.equal_rows;
      findings.equal_bytes += bytes;
    } else {
      findings.differences.push_back(
          {std::move(our.key), SyncRow::Need::kBoth, their->digest, bytes + their->bytes});
    }
    --missing;
    ++their;
  }
  for (; their != theirs.end(); ++their) TakeMissing(context, &*their, &findings);
  findings.is_mostly_missing = 2 * missing > theirs.size();
  context.counters.Add(Count::kSyncPulled, records_);
  context.counters.Add(Count::kSyncEqualBytes, findings.equal_bytes);
  left_ = records_;
  syncing_.PageRead(context, exchange_, std::move(findings));
  return left_ == 0 ? Progress::kDone : Progress::kUnderWay;
}

void SyncPage::TakeMissing(OpContext& context, wire::SegmentRow* row, Findings* findings) {
  if (row->record.empty()) {
    const size_t bytes = row->key.size() + row->bytes;
    read_bytes_ -= bytes;  // the SyncRow pays for it
    findings->differences.push_back(
        {std::move(row->key), SyncRow::Need::kPull, row->digest, bytes});
    return;
  }
  ++records_;
  bytes_ += row->key.size() + row->record.size();
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = id(),
                         .key = std::move(row->key),
                         .durability = storage::Durability::kSync,
                         .action = storage::JoinVerb{std::move(row->record)},
                         .background = true});
}

Progress SyncPage::OnStore(OpContext& context, storage::StoreResult result) {
  if (step_ == Step::kScanning) return Compare(context, std::move(result));
  failed_ = failed_ || !result.record;
  has_met_full_disk_ |= !result.record && leaders::IsFull(context, kSelf);
  if (--left_ > 0) return Progress::kUnderWay;
  return failed_ ? Progress::kFailed : Progress::kDone;
}

Progress SyncPage::OnPeerDown(OpContext&, PeerIndex down) {
  return step_ == Step::kAsking && down == peer_ ? Progress::kFailed : Progress::kUnderWay;
}

Progress SyncPage::PauseOrFail(const OpContext& context, const Error& error) {
  step_ = Step::kPausing;
  return pause_.Begin(error, context.now.monotonic) ? Progress::kUnderWay : Progress::kFailed;
}

Progress SyncPage::OnTick(OpContext& context) {
  if (pause_.TakeEnd(context.now.monotonic)) {
    if (!context.peers.Connected(peer_)) return Progress::kFailed;
    Begin(context);
  }
  if (step_ != Step::kAsking || context.now.monotonic < answer_by_) return Progress::kUnderWay;
  context.peers.LeftUnanswered(peer_);
  return Progress::kFailed;
}

bool SyncPage::GoesOn() const { return is_compared() || syncing_.IsUnderWay(exchange_); }

void SyncPage::Ended(OpContext& context, bool level) {
  context.budget.Return(BytesOf(mode_), 0);
  context.budget.Charge(read_bytes_);
  syncing_.PageEnded(context, *this, level);
}

}  // namespace eddy::node
