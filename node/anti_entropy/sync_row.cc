#include "node/anti_entropy/sync_row.h"

#include "node/anti_entropy/syncing.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

void SyncRow::Begin(OpContext& context) {
  step_ = Step::kAsking;
  give_up_at_ = context.now.monotonic + kRowMax;
  if (row_.need == Need::kPush) return ReadOurs(context);
  context.Send(peer_, wire::ReadRequest{.op = id(),
                                        .key = row_.key,
                                        .have = {},
                                        .budget = kRowMax,
                                        .as_owner = true,
                                        .epoch = context.ring_epoch});
}

Progress SyncRow::OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) {
  if (from != peer_ || step_ != Step::kAsking) return Progress::kUnderWay;
  if (reply.error) return PauseOrFail(context, *reply.error);
  // It went while we asked.
  if (reply.record.empty()) return Progress::kDone;
  row_.theirs = storage::RecordDigest(reply.record);
  pulled_bytes_ = reply.record.size();
  step_ = Step::kJoining;
  context.counters.Add(Count::kSyncPulled);
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = id(),
                         .key = row_.key,
                         .durability = storage::Durability::kSync,
                         .action = storage::JoinVerb{std::move(reply.record)},
                         .background = true});
  return Progress::kUnderWay;
}

void SyncRow::ReadOurs(OpContext& context) {
  step_ = Step::kReading;
  context.effects.verbs.push_back(storage::StoreVerb{
      .id = id(), .key = row_.key, .action = storage::ReadVerb{.despite_damage = true}});
}

Progress SyncRow::OnStore(OpContext& context, storage::StoreResult result) {
  if (!result.record) return PauseOrFail(context, result.record.error());
  if (step_ == Step::kJoining) {
    if (row_.need != Need::kBoth) return Progress::kDone;
    ReadOurs(context);
    return Progress::kUnderWay;
  }
  // It went, or all that we had is what the peer has.
  if (result.record->empty()) return Progress::kDone;
  if (row_.need == Need::kBoth && storage::RecordDigest(*result.record) == row_.theirs) {
    return Progress::kDone;
  }
  step_ = Step::kSending;
  context.counters.Add(Count::kSyncPushed);
  context.Send(peer_,
               wire::WriteRequest{.op = id(),
                                  .key = row_.key,
                                  .record = *std::move(result.record),
                                  .durability = static_cast<uint8_t>(storage::Durability::kSync),
                                  .budget = kRowMax,
                                  .background = true});
  return Progress::kUnderWay;
}

Progress SyncRow::OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply) {
  if (from != peer_ || step_ != Step::kSending) return Progress::kUnderWay;
  return reply.error ? PauseOrFail(context, *reply.error) : Progress::kDone;
}

Progress SyncRow::OnPeerDown(OpContext&, PeerIndex down) {
  return AwaitsPeer() && down == peer_ ? Progress::kFailed : Progress::kUnderWay;
}

Progress SyncRow::PauseOrFail(const OpContext& context, const Error& error) {
  step_ = Step::kPausing;
  return pause_.Begin(error, context.now.monotonic) ? Progress::kUnderWay : Progress::kFailed;
}

Progress SyncRow::OnTick(OpContext& context) {
  if (pause_.TakeEnd(context.now.monotonic)) {
    if (!context.peers.Connected(peer_)) return Progress::kFailed;
    Begin(context);
  }
  if (!AwaitsPeer() || context.now.monotonic < give_up_at_) return Progress::kUnderWay;
  if (context.peers.IsTransferring(peer_, context.now.monotonic)) return Progress::kUnderWay;
  context.peers.LeftUnanswered(peer_);
  return Progress::kFailed;
}

bool SyncRow::GoesOn() const { return syncing_.IsUnderWay(exchange_); }

void SyncRow::Ended(OpContext& context, bool level) {
  context.budget.Return(row_.bytes);
  syncing_.RowEnded(context, exchange_, pulled_bytes_, level);
}

}  // namespace eddy::node
