// Keeps this node's lease of dots valid among the members
// (docs/internals/decisions/counter-leases.md): it takes new blocks, has them confirmed before the
// node serves, and witnesses the leases of the others. Part of the node, on its thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "node/quorum/disk_generation.h"
#include "node/quorum/quorum_services.h"
#include "storage/identity.h"

namespace eddy::node {

class LeaseKeeper {
 public:
  static constexpr size_t kWitnessedMax = 4096;

  LeaseKeeper(const QuorumServices& services, NodeId self,
              std::map<ActorId, storage::Lease> witnessed);

  // Whether the node may serve: the members have granted its lease, or were waited for long enough.
  bool confirmed() const { return confirmed_; }
  // False while the disk may lack votes that the node has given, and the store does not know that.
  bool MayVote() const {
    return (confirmed_ || !generation_.NeedsCheck()) && !generation_.is_unmarked();
  }
  void NoteVote() { generation_.NoteVote(); }
  size_t witnessed() const { return witnessed_.size(); }

  void Receive(OpContext& context, PeerIndex from, const wire::LeaseAnnouncement& announced);
  void Receive(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer);
  // The row of a new block is durable, or could not be written.
  void Stored(OpContext& context, const storage::Lease& block, bool is_durable);
  // Another node writes under our actor's name.
  void LoseActor(OpContext& context);
  void PeerUp(OpContext& context, PeerIndex member);
  void FollowMembers(OpContext& context);
  // See ActorLease::round_floor.
  void RaiseRoundFloor(OpContext& context, uint64_t round);
  void Tick(OpContext& context);

 private:
  // What a member has said of our lease.
  struct Witness {
    bool granted = false;
    MonotonicTime announced_at;
  };

  static constexpr Duration kAnnounceEvery = std::chrono::milliseconds(250);

  void Announce(OpContext& context, PeerIndex to);
  void Renew(OpContext& context);
  void Confirm(OpContext& context);
  // There are other regions, and none of their members has granted the lease.
  bool LacksFarWitness() const;

  const QuorumServices node_;
  DiskGeneration generation_;
  std::map<PeerIndex, Witness> witnesses_;
  uint64_t announcement_;  // names the lease announced last; an answer to another one says nothing
  std::optional<MonotonicTime> started_at_;  // as a member
  bool confirmed_ = false;
  bool has_new_actor_ = false;                   // since this start
  std::map<ActorId, storage::Lease> witnessed_;  // the others' leases
};

}  // namespace eddy::node
