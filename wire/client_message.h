// What clients ask of a node and what it answers, as plain values: the same structs come out of the
// native door, the RESP door and the simulator's clients, and travel inside a forward from one node
// to another.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/hybrid_clock.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/rows/row_key.h"
#include "base/status.h"
#include "base/time.h"
#include "model/record/metadata.h"
#include "model/record/record.h"
#include "model/vector_clock/dot.h"

namespace eddy::wire {

// Quorum sizes for one request; what is not given comes from the bucket's properties.
struct QuorumOptions {
  std::optional<uint8_t> n;
  std::optional<uint8_t> r;
  std::optional<uint8_t> w;
  std::optional<uint8_t> pr;  // of the r, so many must be primaries
  std::optional<uint8_t> pw;  // of the w, so many must be primaries
  // Whether nodes outside the preference list may stand in for those in it that cannot be reached.
  std::optional<bool> sloppy;

  friend bool operator==(const QuorumOptions&, const QuorumOptions&) = default;
};

struct GetAction {
  // Every sibling, also in an `lww` bucket (which otherwise shows the last writer's alone).
  bool all_siblings = false;
  // False: of each value only its length, so that a key of any size can be looked at, and settled
  // with the reply's context.
  bool values = true;
  // This sibling alone, and the context of having seen just that; nothing, if it is gone.
  std::optional<lattice::Dot> only = {};
  // Not empty: a command that looks at the key (model/types/command.h), packed (base/text/words.h).
  // The reply holds what it answers, and no siblings.
  std::string words = {};
  // Where the siblings are parts of one value (model/types/collection.h), the reply's result is the
  // record as well, encoded (storage/records/record_codec.h), unless `values` is false. A
  // collection then shows as one sibling without its value, and is an error otherwise.
  bool record = false;
  // False: the reply may leave out the context. This stays on the client's node.
  bool wants_context = true;
  // A put with the reply's context follows. A sloppy bucket with siblings then answers wherever
  // that put can succeed, if need be blindly (ClientReply::is_blind), because the put replaces only
  // what it has seen. Others refuse with Reason::kNoPrimary, so that the client need not wait.
  bool for_update = false;
  // The reply may be an outline (wire/outline.h): whatever the key holds; or if it shows one value,
  // and has one of these versions, where "*" is any.
  bool wants_outline = false;
  std::vector<std::string> known_versions = {};

  friend bool operator==(const GetAction&, const GetAction&) = default;
};

struct PutAction {
  std::string value;
  // A token from an earlier reply (wire/context_token.h): this write replaces what that reply
  // showed. Empty: a write that has seen nothing, so it becomes a sibling of whatever is there; in
  // an `lww` bucket it replaces all that was acknowledged before (node/quorum/overwrite.h).
  std::string context;
  WallTime expires_at = lattice::Sibling::kNever;
  // Not zero: `expires_at` is this long after the sender's clock, and a replicated log counts from
  // its own time instead.
  std::chrono::milliseconds ttl{0};
  // Refused by a bucket with metadata=false.
  lattice::Metadata metadata = {};

  friend bool operator==(const PutAction&, const PutAction&) = default;
};

struct DeleteAction {
  // As in PutAction; empty deletes all that the coordinating replica holds, and in an `lww` bucket
  // all that was acknowledged before.
  std::string context;

  friend bool operator==(const DeleteAction&, const DeleteAction&) = default;
};

// A command that changes the key by what it holds (model/types/command.h), packed
// (base/text/words.h). It has seen all that was acknowledged before it. Sent again with the same
// request id, it is not run twice: see ClientRequest::sent_ago.
struct EditAction {
  std::string words;

