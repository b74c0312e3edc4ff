// One comparison of a partition with one of its other owners (Dynamo, section 4.7): their hash
// trees level by level, then the records of those leaves alone that differ.
//
//   our root ──▶ peer: the same ────────────────────────────────────────────────▶ equal
//                peer: the 32 below it ── each that differs ──▶ peer: the 32 below that
//                                                                     │
//   page of our records in the leaves that differ, and of theirs ◀────┤
//      └── keys of which one side has another record, or none: each is brought level by a SyncRow
//                                                                     │
//   leaves of which nothing is here: page after page as a SyncPage ◀──┘
//
// Whatever changes meanwhile is at worst brought level twice.
//
// When another region catches up, records go only there, and in parcels
// (node/regions/parcel_sender.h). A question costs a long round trip then, so if the trees differ
// in many places, the exchange reads on through all leaves for as long as that finds enough.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/hash.h"
#include "node/upkeep/errand.h"
#include "node/upkeep/segment.h"
#include "node/upkeep/sync_page.h"
#include "node/upkeep/sync_row.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

class Syncing;

class SyncExchange final : public Errand {
 public:
  enum class Outcome : uint8_t {
    kEqual,         // the same root
    kLevelled,      // records differed, and each was brought level
    kFruitless,     // the trees differed and no record did: something was under way
    kUnknownHere,   // our tree is not built yet
    kUnknownThere,  // theirs is not
    kFailed,        // the peer or a store did not do its part
  };

  struct Setting {
    size_t task = 0;  // of the AntiEntropy that asked for it
    uint32_t partition = 0;
    ReplicaCount n;
    PeerIndex peer;
    unsigned partition_bits = 0;
    const BucketTable* buckets = nullptr;
    std::optional<ring::RegionId> catches_up = {};  // the peer's region, if that is the purpose
  };

  SyncExchange(Syncing& syncing, const Setting& setting) : syncing_(syncing), setting_(setting) {}

  void Begin(OpContext& context);
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnTreeReply(OpContext& context, PeerIndex from, const wire::TreeReply& reply) override;
  Progress OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) override;
  Progress OnPeerDown(OpContext& context, PeerIndex peer) override;
  Progress OnTick(OpContext& context) override;
  void Ended(OpContext& context, bool done) override;
  // Once there is an outcome, it has ended.
  Progress progress() const { return outcome_ ? Progress::kDone : Progress::kUnderWay; }

  // The record to bring level next, by a SyncRow, once the budget allows.
  bool HasRow() const { return !rows_.empty() && !outcome_; }
  const SyncRow::Difference& NextRow() const { return rows_.front(); }
  SyncRow::Difference TakeRow();
  void OnRowEnded(OpContext& context, bool levelled);

  // Likewise a page of records, by a SyncPage. It was read, and these rows came without a record;
  // and it has ended.
  bool WantsPage() const;
  Segment TakePage();
  void OnPageRead(OpContext& context, wire::SegmentReply rest);
  void OnPageEnded(OpContext& context, const SyncPage& page, bool levelled);

  const std::optional<Outcome>& outcome() const { return outcome_; }
  const Setting& setting() const { return setting_; }
  MonotonicTime began_at() const { return began_at_; }
  // Rows of tables that both sides have listed and that were equal.
  size_t equal_table_rows() const { return equal_table_rows_; }

 private:
  // What is not answered by then is given up.
  static constexpr Duration kAnswerMax = std::chrono::seconds(5);
  // Records found and not yet level, beyond which no more are looked for.
  static constexpr size_t kRowsMax = 2048;
  // Pages on their way; one of them at a time is being asked for.
  static constexpr size_t kPagesMax = 8;
  // Leaves that differ are read together if no more than this many between them do not.
  static constexpr uint32_t kGapMax = 2;
  static constexpr size_t kPageBytes = size_t{1} << 20;

  // With more differing inner nodes than this, a catch-up reads on. It returns to the tree after so
  // many pages in a row with fewer differences than that.
  static constexpr size_t kInnerAskedMax = 2;
  static constexpr size_t kPoorPagesMax = 8;
  static constexpr size_t kPoorPageRows = 8;

  enum class Step : uint8_t { kTree, kSegment, kRows };

  void End(Outcome outcome) { outcome_ = outcome; }
  void Stored(OpContext& context, storage::StoreResult result);
  void TreeAnswered(OpContext& context, const wire::TreeReply& reply);
  void SegmentAnswered(OpContext& context, wire::SegmentReply reply);
  void AskTree(OpContext& context, std::optional<uint8_t> inner);
  void NextInner(OpContext& context);
  void NextSegment(OpContext& context);
  void ReadAllDifferingInner(OpContext& context);
  void AskSegment(OpContext& context);
  void Compare(OpContext& context);
  void Add(const std::string& key, SyncRow::Need need, const Digest& theirs, size_t bytes);
  // The segment was read up to this key; empty: to its end.
  void ReadUpTo(OpContext& context, std::string next);
  // The next page, or the end, if nothing keeps us waiting.
  void GoOn(OpContext& context);

  Syncing& syncing_;
  const Setting setting_;
  std::optional<Outcome> outcome_;
  MonotonicTime began_at_;
  Step step_ = Step::kTree;
  // When we wait for the peer.
  std::optional<MonotonicTime> answer_by_;

  std::optional<uint8_t> inner_;  // asked about; nullopt: the root
  std::vector<Digest> below_;     // the hashes below it, here
  std::bitset<storage::HashTree::kFan> inner_left_;
  std::bitset<storage::HashTree::kLeaves> leaves_left_;
  std::bitset<storage::HashTree::kLeaves> leaves_empty_;  // of which nothing is here

  Segment segment_;  // being read
  bool segment_empty_ = false;
  bool segment_open_ = false;         // its next page may be read
  std::optional<size_t> poor_pages_;  // set: it spans all of `inner_left_`
  std::optional<storage::StoreResult> ours_;
  std::optional<wire::SegmentReply> theirs_;

  std::deque<SyncRow::Difference> rows_;
  size_t rows_under_way_ = 0;
  size_t pages_under_way_ = 0;
  size_t equal_table_rows_ = 0;
  bool any_row_ = false;
  bool row_failed_ = false;
};

}  // namespace eddy::node
