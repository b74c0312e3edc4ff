#include "node/quorum/served_op.h"

#include <utility>

#include "node/anti_entropy/segment.h"
#include "node/write_notes.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

ServedRead::ServedRead(OpContext& context, uint64_t op, PeerIndex from, wire::ReadRequest&& request,
                       std::vector<NodeId> hint_owners)
    : from_(from),
      their_op_(request.op),
      have_(request.have),
      deadline_(context.now.monotonic + request.budget) {
  context.counters.Add(Count::kReplicaReads);
  if (request.promise) {
    context.effects.verbs.push_back(
        storage::StoreVerb{.id = op,
                           .key = std::move(request.key),
                           .action = storage::PromiseVerb{.round = *request.promise}});
    promises_ = true;
    return;
  }
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = op,
                         .key = std::move(request.key),
                         .action = storage::ReadVerb{.hint_owners = std::move(hint_owners),
                                                     .despite_damage = request.as_owner,
                                                     .have = have_}});
}

bool ServedRead::OnStore(OpContext& context, storage::StoreResult&& result) {
  if (promises_ && result.record) {
    // A promise that could be forgotten is none.
    if (result.stage == storage::Stage::kApplied) {
      promised_ = *std::move(result.record);
      return false;
    }
    result.record = std::move(promised_);
  }
  if (context.IsPast(deadline_)) {
    context.counters.Add(Count::kDroppedTooLate);
    return true;
  }
  wire::ReadReply reply{.op = their_op_};
  if (!result.record) {
    reply.error = result.record.error();
  } else if (have_ && (!result.hashes.empty() || storage::RecordDigest(*result.record) == *have_)) {
    context.counters.Add(Count::kReplicaReadsSame);
    reply.same = true;
  } else {
    reply.record = std::move(*result.record);
  }
  context.Send(from_, std::move(reply));
  return true;
}

ServedDigests::ServedDigests(OpContext& context, uint64_t op, PeerIndex from,
                             wire::DigestRequest&& request)
    : from_(from), their_op_(request.op) {
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = op, .action = storage::GlanceVerb{.keys = std::move(request.keys)}});
}

bool ServedDigests::OnStore(OpContext& context, storage::StoreResult&& result) {
  context.counters.Add(Count::kReplicaReads, result.hashes.size());
  context.Send(from_, wire::DigestReply{.op = their_op_, .digests = std::move(result.hashes)});
  return true;
}

ServedWrite::ServedWrite(OpContext& context, uint64_t op, PeerIndex from,
                         wire::WriteRequest&& request, std::optional<WrittenTo> to,
                         uint64_t receipt)
    : from_(from),
      their_op_(request.op),
      overwrites_(request.overwrites),
      to_(to),
      receipt_(receipt),
      records_left_(1 + request.more.size()) {
  context.counters.Add(Count::kReplicaWrites, records_left_);
  WriteNotes::NoteReplicated(context, request);
  const auto join = [&](std::string&& key, std::string&& record) {
    storage::StoreVerb& verb = context.effects.verbs.emplace_back(
        storage::StoreVerb{.id = op,
                           .key = std::move(key),
                           .durability = static_cast<storage::Durability>(request.durability),
                           .action = storage::JoinVerb{std::move(record), request.overwrites},
                           .background = request.background,
                           .uses_reserve = request.uses_reserve,
                           .is_replica_write = true});
    if (request.hint_for.IsNone()) return;
    context.counters.Add(Count::kHintsKept);
    context.hints.Note(request.hint_for, storage::TokenRangeOf(storage::TokenOfKey(verb.key)));
    verb.hint_owner = request.hint_for;
  };
  join(std::move(request.key), std::move(request.record));
  for (wire::KeyedRecord& each : request.more) {
    context.effects.verbs.back().continues_batch = true;
    join(std::move(each.key), std::move(each.record));
  }
}

bool ServedWrite::OnStore(OpContext& context, const storage::StoreResult& result) {
  if (result.record && --records_left_ > 0) return false;
  WriteNotes::SettleReceipt(context, receipt_, result.record.has_value());
  if (their_op_ == 0) return true;  // a repair that nobody waits for
  wire::WriteReply reply{.op = their_op_, .overwrites = overwrites_};
  if (result.record) {
    reply.held = *result.record;
  } else {
    reply.error = result.record.error();
  }
  context.Send(from_, std::move(reply));
  return true;
}

ServedLease::ServedLease(OpContext& context, uint64_t op, PeerIndex from,
                         const wire::LeaseAnnouncement& announced, uint64_t round_floor)
    : from_(from), their_op_(announced.op), round_floor_(round_floor), end_(announced.end) {
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = op,
                         .key = storage::WitnessRowKey(announced.actor),
                         .action = storage::PutMetaVerb{storage::WitnessRowValue(
                             {announced.actor, announced.begin, announced.end, announced.boot})}});
}

bool ServedLease::OnStore(OpContext& context, const storage::StoreResult& result) {
  // A witness that cannot remember does not answer, and is asked again.
  if (!result.record) return true;
  context.counters.Add(Count::kLeasesGranted);
  context.Send(from_, wire::LeaseAnswer{.op = their_op_,
                                        .granted = true,
                                        .revoked_life = WriteNotes::RevokedLifeOf(context, from_),
                                        .round_floor = round_floor_,
                                        .witnessed_end = end_});
  return true;
}

}  // namespace eddy::node
