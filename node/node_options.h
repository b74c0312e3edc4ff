// The limits and periods of a node (node/node.h). A plain value.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "model/types/chunks/chunks.h"
#include "node/background/background_budget.h"
#include "ring/layout.h"
#include "storage/verb.h"

namespace eddy::node {

// The most time between two ticks. The short one holds while something is under way, so that
// deadlines and hedges are met.
inline constexpr Duration kTickPeriod = std::chrono::milliseconds(5);
inline constexpr Duration kIdleTickPeriod = std::chrono::milliseconds(50);

struct NodeOptions {
  // Of the ring that it goes by while it knows no cluster.
  unsigned partition_bits = ring::kPartitionBitsDefault;
  Duration deadline_default = std::chrono::seconds(2);
  Duration deadline_max = std::chrono::seconds(60);
  // When a read asks one more replica: after what 19 in 20 take another one, within these.
  Duration hedge_min = std::chrono::milliseconds(5);
  Duration hedge_max = std::chrono::milliseconds(200);
  // Who usually takes more than twice as long as another one that could be asked instead, and this
  // besides, is asked after that one: far enough that noise does not move the load about, and that
  // zones which are close share it.
  Duration slack = std::chrono::milliseconds(1);
  // How long a request waits for a reachable replica before it uses a fallback node in its place.
  // That replica may be only slow, and then quorums with the fallback node need not overlap.
  Duration stand_in_after = std::chrono::milliseconds(1400);
  // How long a starting node waits for its peers to confirm its lease before it goes on without
  // them.
  Duration lease_wait = std::chrono::seconds(1);
  // How long a blocked client waits for its leader to confirm that it has left.
  Duration leave_wait = std::chrono::milliseconds(250);
  size_t operations_max = 64 * 1024;       // in flight; beyond: kBusy
  size_t recent_requests_max = 64 * 1024;  // remembered for retries
  size_t value_bytes_max = 16 * 1024 * 1024;
  types::ChunkLimits chunks;       // of collections
  uint32_t range_rows_max = 1024;  // that a replica lists of a table at once
  // Of what running scripts write beyond the size of their keys
  // (node/features/commands/programs/growth_gate.h), and as much again of their large replies
  // (node/features/commands/programs/reply_gate.h).
  size_t script_growth_bytes_max = size_t{4} << 20;
  // Of the records of all keys of one transaction or script, which are in memory together.
  size_t program_record_bytes_max = size_t{128} << 20;
  // Of the records of answered writes that still wait for a slow replica, besides the largest.
  // Beyond, that replica gets hints.
  size_t lingering_bytes_max = size_t{32} << 20;
  // Of a record with so many bytes an edit sends only what has changed
  // (storage/records/record_patch.h).
  size_t patch_bytes_min = 384;
  // A longer reply does not go into the row of a replicated log
  // (node/features/log/messages/reply_records.h).
  size_t row_reply_bytes_max = size_t{16} << 10;
  // Of the old replies and messages in that row. More go into pages
  // (node/features/log/messages/log_pages.h), and so many pages are rewritten as one.
  size_t row_kept_bytes_max = size_t{4} << 10;
  size_t log_pages_max = 256;
  // So many reads for edits in a turn go each by itself, and the others together
  // (node/features/commands/digest_read.h). Where turns have more than that, only in some of them.
  size_t lone_reads = 1;
  storage::Durability durability = storage::Durability::kSync;
  BackgroundBudget::Options background;
  // How often each pair of owners compares each partition; zero: never.
  Duration anti_entropy_period = std::chrono::seconds(60);
  // How long a deleted or expired key is seen to be dead before it is forgotten, when all members
  // can be reached (node/tombstones/reaper.h); zero: never.
  Duration reap_after = std::chrono::hours(1);
  // Of each of the census's schedules of garbage (storage/census/token_schedule.h).
  size_t garbage_entries_max = 32 * 1024;
  // Keys of caches whose last use is remembered (node/features/caches/key_uses.h).
  size_t key_uses_max = 128 * 1024;
  // Of the census's lists of the keys of caches (storage/census/live_keys.h).
  size_t cache_lists_bytes_max = size_t{16} << 20;
  // The part of a size limit that all nodes together may write between two counts of the bucket
  // (node/features/caches/write_credit.h).
  uint64_t cache_credit_percent = 5;
  // How often all that is stored is read, and so checked; zero: only after a start.
  Duration scrub_period = std::chrono::days(7);
  // How old a hash tree becomes before it is built anew; zero: any age.
  Duration tree_age_max = std::chrono::days(7);
  // Of the notes that wait for one region. Beyond, they are dropped
  // (node/features/regions/outbox.h).
  uint64_t outbox_bytes_max = uint64_t{1} << 30;
  // Of the records that are on their way to one region (node/features/regions/parcel_sender.h).
  size_t parcel_bytes_max = size_t{16} << 20;
};

}  // namespace eddy::node
