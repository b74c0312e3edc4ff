#include "node/write_notes.h"

#include "node/features/leaders/receipts.h"
#include "node/features/regions/outbox.h"

namespace eddy::node {

void WriteNotes::NoteInOutbox(OpContext& context, Write write, bool is_hint) {
  for (size_t row = 0; row < write.rows(); ++row) {
    outbox_mark_ = context.outbox.Note(context, {.key = write.key(row), .is_hint = is_hint});
  }
}

void WriteNotes::CompleteReceipts(Write write, std::string_view reply) {
  if (HasReceipts(write.coordination) && receipts_.empty()) {
    AppendReceipt(&receipts_, write.coordination.origin.command, reply);
  }
  if (write.batch != nullptr && !write.batch->IsOneMessage()) receipts_ = WithoutReplies(receipts_);
}

void WriteNotes::NotePatches(OpContext& context, Write write, std::string_view patch,
                             std::string_view record) const {
  if (!outbox_mark_) return;
  RecentPatches& patches = context.outbox.patches();
  if (write.batch == nullptr) return patches.Note(write.key(0), patch, record);
  for (size_t row = 0; row < write.rows(); ++row) {
    patches.Note(write.key(row), write.batch->patch(row), write.batch->record(row));
  }
}

void WriteNotes::StoreFailed(OpContext& context) const {
  // The other replicas have a write that this one could not send to other regions.
  if (outbox_mark_) context.outbox.BeginLife();
}

void WriteNotes::NoteReplicated(OpContext& context, const wire::WriteRequest& request) {
  if (request.outbox) context.outbox.NoteReplicated(context, request);
}

void WriteNotes::SettleReceipt(OpContext& context, uint64_t receipt, bool is_stored) {
  context.receipts.Settle(receipt, is_stored);
}

uint64_t WriteNotes::RevokedLifeOf(const OpContext& context, PeerIndex peer) {
  return context.receipts.RevokedLife(context.peers.IdOf(peer));
}

wire::OutboxMark WriteNotes::MarkForHint(const OpContext& context) {
  return context.outbox.MarkForHint();
}

void WriteNotes::NoteAdoptedHint(OpContext& context, const std::string& key) {
  context.outbox.Note(context, {.key = key});
}

void WriteNotes::NoteHintDelivered(OpContext& context, PeerIndex to) {
  context.outbox.NoteHintDelivered(to);
}

}  // namespace eddy::node
