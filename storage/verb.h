// What a store can be asked for, and what it answers: values, so that threads, messages and the
// simulator can carry them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "base/text/parsed_command.h"
#include "model/record/record.h"
#include "model/record/round.h"
#include "model/types/elements.h"
#include "storage/census/census_verb.h"
#include "storage/damage.h"
#include "storage/fetch.h"

namespace eddy::storage {

// A row as a scan finds it.
struct ScannedRow {
  std::string key;             // of the record
  Result<std::string> record;  // encoded; kCorruption: the row is there and cannot be trusted
  Digest digest;               // of the record
  uint32_t bytes = 0;          // of the record
  std::optional<WallTime> died_at = {};  // of a tombstone, where it was stored with that
};

// When a write is acknowledged, and so what a crash of the whole machine may take.
enum class Durability : uint8_t {
  kSync = 1,    // on disk
  kOs = 2,      // in the log of the operating system: survives the process, not the machine
  kMemory = 3,  // not logged: survives nothing until the engine flushes
};

// Reads the record. Result: kApplied with the record. What was written to be synced and is not yet
// on disk shows only after the sync that covers it, and anything else only after the commit that
// writes it: neither a crash of this replica nor an engine that refuses the write may take back
// what a reader was shown.
//
// kUnavailable where the key lies in a damaged range (storage/damage.h), unless what is asked for
// is only what this replica does hold.
struct ReadVerb {
  // A stand-in's read: the hints that it keeps for these owners are joined in.
  std::vector<NodeId> hint_owners = {};
  bool despite_damage = false;
  // A larger record is not returned: kTooLarge, with its size. Zero: no limit.
  uint32_t bytes_max = 0;
  // The digest of the record that the reader holds. If the store knows without reading that a large
  // record has it, the result has that digest in `hashes`, and an empty record.
  std::optional<Digest> have = {};
};

// Reads several records as far as that takes no waiting. Result: kApplied, with a hash for each
// key: the digest of what a ReadVerb would show; zero where that would fail, or wait for the disk,
// a commit or a sync.
struct GlanceVerb {
  std::string keys;  // encoded, and packed (base/text/words.h)
  // And a row for each, with its record. Without, it may wait for the end of the turn.
  bool records = false;
  std::vector<size_t> withheld = {};  // the places of keys that get zero in any case, ascending
};

// A write coordinated here: Record::Put on what is stored. Results: kApplied with the joined
// record, then kDurable. kConflict if the stored record or `seen` already holds the sibling's actor
// at or beyond its counter: the actor has a twin, or the context is forged. kTooLarge if the record
// would grow beyond kWrittenRecordBytesMax, or have more than siblings_max siblings while this one
// replaces none (those that have expired by the put's own time do not count). Of a hint that would
// grow, as with the other verbs: kBusy where enough is kept for its owner. After each of these,
// nothing was written.
struct PutVerb {
  std::optional<lattice::CausalContext> seen;  // nullopt: all that this replica holds
  lattice::Sibling sibling;
  lattice::History history;
  uint32_t siblings_max = std::numeric_limits<uint32_t>::max();
  // It replaces a sibling with the same bytes and index terms, whatever other metadata that has.
  bool ignores_metadata = false;
};

// A delete coordinated here: Record::Delete. Results as for PutVerb. Deleting what was never seen
// writes nothing; and kUnavailable where all that this replica holds is less than it held. With a
// `seen` that has chunks, and without `seen` of any collection, it removes nothing, unless the key
// has several plain values.
struct DeleteVerb {
  std::optional<lattice::CausalContext> seen;  // nullopt: all that this replica holds
};

// A command on the key that is coordinated here (model/types/command.h): its reply and what it
// makes of the record, in one step. Results as for PutVerb; the reply is in the first one.
struct EditVerb {
  ParsedCommand words;
  std::vector<std::string> others;  // what other replicas hold of the key, joined first
  types::EditTerms terms;
  // Of a record with so many bytes it decodes what the command reaches for, and makes a patch.
  size_t patch_bytes_min = 0;
  // Of a key of a linearizable bucket (storage/features/voted/voted.h): the round that this node
  // changes it in. `others` is then the last change that a majority knew of when it promised the
  // round, or nothing where that is known here. kBusy: another round was promised since.
  std::optional<lattice::Round> round = {};
  // Likewise: as the promise of the round has said it. kBusy: something was forgotten here since.
  uint64_t remembered_since = 0;
  // Likewise: what the client has seen. kConflict: not all that is there.
  std::optional<lattice::CausalContext> seen = {};
  // Likewise: the client's request, which is done once, however often it comes and to whom. What
  // was done before answers as it did then. kUnknownOutcome: that nobody knows any more.
  struct Request {
    RequestId id;
    WallTime sent_at;         // first
    uint64_t done_below = 0;  // its client has the answers of all its requests before this sequence
    bool repeated = false;    // it may have been done already
    bool shows_key = false;   // its client wants the context of what it has made, and no reply
    // The id is a wire::CommandId, so every leader that has done it has recorded its outcome.
    bool is_command = false;
    std::optional<std::string> reply = {};  // to record instead of the edit's own
  };
  std::optional<Request> request = {};
};

// Promises to take no change of a key of a linearizable bucket that is of a lesser round. Results:
// kApplied with the record, then kDurable. The promise was given if the record says so. It was not
// where a greater one was; nor, `unless_led`, where the proposer leads the key by an earlier round
// that he may go on with.
struct PromiseVerb {
  lattice::Round round;
  bool unless_led = false;
  lattice::History history = {};  // of the proposer, where he asks himself
};

// The edit that joins a record with what there is, where that is not the store's own way of keeping
// records (docs/internals/decisions/linearizable-buckets.md): its second word.
inline constexpr std::string_view kJoinCommand = "EDDY.JOIN";

// A record from another replica: Record::Join. Result: kDurable only. Where nothing changes nothing
// is written, but the result still waits for the sync that covers what is stored. A stored row that
// has rotted is as one that was lost: the record takes its place, and its range is damaged.
// kInvalidArgument for bytes that are no record. kConflict, once, for one with writes of our actor
// that it has not made: the actor has a twin, and must not be used any more; when the record is
// sent again it is as good as any. kBusy for a patch of another record than is here.
struct JoinVerb {
  std::string record;  // encoded, or a patch (storage/records/record_patch.h)
  // The result then has the record that was stored before, unless `record` plainly includes that.
  bool overwrites = false;
  // Results as for PutVerb, the first one with the joined record, unless that is a log's row.
  bool shows_record = false;
  // After the join, this put has at least that timestamp. So has a later put of the same actor that
  // has replaced it (node/quorum/overwrite.h).
  struct Raise {
    uint64_t counter = 0;  // of the put's dot, whose actor is this node's
    Timestamp timestamp;
  };
  Raise raise = {};
  // Not 0: this node has made the record outside its store (node/features/log/), and has used its
  // counters up to this one.
  uint64_t minted = 0;
  // Set: it stores a draft (Drafting), whose result these are from. Results: kApplied without the
  // record, then kDurable.
  struct OfDraft {
    std::string patch;
    uint64_t remembered_since = 0;
  };
  std::optional<OfDraft> of_draft = {};
};

// Removes the record if it is still the one with this digest. Result: kDurable, with the record
// that is there instead; empty: there is none now.
struct RemoveVerb {
  Digest digest;
  // Of a hint: also where its row cannot be read.
  bool if_bad = false;
  // Nothing is removed. The result's record is the key where it would have been, and else empty.
  bool dry_run = false;
  // The reaper removes it for good, not because another node has it now.
  bool is_garbage = false;
};

// A page of what lies in [key, end) of a space: of Space::kData, or of the hints for hint_owner,
// whose keys are then plain record keys. Result: kApplied, with the rows in order. Touches the
// disk: see ScanPage.
struct ScanVerb {
  std::string end;  // empty: the end of the space, or of the owner's hints
  uint32_t rows_max = 256;
  size_t bytes_max = size_t{1} << 20;  // of keys and records read; exceeded by one row at most
  bool digests_only = false;           // and no records
  std::vector<TokenSpan> spans = {};   // not empty: only records with these tokens, ascending
  // What becomes of the summaries of chunks (storage/features/chunk_summaries.h), which have their
  // chunk's key and digest in a page. kInstead is for a range of one key's chunks, and shows their
  // records where the store may lack a summary.
  enum class Summaries : uint8_t { kLeftOut, kToo, kInstead };
  Summaries summaries = Summaries::kLeftOut;
  // a larger one is shown as in storage/records/record_sketch.h
  size_t record_bytes_max = SIZE_MAX;
  // The range is of Space::kMeta, and each row's `record` is its unsealed value.
  bool meta = false;
  // Not empty: only the rows of this bucket are wanted. The store skips what its census rules out,
  // so a page may be empty and yet not the last.
  std::string bucket = {};
  // For a range of a table (node/features/listing/range_page.h), which requires an `end`.
  // kUnavailable if some of it is damaged. A row that is not yet on the disk has the digest zero.
  bool is_strict = false;
  // Requires a strict scan within one token. The page's `next` is the greatest key that is left.
  bool descends = false;
  // The store sets it for the `bucket` of a colocated database.
  bool skips_tombstones = false;
  // With a `bucket`. Its rows and index entries (base/rows/row_key.h) are not wanted.
  bool skips_rows = false;
  // With a `bucket`. Only the keys that begin with this are wanted, and their rows.
  std::string prefix = {};
  // For a strict scan of plain records. Those that are deleted, or have expired by then, are left
  // out, so that a page may be empty and yet not the last.
  std::optional<WallTime> skips_dead_at = {};
  // For a range within one partition: the rows that these Merkle trees count are not wanted, so
  // the store may leave them out.
  std::vector<uint64_t> unwanted_trees = {};
};

// The hashes of a tree (storage/trees/hash_tree.h), if the partition's are known. Result: kApplied,
// with the root and the 32 nodes below it; or with inner node `inner` and the 32 leaves below it,
// and in `reply` a u32 with a bit for each of those that has a subtree; or with `leaf` and its
// subtree; or with the root and a `filter_part`, if there is one (storage/trees/tree_filters.h).
// None: not known yet.
struct TreeVerb {
  uint32_t partition = 0;
  uint64_t n = 0;
  std::optional<uint32_t> inner;
  std::optional<uint32_t> leaf = {};
  uint32_t filter_part = 0;
};

// A step of building the trees of a partition (storage/trees/tree_keeper.h): the first, or a page
// of its scan. Result: kApplied, with `next` if the page must be read again from that key on; kBusy
// when the build was given up and must begin anew. If the build only moves rows to other trees,
// `reply` has the tokens that the next page must cover (EncodeSpans), and is empty otherwise.
struct BuildVerb {
  // kListUnknown is no step of a build. Its `reply` has the partitions without trees, as varints.
  enum class Step : uint8_t { kBegin, kFeed, kListUnknown };
  Step step = Step::kBegin;
  uint32_t partition = 0;
  std::vector<ScannedRow> rows;
  std::string next;
};

// Counting a partition anew: the first step, and a page of its scan. `next` is empty after the
// last. Results as for BuildVerb.
struct CensusBegin {
  uint32_t partition = 0;
};
struct CensusFeed {
  std::vector<ScannedRow> rows;
  std::string next;
};

// Asks the store's census (storage/census/census.h), or builds it. Result: kApplied.
struct CensusVerb {
  std::variant<CensusBegin, CensusFeed, CensusSettings, GarbageTake, BucketCount, ListedKeysRead,
               GrownCachesTake>
      step;
};

// A scan found the row of this key bad, maybe a while ago: looks again, and writes it anew where it
// is sound in memory. Result: kApplied.
struct CheckVerb {};

// Ends the damage of the ranges that the tokens from `first` to `last` lie in, where none was found
// since `as_of` (FoundDamage::number). Result: kApplied; kBusy where some was, and those stay.
struct MendVerb {
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t as_of = 0;
  // Whoever else could hold them does not: the rows that are bad still are dropped.
  bool drop_bad = false;
};

// A step towards a summary for every chunk (storage/features/chunk_summaries.h). After kBegin the
// store writes one with each chunk. Where its result says that some are missing, kRewrite each
// chunk and summary that a later scan finds, and then kFinish. One result each.
struct SummaryVerb {
  enum class Step : uint8_t { kBegin, kRewrite, kFinish };
  Step step = Step::kBegin;
};

// A row of Space::kMeta, always logged. Result: kDurable only.
struct PutMetaVerb {
  std::string value;  // empty: the row is removed
  // Of the actor's row: whose dots are ours from this verb on. What the actor before it has written
  // is then as good as anybody's.
  ActorId actor = {};
  // Not 0: the directory has this format from this row on, which keeps older programs out.
  uint32_t directory_format = 0;
  // Atomically with this row, every range of tokens becomes damaged (storage/damage.h).
  bool damages_all = false;
};

// What becomes of a joined hint for which there is no room. Only a replica whose own record
// includes the joined one may ask for a note (storage/hints/hint_note.h), and no quorum may count
// the result.
enum class HintOverflow : uint8_t {
  kRefuse,
  // Unless the row has a hint that the joined record does not include, which a quorum may rest on.
  kNoteIfIncluded,
  kNote,
};

// Whether a put, delete or edit is to be a draft: its record is made and not stored, so its only
// result is kApplied. node/quorum/drafts.h decides, and says so in StoreVerb::draft_series.
enum class Drafting : uint8_t { kNever, kAfterDraft, kAlways };

struct StoreVerb {
  uint64_t id = 0;  // the caller's; comes back in every result
  std::string key;  // encoded record key (storage/records/key.h), or a meta row's name
  Durability durability = Durability::kSync;
  std::variant<ReadVerb, PutVerb, DeleteVerb, EditVerb, JoinVerb, RemoveVerb, ScanVerb, TreeVerb,
               BuildVerb, CheckVerb, MendVerb, PutMetaVerb, PromiseVerb, GlanceVerb, CensusVerb,
               SummaryVerb>
      action;
  // Set: the verb is about the hint that is kept for this owner, not about the record itself.
  std::optional<NodeId> hint_owner = {};
  // One of many that no client waits for: what it writes takes no room in the cache from what
  // somebody has asked for, and it may itself wait a little (server/store/store_runner.h).
  bool background = false;
  // The next verb belongs to the same batch. A batch consists of edits and joins of different keys,
  // and is stored whole, in one write, or not at all. Results: those of each verb, in order, or one
  // refusal.
  bool continues_batch = false;
  // It is stored even on a full disk, because it results from commands that need no room.
  bool uses_reserve = false;
  // Another node has sent this write, and asks again or keeps a hint if it is refused.
  bool is_replica_write = false;
  HintOverflow hint_overflow = HintOverflow::kRefuse;
  Drafting drafting = Drafting::kNever;
  // Of a draft: a later one of its series has the same key, and is made of its record.
  bool is_continued = false;
  // Not 0: it is a draft. The verbs of a series must reach the store together.
  uint32_t draft_series = 0;
};

enum class Stage : uint8_t { kApplied, kDurable };

struct StoreResult {
  uint64_t id = 0;
  Stage stage = Stage::kApplied;
  // The encoded record (empty: absent) where the stage carries one. After an error at either stage
  // no further result follows, and an error of a writing verb means that this store may have
  // forgotten something: its history ends.
  Result<std::string> record;
  // Of a scan: the page, and the key at which the next one begins (empty: that was the last).
  std::vector<ScannedRow> rows = {};
  std::string next = {};
  // Of a tree: the node asked for, then those below it. Of a glance: see there.
  std::vector<Digest> hashes = {};
  // Of a put, with its record: how many siblings that has now, but for those that have expired.
  uint32_t siblings = 0;
  // Of a join: it has changed a chunk of a collection, and `reply` is its key.
  bool chunk_changed = false;
  // Of SummaryVerb::Step::kBegin.
  bool summaries_missing = false;
  // The record is not stored, and no further result follows.
  bool is_draft = false;
  // Of an edit, with its record: what the command answers (model/types/reply.h).
  std::string reply = {};
  // Likewise: the record as a patch of what was stored (storage/records/record_patch.h); empty:
  // none.
  std::string patch = {};
  // Of a hint that was written or removed: its owner, and its key's hash slot. Scans from now on
  // see it.
  std::optional<NodeId> hint_owner = {};
  TokenRange hint_range = 0;
  // A bad row was met, whatever became of the verb. kCorruption with it is no sign that anything
  // else may be forgotten.
  std::optional<FoundDamage> damage = {};
  // With kConflict: the actor that has a twin. It may have been given up since the verb was made.
  ActorId twin_of = {};
  // With kBusy: the number of a greater round that was promised, if not 0, and then `reply` is the
  // key. Only a change of a round that is greater still makes its owners equal again.
  uint64_t promised = 0;
  // Of a promise or a draft: the least of our counters from which on nothing that became of the
  // record here can have been forgotten.
  uint64_t remembered_since = 0;
  // With kTooLarge for a read: the size of the record.
  size_t oversized_bytes = 0;
};

// Whether the verb needs room on the disk that it does not soon give back: what is refused first
// where there is little. Deletes, removals and the store's own rows do not. For a join that depends
// on the stored record: see Store::RefuseNewValues.
bool NeedsRoom(const StoreVerb& verb);
bool NeedsRoom(const ParsedCommand& edit);

// Whether it joins a record that another node has made.
inline bool IsForeignJoin(const StoreVerb& verb) {
  const auto* const join = std::get_if<JoinVerb>(&verb.action);
  return join != nullptr && join->minted == 0 && !join->of_draft;
}

inline bool StoresDraft(const StoreVerb& verb) {
  const auto* const join = std::get_if<JoinVerb>(&verb.action);
  return join != nullptr && join->of_draft;
}

// The rows that Execute reads for this verb.
std::vector<RowName> RowsOf(const StoreVerb& verb);

}  // namespace eddy::storage
