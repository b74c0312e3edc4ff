// The keys of a cluster in ring order, each once. Nodes list deleted and expired keys as well, so a
// walk reads each listed key, without its value, to learn whether it exists, unless the page has
// named its type:
//
//   sources ─ pages ─▶ keys that pass the filter, in ring order ─ reads ─▶ keys that exist
//
// The sources are either the partitions of the ring, each listed by a read quorum of its replicas
// (wire::ListAction), or the members, each listing its own disk (wire::KeyListRequest). Only the
// members can list all buckets at once, or list without a quorum.
//
// Every page is requested once and kept until its turn, so the cost is linear in the rows passed.
// Each source holds one page at most. Pure: the owner sends the requests and hands in the replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/token.h"
#include "wire/client_message.h"
#include "wire/key_list.h"

namespace eddy::insight {

// The cursors [begin, end) of wire::ListAction. A cursor is the upper 52 bits of a token plus one,
// or 0 for the start of the ring. Clients hold cursors, so their meaning cannot change.
struct CursorRange {
  static constexpr unsigned kBits = 52;
  static constexpr uint64_t kRingEnd = (uint64_t{1} << kBits) + 1;

  uint64_t begin = 0;
  uint64_t end = kRingEnd;

  static CursorRange OfSlot(uint16_t slot);
  // One slot for the buckets of Redis databases 1 to 15, otherwise the whole ring.
  // A prefix with a whole hash tag also has one slot.
  static CursorRange OfBucket(std::string_view bucket, std::string_view prefix = {});
  // Where a key and its rows lie.
  static CursorRange OfKey(std::string_view bucket, std::string_view key);
};

class KeyWalk {
 public:
  // The most requests in one round.
  static constexpr size_t kPartitionsMax = 32;
  static constexpr size_t kReadsMax = 256;

  enum class Read : uint8_t {
    kNone,           // every listed key is found, whether it exists or not
    kUnlessDeleted,  // likewise, except for keys that their page knows to be deleted
    kSiblings,       // a key exists if it has a sibling
    kType,           // a key exists if the Redis command TYPE says so
  };
  struct Options {
    std::string bucket = {};  // empty, with Members only: all buckets
    std::function<bool(std::string_view key)> filter = nullptr;  // null: all keys
    Read read = Read::kNone;
    std::string type = {};  // with kType: only keys of this type; empty: any
    // The walk ends after this many keys. Keys that share a cursor stay together even then.
    size_t count = SIZE_MAX;
    // So many more are found if they are listed already, so that the next walk need not list them.
    size_t surplus_max = 0;
    // For a slow filter, in a walk over partitions: a round lists at most this many keys.
    size_t round_keys_max = SIZE_MAX;
    // Only keys that begin with this, and their rows. With a whole hash tag, one slot is walked.
    std::string prefix = {};
    // Rows (base/rows/row_key.h) are found as well, and so are index entries.
    bool with_rows = false;
    bool with_entries = false;
    wire::QuorumOptions quorum = {};  // of listings and reads
  };
  struct Partitions {
    unsigned bits = 0;  // of the layout; with 0, pages are requested one at a time
    CursorRange range = {};
    std::string resume = {};  // with rows: as `resume()` of the walk that this one continues
  };
  struct Members {
    size_t count = 0;
  };
  struct Found {
    wire::ListedKey key;
    wire::ClientReply read;  // empty with Read::kNone, and if the page has named the type
  };
  struct MemberPage {
    size_t member = 0;
    wire::KeyListRequest request;  // without an id
  };

  KeyWalk(Options options, Partitions partitions);
  KeyWalk(Options options, Members members);

  // The next round of requests, to be sent concurrently. Empty if the walk is done or needs a
  // member's page. Requires that the last round was taken.
  std::vector<wire::ClientRequest> Next();
  // The replies to the last round, or to its first requests: the others are sent again. So is a
  // failed page. A key whose read failed is skipped; an owner that accepts neither stops the walk.
  void Take(std::vector<wire::ClientReply> replies);

  // Always nothing in a walk over partitions.
  std::optional<MemberPage> NextMemberPage() const;
  // A page without a cursor is the member's last, so an empty page gives the member up.
  void TakeMemberPage(size_t member, wire::KeyListReply page);

  // The keys found since the last call.
  std::vector<Found> TakeFound() { return std::exchange(found_, {}); }
  // No more pages are requested; the keys whose turn has come are still read.
  void StopListing() { stopped_ = true; }

  bool done() const { return full() || (queue_.empty() && !listing()); }
  // Of a walk over partitions: where another walk continues this one; nothing at the range's end.
  std::optional<uint64_t> cursor() const;
  // Not empty: the walk has ended among the rows or items that share that cursor.
  std::string resume() const;
  // An estimate of the rows that each replica has scanned for the walk over partitions.
  size_t rows_scanned() const { return rows_scanned_; }

 private:
  struct Entry {
    ring::Token token;
    wire::ListedKey key;
    std::string type = {};  // not empty: it exists
  };
  struct Source {
    std::deque<Entry> entries = {};
    bool ended = false;
    CursorRange range = {};          // of a partition
    uint64_t cursor = 0;             // of a partition: its next page
    std::string resume = {};         // of a partition: as in wire::ListAction
    std::string member_cursor = {};  // of a member: its next page

    bool NeedsPage() const { return entries.empty() && !ended; }
  };

  bool full() const { return found_count_ >= options_.count; }
  bool listing() const { return !stopped_ && !sources_.empty(); }

  std::vector<wire::ClientRequest> RequestPages();
  std::vector<wire::ClientRequest> RequestReads(size_t count) const;
  void TakePage(const wire::ClientReply& reply, Source* source);
  void TakeReads(std::vector<wire::ClientReply> replies);
  bool Exists(const wire::ClientReply& read) const;
  // Null if the key is left out.
  Entry* Add(wire::ListedKey key, Source* source) const;
  // Each moves the keys whose turn has come from the sources to the queue.
  void ConcatenatePartitions();
  void MergeMembers();
  // Moves the queue's first key to the keys found.
  void Find(wire::ClientReply read);
  void FindWithoutReads();

  Options options_;
  std::optional<Partitions> partitions_;  // nothing: the sources are members

  // Empty at the end. Partitions are adjacent, and the first is the one that the walk has reached.
  std::deque<Source> sources_;
  std::deque<Entry> queue_;  // in ring order, before all keys of the sources; to be read
  std::vector<Found> found_;
  size_t found_count_ = 0;
  size_t skipped_count_ = 0;  // keys that were read and not found
  bool stopped_ = false;

  // Both grow with the distance walked, so that a walk that ends early discards little.
  size_t partitions_at_once_ = 1;
  uint32_t page_keys_ = 0;
  size_t rows_scanned_ = 0;
  std::vector<size_t> asked_;  // the sources of the last round; empty if it was of reads
};

// The size of all values that a read with KeyWalk::Read::kSiblings has found.
uint64_t ValueBytesOf(const wire::ClientReply& read);

}  // namespace eddy::insight
