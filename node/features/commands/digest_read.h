// The quorum reads that the edits of one turn wait for, as one operation and one message to each
// of r - 1 other owners. Nearly always those hold what this node holds, and that is all there is
// to know (docs/internals/decisions/key-leader.md).
//
//   Add(key)* ── Send ──▶ their digests ──▶ a glance at the store ──▶ all equal: the key is opened
//
// It repairs nobody and waits for no disk. Where a digest differs, is not told or comes late, the
// key is opened as `unread`, and a GetOp reads it. Of a key that is only checked
// (node/features/commands/edit_queue.h) it tells the others' digest, whatever this node holds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "base/inline_vector.h"
#include "node/operation.h"

namespace eddy::node {

class DigestRead {
 public:
  using Partners = InlineVector<PeerIndex, ring::kWalkMax>;
  // Any `needed` of these owners make a read quorum with this node.
  struct Choice {
    Partners able;
    size_t needed = 0;
    ring::Epoch ring_epoch = 0;
  };
  // nullopt: all is not so well that this will do.
  static std::optional<Choice> ChoiceFor(const OpContext& context, const Coordination& read);

  DigestRead(const OpContext& context, uint64_t op, uint64_t epoch, const Choice& choice);

  // Until it is sent, it takes each key for which its partners will do. Keys that are answered
  // together are written together, and their clients get one packet.
  bool Takes(uint64_t epoch, const Choice& choice) const;
  // As in OpenedKey.
  struct Purpose {
    uint64_t program = 0;
    bool is_check = false;
    uint64_t term = 0;
  };
  void Add(std::string_view key, Purpose purpose, MonotonicTime deadline);
  // Behind the writes of its turn, so that the others have those when they answer.
  void Send(const Peers& peers, Effects* effects) const;

  // True from any of these: the operation has ended.
  bool OnDigestReply(OpContext& context, PeerIndex from, wire::DigestReply&& reply);
  bool OnStore(OpContext& context, storage::StoreResult&& result);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return epoch_; }

 private:
  // Of `awaited_`; 0 for one who is not awaited.
  PlaceMask BitOf(PeerIndex peer) const;
  void Glance(Effects* effects) const;
  // All keys are opened as unread.
  bool GiveUp(OpContext& context) { return OnStore(context, {}); }

  uint64_t op_;
  uint64_t epoch_;
  ring::Epoch ring_epoch_;
  Partners partners_;
  PlaceMask awaited_;  // of them
  MonotonicTime begun_at_;
  MonotonicTime give_up_at_;
  std::string keys_;               // packed
  std::vector<Purpose> purposes_;  // by key
  std::vector<Digest> digests_;    // by key: what all have said so far; zero: not the same
};

}  // namespace eddy::node
