// What a write leaves behind besides its records, so that others can finish it: receipts for a
// failover (node/features/leaders/receipts.h), and a note in the outbox for other regions
// (node/features/regions/outbox.h). One for each PutOp. Through it, quorum operations and hinted
// handoff reach those features without including them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "node/operation.h"
#include "node/quorum/batch_write.h"

namespace eddy::node {

class WriteNotes {
 public:
  // The write that the notes are about; lives for one call.
  struct Write {
    const Coordination& coordination;
    const BatchWrite* batch;  // null: it has one record

    size_t rows() const { return batch != nullptr ? batch->size() : 1; }
    const std::string& key(size_t row) const {
      return batch != nullptr ? batch->key(row) : coordination.key;
    }
  };

  // Of the commands whose result a batch is.
  void SetReceipts(std::string receipts) { receipts_ = std::move(receipts); }

  // Whether the write is the result of a command that its client's node may send again.
  bool HasReceipts(const Coordination& coordination) const {
    return !coordination.one_order && (coordination.origin.command || !receipts_.empty());
  }

  // Call it before the write's verbs are added to the effects.
  void NoteInOutbox(OpContext& context, Write write, bool is_hint);
  // This node has applied the write. `reply`: what its command answers.
  void CompleteReceipts(Write write, std::string_view reply);
  // Likewise. `patch` and `record` are those of a write with one record.
  void NotePatches(OpContext& context, Write write, std::string_view patch,
                   std::string_view record) const;
  // For a replica.
  void AttachTo(wire::WriteRequest* request) const {
    request->outbox = outbox_mark_;
    if (!receipts_.empty()) request->receipts = receipts_;
  }
  // This node's store has failed after the write went to the other replicas.
  void StoreFailed(OpContext& context) const;

  // --- At a replica

  // A write has arrived from its coordinator.
  static void NoteReplicated(OpContext& context, const wire::WriteRequest& request);
  // The store has ended the write that brought this receipt.
  static void SettleReceipt(OpContext& context, uint64_t receipt, bool is_stored);
  // The life of the peer whose commands were taken back, for wire::LeaseAnswer.
  static uint64_t RevokedLifeOf(const OpContext& context, PeerIndex peer);

  // --- At a node that delivers a hint

  // For the request that carries the hint. Empty: no other region waits for it.
  static wire::OutboxMark MarkForHint(const OpContext& context);
  // This node has become a replica of the key, and moves the hint into its own records.
  static void NoteAdoptedHint(OpContext& context, const std::string& key);
  static void NoteHintDelivered(OpContext& context, PeerIndex to);

 private:
  std::string receipts_;
  wire::OutboxMark outbox_mark_;
};

}  // namespace eddy::node