  friend bool operator==(const EditAction&, const EditAction&) = default;
};
// Of all its words.
inline constexpr size_t kWordsBytesMax = 2 * kValueBytesMax + 1024 * 1024;

// The next keys of the bucket, in the order of the ring (node/features/listing/key_list.h). The
// request's key means nothing. The reply's result is an array: the next cursor, 0 at the end, and
// the keys.
struct ListAction {
  uint64_t cursor = 0;  // 0: from the beginning
  uint32_t limit = 100;
  std::string prefix = {};  // replicas may leave out the keys that do not begin with it
  // Rows and index entries (base/rows/row_key.h) are listed too. Since they share a token, as a
  // table's items do, a page may then end among them: its result has a last element of the kind
  // "error", which is the name to pass as `resume` beside the next cursor.
  bool all_records = false;
  std::string resume = {};
  // Within a node only, for a Redis database or a cache: no keys are listed. The result is an array
  // of integers. First comes the number of partitions with keys, and for each its first cursor, its
  // keys, how many of those expire, and their bytes. Pairs of cursors [begin, end) follow, between
  // which to look for a random key, in the order in which to try them. The reply's `answered` is 0
  // unless every count is settled.
  bool count = false;
  // Within a node only: a key that is known to exist is followed by its Redis type, as a status.
  // Keys that are known to be deleted are left out.
  bool types = false;

  // Within a node only, for a table's bucket: the rows between these two bounds of one partition
  // (storage/records/key.h) are listed instead. The result is a node::ItemList.
  bool descends = false;       // requires that the bounds have one token
  bool asks_everyone = false;  // all replicas, and not only a quorum
  std::string from = {};
  std::string end = {};

  // Within a node only, for a database with a replicated log (node/features/log/listings.h). The
  // other steps list nothing, and their result is a node::ListingReply, or empty if there is no
  // such log.
  enum class Step : uint8_t { kPage, kBegin, kEnd, kAwaitSweep };
  Step step = Step::kPage;
  uint64_t listing = 0;          // that is to end
  uint64_t generation = 0;       // records with a lower one are flushed; the node sets it
  NodeId complete_replica = {};  // its count needs no quorum; the node sets it
  WallTime log_time = {};        // keys expire by it; the node sets it. Zero: by the clock

  friend bool operator==(const ListAction&, const ListAction&) = default;
};
inline constexpr uint32_t kListLimitMax = 1000;

// A page of the rows of the request's key, or of an index whose name is the request's key. The
// reply's result is a RowPage (wire/rows/row_page.h). server/api/rows/row_service.h serves it.
struct RangeAction {
  enum class Kind : uint8_t {
    kRead,
    kDelete,  // removes the rows of one page
    kLookUp,  // the keys whose terms lie in the range
    // The request's key is any key, row or index entry: adds the entries that a value lacks, or
    // removes an entry that was written before `repair_before` and belongs to no value.
    kRepair,
    // Within a node only: what a read quorum lists (node/features/listing/row_list.h).
    kListRows,
    kListEntries,
  };

  Kind kind = Kind::kRead;
  SortRange range = {};
  std::string after = {};  // the `next` of the page before
  bool reverse = false;
  bool values = true;  // as in GetAction
  uint32_t limit = 100;
  WallTime repair_before = {};

  bool IsWrite() const { return kind == Kind::kDelete || kind == Kind::kRepair; }

  friend bool operator==(const RangeAction&, const RangeAction&) = default;
};

// A record as it was stored once, from a backup: joined with what is there, as one from another
// replica is. So it never takes the place of anything newer, and its writes keep their dots.
struct RestoreAction {
  std::string record;  // encoded (storage/records/record_codec.h), at most kRestoreRecordBytesMax
  // Not empty: it was a chunk of the key (storage/records/key.h), and becomes that chunk again.
  std::string chunk = {};

