// What every node does for the removal of tombstones (node/tombstones/reaper.h). It says whether it
// still holds records for others, and passes a fence once all its earlier operations have ended,
// those of the features included. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>

#include "node/background.h"
#include "node/features/commands/commands.h"
#include "node/features/regions/regions.h"
#include "node/quorum/lease_keeper.h"
#include "node/services.h"

namespace eddy::node {

class TombstoneWitness {
 public:
  // Borrows all arguments.
  TombstoneWitness(const Services& services, LeaseKeeper* leases, Background* background,
                   Commands* commands, Regions* regions)
      : node_(services),
        leases_(*leases),
        background_(*background),
        commands_(*commands),
        regions_(*regions) {}

  void Receive(OpContext& context, PeerIndex from, const wire::QuietRequest& request);
  void Receive(OpContext& context, PeerIndex from, const wire::QuietReply& reply);
  void Receive(OpContext& context, PeerIndex from, const wire::FencePassed& passed);
  // Also ticks this node's own reaper.
  void Tick(OpContext& context);

 private:
  // Set if nothing is kept here for others and there is one layout. The number changes if that was
  // not so meanwhile.
  std::optional<uint64_t> QuietEpoch(const HintBook& hints) const;
  void AnswerQuiet(OpContext& context, PeerIndex to, uint64_t id);
  void PassFence(MonotonicTime now, PeerIndex asker, uint64_t id, uint64_t version);

  const Services node_;
  LeaseKeeper& leases_;
  Background& background_;
  Commands& commands_;
  Regions& regions_;
};

}  // namespace eddy::node
