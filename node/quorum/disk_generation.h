// Detects that this node runs on an old copy of its data directory, which lacks votes that it has
// given (docs/internals/decisions/counter-leases.md). The generation is a stored number that rises
// while the node votes. It is announced only once it is durable, so after a crash no member knows a
// greater one than the disk has.
//
// The members witness it as they do a lease, whose actor is the node's id, and which reaches from
// the generation at the start to the current one. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "node/quorum/quorum_services.h"
#include "storage/identity.h"

namespace eddy::node {

class DiskGeneration {
 public:
  // The node's own generation is stored among the `witnessed` leases.
  DiskGeneration(const QuorumServices& services, NodeId self,
                 const std::map<ActorId, storage::Lease>& witnessed);

  // Whether the directory was used before this start, so that it may be outdated.
  bool NeedsCheck() const { return has_restarted_; }
  bool Awaits(PeerIndex member) const;
  // The disk is outdated, and its records are not durably marked as damaged yet.
  bool is_unmarked() const { return known_elsewhere_ > held_.begin; }
  bool Owns(const storage::Lease& row) const { return row.actor == held_.actor; }
  bool Owns(const wire::LeaseAnswer& answer) const { return answer.op == AnnouncementOp(); }

  // Two steps follow, because the first may reach the disk before the vote does.
  void NoteVote() { steps_due_ = 2; }
  void Announce(OpContext& context, PeerIndex to);
  // True: the answer reveals that the disk is outdated.
  [[nodiscard]] bool Receive(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer);
  void Stored(OpContext& context, const storage::Lease& row, bool is_durable);
  void Tick(OpContext& context);

 private:
  struct Witness {
    std::optional<uint64_t> granted;
    MonotonicTime announce_at;
  };

  // One for the whole run, because even a late refusal counts.
  uint64_t AnnouncementOp() const { return ~held_.boot; }
  Duration Interval() const;
  // Stores the next generation.
  void Step(OpContext& context);

  const QuorumServices node_;
  const bool has_restarted_;
  storage::Lease held_;           // durable
  uint64_t known_elsewhere_ = 0;  // the greatest generation of another run that a member has named
  std::map<PeerIndex, Witness> witnesses_;
  int steps_due_ = 0;
  MonotonicTime step_at_;
  bool is_writing_ = false;
};

}  // namespace eddy::node
