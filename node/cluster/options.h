// How a process finds its cluster, and what it asks of it; see node/cluster/membership.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "gossip/swim.h"
#include "node/cluster/settings.h"
#include "ring/partition.h"
#include "storage/identity.h"

namespace eddy::cluster {

struct DiskUse {
  uint64_t data_bytes = 0;
  uint64_t free_bytes = 0;  // 0: not known
};

struct Options {
  std::string cluster;  // its name
  // Of those that begin a cluster together, this is the one to found it; and the others' names, in
  // the order in which all know them.
  bool founder = true;
  std::vector<std::string> seeds;
  // This node is one of them.
  bool is_seed = true;
  // How long a founder without others listens whether somebody knows a cluster.
  Duration found_after{};
  // The member in whose place this node asks to come; empty: none.
  std::string replaces;
  // Whether those who ask are let in without an order; and whether this node wants to be.
  bool auto_join = true;
  // Whether a node that starts or joins during an upgrade holds it.
  bool hold_upgrade = false;
  // Lower only to simulate the previous release.
  uint32_t newest_format = storage::kFormatVersion;
  // Of the cluster that it belongs to, or of one that is founded here.
  unsigned partition_bits = ring::kPartitionBitsDefault;
  uint32_t replicas = 3;  // that layouts are balanced for
  // The first settings of a cluster that is founded here; empty: it has none.
  std::vector<SettingsChange> first_settings;
  gossip::SwimOptions swim;
};

}  // namespace eddy::cluster