  friend bool operator==(const RestoreAction&, const RestoreAction&) = default;
};
// Room for one sibling with the largest value and context. A larger record is restored in parts,
// whose join it is.
inline constexpr size_t kRestoreRecordBytesMax = kValueBytesMax + 512 * 1024;

// A command that may have been done is not sent to another node before that, so that a node knows
// of one which comes to it for the first time that it can be the first to do it.
inline constexpr Duration kRepeatedAfter = std::chrono::milliseconds(500);

struct ClientRequest {
  RequestId id;  // a retry carries the same id; none (all zero) is never remembered
  std::string bucket;
  std::string key;
  QuorumOptions quorum;
  Duration deadline{};  // how long the client waits; zero: the node's default
  std::variant<GetAction, PutAction, DeleteAction, RestoreAction, EditAction, ListAction,
               RangeAction>
      action;
  // Of a write that was sent before, maybe to another node, and may have been done: how long ago
  // that was first. In a linearizable bucket it is then done once; elsewhere a command is refused
  // with kUnknownOutcome by whoever does not know it again.
  Duration sent_ago{};
  // All writes of the same client with a lesser sequence have their answers and are never sent
  // again, so that nobody need remember them.
  uint64_t done_below = 0;
  // Of a client in a session: what it has seen of the key (model/record/seen.h, encoded). A
  // read shows no less. Empty: it is in none.
  std::string seen = {};
  // Not 0: writes to one key with the same number take effect in the order of their submission, as
  // long as only edits or only other writes are in flight together. It stays on the client's node.
  uint64_t connection = 0;
  // These three stay on the client's node too. Of a part of a larger request: how long ago that
  // arrived, which shortens the part's wait for admission.
  Duration age{};
  // The process makes it for its own work, so background work does not yield to it.
  bool is_background = false;
  // It is a program of plain SETs and reads, which is routed like a single SET.
  bool is_plain_batch = false;
  // Not 0: the request belongs to this run of a restore (wire/restore_request.h).
  uint64_t restore_run = 0;

  bool IsWrite() const {
    if (const auto* const range = std::get_if<RangeAction>(&action)) return range->IsWrite();
    return !std::holds_alternative<GetAction>(action) &&
           !std::holds_alternative<ListAction>(action);
  }
  friend bool operator==(const ClientRequest&, const ClientRequest&) = default;
};

// Of ClientRequest::seen.
inline constexpr size_t kSeenBytesMax = 64 * 1024;

// How long a client may ask to be waited for.
inline constexpr Duration kDeadlineMax = std::chrono::hours(24);

// What every door asks of a request before anything is done with it: kInvalidArgument or kTooLarge,
// saying what to change, for a bucket, key, value, context, deadline, expiry or record out of its
// limits.
[[nodiscard]] Status CheckRequest(const ClientRequest& request);

struct ShownSibling {
  lattice::Dot dot;
  Timestamp timestamp;
  WallTime expires_at = lattice::Sibling::kNever;
  std::string value;
  // Set: so many bytes has the value, which was not asked for and is empty here.
  std::optional<uint32_t> left_out_bytes = {};
  lattice::Metadata metadata = {};

  friend bool operator==(const ShownSibling&, const ShownSibling&) = default;
};

// What becomes of a command that waits for its keys, between nodes: nothing of the kind; it waits
// at the node that answers; it does so no more, and has done nothing.
enum class Waiting : uint8_t { kNo, kBegun, kOver };

// The three classes of reply: done (no error); not done; and unknown (Code::kUnknownOutcome: the
// write may be stored).
struct ClientReply {
  RequestId id;
  std::optional<Error> error;
  // The quorum: how many replicas had to answer, and how many had when this reply was made.
  uint8_t needed = 0;
  uint8_t answered = 0;
  // How many of those that answered are owners of the key, not stand-ins.
  uint8_t primaries = 0;
  // What the reader has now seen: pass it to the write that replaces it. Empty when nothing was
  // ever there.
  std::string context;
  // Of a get: the siblings, in dot order; none: absent or deleted. Of a put and a delete: empty.
  std::vector<ShownSibling> siblings;
  // What a command answers (model/types/reply.h): errors of its own too. Or the record, if asked
  // for.
  std::string result = {};
  Waiting waiting = Waiting::kNo;
  bool is_outline = false;  // `result` is a wire::Outline, and the values are left out
  // Of a client in a session: what it has seen of the key now. Empty: no more than before.
  std::string seen = {};
  // With a record or a ListingReply of a replicated log: its time, which decides what has expired.
  WallTime read_at = {};
  // None of the key's primary replicas has answered, only fallback nodes.
  bool no_primary = false;
  // A plain read would have been refused, so the key may hold anything that this one does not show.
  // Of an addition: its result counts only what the fallback nodes hold.
  bool is_blind = false;

  WallTime ReadTimeOr(WallTime clock) const { return read_at == WallTime() ? clock : read_at; }

  friend bool operator==(const ClientReply&, const ClientReply&) = default;
};

}  // namespace eddy::wire
