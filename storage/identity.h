// Who a data directory is: its cluster, its node, its actor and the counters leased to it. Read and
// advanced once at every start, durably, before anything else happens.
//
// Rows of Space::kMeta (values in the canonical encoding, sealed as records are):
//
//   format            u32: version of everything on disk, up to kFormatVersion
//   cluster           bytes: the cluster's name
//   node              two u64: NodeId
//   name              bytes: the node's name
//   actor             ActorId and the end of its lease (u64); one row, so they never part
//   clean             u64: where the history began; only between a clean stop and the next start
//   layouts           the live layouts and every member's progress (ring/layout_history.h)
//   votes             what this node has promised as an acceptor (node/cluster/acceptor.h)
//   settings          what was decided beside the layouts (node/cluster/settings_book.h)
//   layout-log        who has ordered the layouts (node/cluster/layout_log.h); may be missing
//   common-format     the newest format that may be written (node/cluster/common_format.h)
//   round-floor       u64: the greatest Paxos round of any removed key (node/quorum/actor_lease.h)
//   removals          five u64 (model/record/removal_marks.h), the third unused; may be missing
//   agreed-time       u64: milliseconds since 1970 (node/cluster/cluster_clock.h); may be missing
//   witness/<actor>   a lease that another node announced (node/quorum/actor_lease.h)
//   witness/<node>    the generation of a member's disk, or of this one
//                     (node/quorum/disk_generation.h)
//   damaged/<range>   tokens for which this replica does not answer (storage/damage.h)
//   summaries         every chunk has its summary (storage/features/chunk_summaries.h)
//   revoked/<node>: see storage/features/revoked_rows.h
//   outbox/<page>, outbox-cursors: see storage/features/outbox_rows.h
//   undo, undo-tick: see storage/features/undo/undo_state.h
//   expiries          keyspace events that are still to come
//                     (server/api/redis/events/key_watch.h); after a stop
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/status.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/record/removal_marks.h"
#include "storage/damage.h"
#include "storage/engine.h"
#include "storage/features/outbox_rows.h"
#include "storage/hints/hint_ledger.h"

namespace eddy::storage {

// The newest that is read.
inline constexpr uint32_t kFormatVersion = 21;
// That of the previous release. A directory has at least this format once a node has opened it
// (storage/migration.h). Write what the previous release cannot read only when the cluster's common
// format is kFormatVersion (node/cluster/common_format.h).
inline constexpr uint32_t kCommonFormatMin = 20;

// Counters are leased in blocks of this size: one durable write per so many dots, and as many
// numbers lost per crash.
inline constexpr uint64_t kLeaseBlock = uint64_t{1} << 20;

// Counters (begin, end] that may be minted without asking the disk again. `boot` is a random number
// of this start, which tells two twins of one directory apart.
struct Lease {
  ActorId actor;
  uint64_t begin = 0;
  uint64_t end = 0;
  uint64_t boot = 0;

  friend bool operator==(const Lease&, const Lease&) = default;
};

struct Identity {
  std::string cluster;
  NodeId node;
  Lease lease;
  lattice::History history;
  std::map<ActorId, Lease> witnessed;
  std::map<NodeId, HintUsage> hints;  // what is kept here for others, by owner
  // What the node knows of the layouts, and has promised of the next one, in its own encodings;
  // empty: nothing.
  std::string layouts;
  std::string votes;
  std::string settings = {};
  std::string layout_log = {};
  std::string common_format = {};
  uint64_t round_floor = 0;
  std::vector<TokenRange> damaged = {};
  // Partitions whose hash trees the store knows from the start: whoever restores them
  // (storage/trees/kept_trees.h) says so here.
  std::vector<uint32_t> trees = {};
  std::map<NodeId, uint64_t> revoked_lives = {};
  OutboxRows outbox = {};
  RemovalMarks removals = {};
  WallTime agreed_time = {};
};

// Whose a directory is to be.
struct Owner {
  std::string cluster;
  std::string name = {};  // of the node; empty: whatever the directory says
  NodeId node = {};       // none: whoever the directory says, or in an empty one somebody new
};

// Opens the identity of a directory, or founds it in an empty one, and takes a fresh lease; durable
// on return. It also migrates a directory of an earlier release (storage/migration.h). After an
// unclean stop the history begins with the new lease; after a clean one it goes on. kWrongCluster:
// another cluster's or node's directory, or a format newer than ours; the text says which and what
// to do, and nothing was written.
[[nodiscard]] Result<Identity> OpenIdentity(Engine* engine, const Owner& owner, Random* random);

// What a directory says of itself, for people; nothing is changed. Fails as OpenIdentity does, and
// with kInvalidArgument for a directory that nobody has founded.
struct DirectoryIdentity {
  uint32_t format = 0;
  std::string cluster;
  NodeId node;
  std::string name;
  ActorId actor;
  uint64_t lease_end = 0;
  std::optional<uint64_t> clean;  // it was stopped cleanly: where its history begins
  std::string layouts;            // encoded; empty: none
  std::string settings;           // likewise
  size_t witnessed = 0;
  std::vector<TokenRange> damaged;
};
[[nodiscard]] Result<DirectoryIdentity> PeekIdentity(Engine* engine);

// Marks a clean stop, durably: nothing acknowledged or minted is missing from the store.
[[nodiscard]] Status CloseIdentity(Engine* engine, lattice::History history);

// The format that the directory says it has; 0: nobody has founded it. Fails as OpenIdentity does.
[[nodiscard]] Result<uint32_t> FormatOf(Engine* engine);

// The rows that the running node writes through PutMetaVerb.
std::string ActorRowKey();
std::string ActorRowValue(const Lease& lease);
std::string LayoutsRowKey();
std::string LayoutsRowValue(std::string layouts);
std::string LayoutLogRowKey();
std::string LayoutLogRowValue(std::string log);
std::string CommonFormatRowKey();
std::string CommonFormatRowValue(std::string format);
std::string RoundFloorRowKey();
std::string RoundFloorRowValue(uint64_t floor);
std::string AgreedTimeRowKey();
std::string AgreedTimeRowValue(WallTime time);
std::string RemovalsRowKey();
std::string RemovalsRowValue(const RemovalMarks& marks);
std::string FormatRowKey();
std::string FormatRowValue(uint32_t format);
std::string SettingsRowKey();
std::string SettingsRowValue(std::string settings);
std::string VotesRowKey();
std::string VotesRowValue(std::string votes);
std::string WitnessRowKey(ActorId actor);
std::string WitnessRowValue(const Lease& lease);

}  // namespace eddy::storage
