// What a replica does for another member, and then replies: read a record, join one, or witness a
// lease. What others' comparisons ask is in node/anti_entropy/sync_server.h.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/operation.h"

namespace eddy::node {

// Where a record goes that somebody takes us for an owner of.
struct WrittenTo {
  uint32_t partition = 0;
  std::optional<ReplicaCount> n = {};  // of its key; nullopt: the partition is ours for any
};

class ServedRead {
 public:
  // `hint_owners`: for whom this replica may hold hints of the key.
  ServedRead(OpContext& context, uint64_t op, PeerIndex from, wire::ReadRequest&& request,
             std::vector<NodeId> hint_owners);
  bool OnStore(OpContext& context, storage::StoreResult&& result);

 private:
  PeerIndex from_;
  uint64_t their_op_;
  std::optional<Digest> have_;
  MonotonicTime deadline_;
  bool promises_ = false;
  std::string promised_;  // the record, which waits for the disk
};

class ServedDigests {
 public:
  // Requires that the keys are record keys.
  ServedDigests(OpContext& context, uint64_t op, PeerIndex from, wire::DigestRequest&& request);
  bool OnStore(OpContext& context, storage::StoreResult&& result);

 private:
  PeerIndex from_;
  uint64_t their_op_;
};

class ServedWrite {
 public:
  // `to`: none of a hint. `receipt`: from Receipts::Note, or 0. Requires that the keys of a batch
  // are distinct.
  ServedWrite(OpContext& context, uint64_t op, PeerIndex from, wire::WriteRequest&& request,
              std::optional<WrittenTo> to, uint64_t receipt);
  bool OnStore(OpContext& context, const storage::StoreResult& result);

  const std::optional<WrittenTo>& to() const { return to_; }

 private:
  PeerIndex from_;
  uint64_t their_op_;
  bool overwrites_;
  std::optional<WrittenTo> to_;
  uint64_t receipt_;
  size_t records_left_;  // that are not durable yet
};

class ServedLease {
 public:
  ServedLease(OpContext& context, uint64_t op, PeerIndex from,
              const wire::LeaseAnnouncement& announced, uint64_t round_floor);
  bool OnStore(OpContext& context, const storage::StoreResult& result);

 private:
  PeerIndex from_;
  uint64_t their_op_;
  uint64_t round_floor_;
  uint64_t end_;
};

}  // namespace eddy::node
