// One limit for the memory of a node, and what each of its parts gets of it:
//
//   process   the program, its threads' stacks, idle connections, what nobody counts
//   changes   an eighth of that, for buckets that somebody follows (storage/features/change_log.h)
//   trees     hash trees: as many as the cluster has partitions, for each number of replicas
//   requests  of clients: server/memory/request_memory.h
//   peers     messages that other nodes have not taken yet, and writes that wait for the engine
//   records   the cache of records (storage/records/record_cache.h)
//   engine    memtables, blocks, indexes, filters: the rest, and half of what can be shared out
//
// Each part is held to its share by its owner. The shares are figures of design and not of need: a
// part that needs less leaves its share unused.
//
// Uses that are rare and large have a ceiling instead of a share, because a share would stand idle.
// Large records borrow from the two caches (server/memory/memory_governor.h). Only this folder
// divides the limit.
//
// Limits on individual queues do not limit the process: 10,000 connections may each have 1,024
// requests of up to 16 MiB. A node that is killed for using too much memory causes hints and repair
// on the other nodes, and the same clients then overload it again. Peers have their own share, so
// that a slow peer does not make the node refuse clients. A limit on resident memory would not
// work, because the allocator keeps freed memory, so the node would keep refusing requests.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/status.h"

namespace eddy::server {

struct MemoryPlan {
  size_t limit = 0;

  // Shares. Without `changes`, they add up to the limit.
  size_t process = 0;
  size_t changes = 0;
  size_t trees = 0;
  size_t requests = 0;
  size_t peers = 0;
  size_t records = 0;
  size_t engine = 0;

  // Derived from a share.
  // storage/records/record_sizes.h, in `process`
  size_t record_sizes() const { return limit / 128; }
  // server/api/redis/events/key_watch.h, in `process`
  size_t timers() const { return limit / 32; }
  size_t tree_filters() const;  // storage/trees/tree_filters.h, in `process`
  size_t script_growth() const { return requests / 8; }
  size_t peer_queues() const { return peers / 2; }
  size_t store_writes() const { return peers / 2; }    // that wait for the engine
  size_t store_reads() const { return peers / 4; }     // that wait for the event loop
  size_t engine_blocks() const { return engine / 2; }  // memtables may take the rest

  // By how much the trees for so many numbers of replicas exceed their share.
  size_t ExtraTrees(uint64_t partitions, size_t replica_counts) const;

  // Ceilings.
  size_t extra_trees() const { return (engine_blocks() + records) / 2; }  // from the caches
  size_t large_reads() const { return requests / 2; }
  // That wait for the engine: the budgets for the writes of clients and for forwarded ones.
  size_t own_writes() const { return 2 * requests; }
  size_t program_records() const { return limit / 2; }  // of one transaction or script
  size_t command_chunks() const;                        // that one command touches
  size_t score_orders() const { return limit / 4; }
  size_t cache_lists() const { return limit / 16; }  // the names of the keys of cache buckets
  size_t tracked_keys() const { return limit / 8; }  // for client-side caches
  size_t client_buffers() const;                     // server/net/client_memory.h
  size_t client_state() const;                       // open transactions and subscriptions
  size_t parcels() const;                            // batches between regions

  // Numbers of entries.
  size_t garbage_entries() const { return limit / 8192; }
  size_t key_uses() const { return limit / 512; }
};

struct MemoryNeeds {
  uint64_t limit_bytes = 0;
  uint64_t partitions = 0;
  size_t replica_counts = 1;  // how many different numbers of replicas the buckets have
};

// kInvalidArgument where the limit is too small for so many partitions; the text says how much it
// must be at least.
[[nodiscard]] Result<MemoryPlan> PlanMemory(const MemoryNeeds& needs);

// The limit where none is given: a quarter of the memory there is, in whole MiB, and no less than
// 256 of them, unless that is more than half of it. Zero bytes: the memory is not known.
uint64_t MemoryLimitFor(uint64_t machine_bytes);

}  // namespace eddy::server
