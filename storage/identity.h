// Who a data directory is: its cluster, its node, its actor and the counters leased to it. Read and
// advanced once at every start, durably, before anything else happens.
//
// Rows of Space::kMeta (values in the canonical encoding, sealed as records are):
//
//   format            u32: version of everything on disk, up to kFormatVersion
//   rows-format       u32: see FormatOfRows
//   cluster           bytes: the cluster's name
//   node              two u64: NodeId
//   name              bytes: the node's name
//   actor             ActorId and the end of its lease (u64); one row, so they never part
//   clean             u64: where the history began; only between a clean stop and the next start
//   layouts           the live layouts and every member's progress (ring/layout_history.h)
//   votes             what this node has promised as an acceptor (node/cluster/acceptor.h)
//   settings          what was decided beside the layouts (node/cluster/settings_book.h)
//   layout-log        who has ordered the layouts (node/cluster/layout_log.h); may be missing
//   upgraded          written by version 0.2, and ignored
//   common-format     the newest format that may be written (node/cluster/common_format.h)
//   round-floor       u64: the greatest Paxos round of any removed key (node/quorum/actor_lease.h)
//   removals          five u64 (model/record/removal_marks.h), the third unused; may be missing
//   agreed-time       u64: milliseconds since 1970 (node/cluster/cluster_clock.h); may be missing
//   witness/<actor>   a lease that another node announced (node/quorum/actor_lease.h)
//   witness/<node>    the generation of a member's disk, or of this one
//                     (node/quorum/disk_generation.h)
//   damaged/<range>   tokens for which this replica does not answer (storage/damage.h)
//   summaries         every chunk has its summary (storage/features/chunk_summaries.h)
//   journal/<page>, revoked/<node>, single/<bucket>: see storage/features/resend_rows.h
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
#include "storage/features/resend_rows.h"
#include "storage/hints/hint_ledger.h"

