// What every node does for the removal of tombstones (node/tombstones/reaper.h). It says whether it
// still holds records for others, and passes a fence once all its earlier operations have ended,
// those of the features included. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <vector>

#include "node/background.h"
#include "node/features/commands/commands.h"
#include "node/features/regions/regions.h"
#include "node/quorum/lease_keeper.h"
#include "node/services.h"
#include "node/tombstones/removal_rounds.h"

namespace eddy::node {

class TombstoneWitness {
 public:
  // Borrows all arguments.
  TombstoneWitness(const Services& services, LeaseKeeper* leases, RemovalRounds* rounds,
                   Background* background, Commands* commands, Regions* regions)
      : node_(services),
        leases_(*leases),
        rounds_(*rounds),
        background_(*background),
        commands_(*commands),
        regions_(*regions) {}

  // `from` may be kSelf.
  void Receive(OpContext& context, PeerIndex from, const wire::QuietRequest& request);
  void Receive(OpContext& context, PeerIndex from, const wire::QuietReply& reply);
  void Receive(OpContext& context, PeerIndex from, const wire::FencePassed& passed);
  // Also ticks this node's own reaper.
  void Tick(OpContext& context);

 private:
  // Whether this is a member, and there is one layout.
  bool IsSettled() const { return node_.view.member && node_.topology.settled(); }
  // Not 0 if nothing of the partition is kept here for others. The number changes if that was not
  // so meanwhile.
  uint64_t QuietEpoch(const HintBook& hints, uint32_t partition) const;
  void AnswerQuiet(OpContext& context, PeerIndex to, const wire::QuietRequest& request);
  // The operations that may carry records, and whether one of them has not ended.
  std::vector<uint64_t> UnderWay() const;
  bool Lives(uint64_t op) const;

  const Services node_;
  LeaseKeeper& leases_;
  RemovalRounds& rounds_;
  Background& background_;
  Commands& commands_;
  Regions& regions_;
};

}  // namespace eddy::node
