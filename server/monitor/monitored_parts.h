// The parts of a process that its status and metrics describe (server/monitor/monitor.h).
#pragma once

#include "node/cluster/cluster.h"
#include "server/api/listeners.h"
#include "server/auth/authority.h"
#include "server/net/exposure.h"
#include "server/net/tls_gates.h"
#include "server/peers/peer_network.h"
#include "server/runtime/event_loop.h"
#include "server/runtime/fault_table.h"
#include "server/runtime/shutdown.h"
#include "server/shard/shard.h"
#include "storage/compactor.h"
#include "storage/engine.h"

namespace eddy::server {

struct MonitoredParts {
  const cluster::Cluster& cluster;
  Shard& shard;
  storage::Engine& engine;
  const EventLoop& loop;
  const Listeners& listeners;
  const PeerNetwork& peers;
  const TlsGates& tls;
  const Authority& authority;
  const Exposure& exposure;
  const Shutdown& shutdown;
  const FaultTable* faults;       // null without fault injection
  storage::Compactor* compactor;  // null for the engine in memory
  const LineLog* log = nullptr;
};

}  // namespace eddy::server