namespace eddy::storage {

// The newest that is read.
inline constexpr uint32_t kFormatVersion = 21;
// The common format with which a member begins.
inline constexpr uint32_t kCommonFormatMin = 19;
inline constexpr uint32_t kFormatFounded = 1;
// With the row `settings`; and where that is of a later format than the first.
inline constexpr uint32_t kFormatOfSettings = 2;
inline constexpr uint32_t kFormatOfLaterSettings = 6;
// Older versions would take a record with the empty key for corruption.
inline constexpr uint32_t kFormatOfEmptyKey = 9;
// With records of chunks.
inline constexpr uint32_t kFormatOfChunks = 5;
// Older versions would not show these entries.
inline constexpr uint32_t kFormatOfStreamChunks = 8;
// With tombstones that say when they were written (storage/records/record_codec.h).
inline constexpr uint32_t kFormatOfDeathTimes = 9;
// Nor these pending entries, and they would let summaries of chunks become outdated.
inline constexpr uint32_t kFormatOfPendingChunks = 9;
inline constexpr uint32_t kFormatOfSummaries = 9;
// With the rows of storage/features/resend_rows.h, or outcomes of commands
// (storage/features/voted/outcomes.h).
inline constexpr uint32_t kFormatOfResends = 10;
// With a layout that has regions, or the rows of storage/features/outbox_rows.h.
inline constexpr uint32_t kFormatOfRegions = 11;
// With a string that has notes (model/types/string_notes.h).
inline constexpr uint32_t kFormatOfNotes = 12;
// With an item or an index entry (base/ordered_bucket.h).
inline constexpr uint32_t kFormatOfTables = 13;
// The row of a replicated log (storage/features/log/log_row.h), whose changes older versions would
// lose.
inline constexpr uint32_t kFormatOfLogs = 14;
// With a row that is stored as a patch (storage/records/record_patch.h).
inline constexpr uint32_t kFormatOfPatches = 15;
// Older versions let clients write to a key that is being restored (wire/restore_request.h).
inline constexpr uint32_t kFormatOfRestoreLeases = 16;
// With a setting that places the tables that name no bucket (base/ordered_bucket.h).
inline constexpr uint32_t kFormatOfTablePlacement = 16;
// A change of n can be cancelled (cluster::Settings::kReplicasFromName).
inline constexpr uint32_t kFormatOfCancelledReplicas = 16;
// Leader notices carry reports, and the settings may name leaders
// (node/features/leaders/leadership.h).
inline constexpr uint32_t kFormatOfCandidacy = 16;
// With a setting by which a database gives up its log (base/database_properties.h).
inline constexpr uint32_t kFormatOfLogRemoval = 16;
// With sections in the row of a replicated log (storage/features/log/log_row.h).
inline constexpr uint32_t kFormatOfLogSections = 16;
// With a chunk of a stream's idle consumers (model/types/chunks/chunks.h).
inline constexpr uint32_t kFormatOfConsumerChunks = 16;
// With receipts among the outcomes of an item (model/tables/receipts.h).
inline constexpr uint32_t kFormatOfReceipts = 16;
// With receipts that name an archive.
inline constexpr uint32_t kFormatOfReceiptArchives = 17;
// From which on a log has clearings (storage/features/log/clearings.h) and serial listings.
inline constexpr uint32_t kFormatOfClearings = 16;
// With undo pages (storage/features/undo/undo_page.h), or the settings that ask for them.
inline constexpr uint32_t kFormatOfUndo = 17;
// With the stream of a table: its setting, its batches, or events in items.
inline constexpr uint32_t kFormatOfTableStreams = 18;
// From this format on, a directory has the cluster's common format even if no row needs it, so
// that the previous release refuses to start once the upgrade is finished.
inline constexpr uint32_t kFormatOfFinishedUpgrades = 19;
// With the saved finer Merkle trees of colocated databases.
inline constexpr uint32_t kFormatOfSubtrees = 19;
// The row of a replicated log names pages (node/features/log/messages/log_pages.h).
inline constexpr uint32_t kFormatOfLogPages = 19;
// Settings with the prefix "record/", the locks of restores, and their commands on items.
inline constexpr uint32_t kFormatOfRecords = 19;
// With a blind addition (model/types/structures/blind_additions.h).
inline constexpr uint32_t kFormatOfBlindAdditions = 20;
// With a value that has metadata (model/record/metadata.h).
inline constexpr uint32_t kFormatOfMetadata = 20;
// Hints in linearizable buckets, notes (storage/hints/hint_note.h), and wire::HintNotice.
inline constexpr uint32_t kFormatOfHintNotes = 20;
// Every coordinator waits for a second zone (node/quorum/second_zone.h).
inline constexpr uint32_t kFormatOfSecondZones = 20;
// Pipelined scripts of a cache share a request (node::kReserveMark), which older nodes refuse.
inline constexpr uint32_t kFormatOfReservations = 20;
// The log of layouts carries the orders that wait (node/cluster/order_book.h).
inline constexpr uint32_t kFormatOfStoredOrders = 20;
// More than four layouts may be live. This needs only members that read the format, because a dead
// member keeps the common format from rising.
inline constexpr uint32_t kFormatOfManyLayouts = 20;
// Subscriptions have a place in a log (server/api/redis/pubsub/subscription_queue.h).
inline constexpr uint32_t kFormatOfSubscriptionOrder = 20;
// Leaders tell tracking clients when fields expire, and which keys a script has read.
inline constexpr uint32_t kFormatOfTrackedReads = 20;
// Rounds of tombstone removal have numbers (node/tombstones/removal_rounds.h), and share fences.
inline constexpr uint32_t kFormatOfRemovalRounds = 20;
// Layouts with a table (ring/partition_table.h), its decisions, and wire::MoveNotice.
inline constexpr uint32_t kFormatOfPartitionTables = 20;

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
  ResendRows resend = {};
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
// on return. After an unclean stop the history begins with the new lease; after a clean one it goes
// on. kWrongCluster: another cluster's or node's directory, or a format newer than ours; the text
// says which and what to do, and nothing was written.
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

// The rows that make a checkpoint of this format look like `tool_format`, with settings that no
// version decodes. Only PeekIdentity sees the real format and settings. So an older eddyctl, which
// reads up to `tool_format`, can verify the checkpoint, but refuses to restore it.
inline constexpr uint32_t kFormatOfMask = 15;  // that of version 0.3, and the least
WriteBatch MaskIdentity(uint32_t format, const std::string& settings,
                        uint32_t tool_format = kFormatOfMask);

// Marks a clean stop, durably: nothing acknowledged or minted is missing from the store.
[[nodiscard]] Status CloseIdentity(Engine* engine, lattice::History history);

// The format that the directory says it has; 0: nobody has founded it. Fails as OpenIdentity does.
[[nodiscard]] Result<uint32_t> FormatOf(Engine* engine);
// The least format that its rows need, which may be lower (kFormatOfFinishedUpgrades).
[[nodiscard]] Result<uint32_t> FormatOfRows(Engine* engine);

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
std::string RowsFormatRowKey();
std::string RowsFormatRowValue(uint32_t format);
std::string SettingsRowKey();
std::string SettingsRowValue(std::string settings);
std::string VotesRowKey();
std::string VotesRowValue(std::string votes);
std::string WitnessRowKey(ActorId actor);
std::string WitnessRowValue(const Lease& lease);

}  // namespace eddy::storage
