// The parts of a node that moving data needs. All of them outlive the classes in this folder.
#pragma once

#include <cstdint>

#include "node/background.h"
#include "node/features/commands/commands.h"
#include "node/features/regions/regions.h"
#include "node/operations.h"
#include "node/quorum/lease_keeper.h"
#include "node/services.h"

namespace eddy::node {

struct MoveParts {
  Services node;
  LeaseKeeper& leases;
  Background& background;
  Commands& commands;
  Regions& regions;

  // Whether a request is in flight that was placed before this Topology::epoch.
  bool AnyPlacedBefore(uint64_t epoch) const {
    return node.operations.AnyPlacedBefore(epoch) || commands.executor().AnyPlacedBefore(epoch);
  }
};

}  // namespace eddy::node
