// One comparison of a partition with one of its other owners (Dynamo, section 4.7): their hash
// trees level by level, then the records of those leaves alone that differ.
//
//   compare the trees (node/anti_entropy/tree_comparison.h) ── no leaf differs ──▶ equal
//      └── narrow those leaves to tokens, if both can (node/anti_entropy/narrowing.h)
//          └── each range that differs, page after page as a SyncPage
//              └── each record that differs, and has not come with its page, by a SyncRow
//
// Whatever changes meanwhile is at worst brought level twice.
//
// When another region catches up, records go only there, and in parcels
// (node/features/regions/parcel_sender.h). A question costs a long round trip then, so if the trees
// differ in many places, the exchange reads on through all leaves for as long as that finds enough.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/hash.h"
#include "node/anti_entropy/narrowing.h"
#include "node/anti_entropy/segment.h"
#include "node/anti_entropy/sync_page.h"
#include "node/anti_entropy/sync_row.h"
#include "node/anti_entropy/tree_comparison.h"
#include "node/background/errand.h"

namespace eddy::node {

class Syncing;

class SyncExchange final : public Errand {
 public:
  enum class Outcome : uint8_t {
    kEqual,         // every leaf was the same at some time
    kLevelled,      // records differed, and each was brought level
    kFruitless,     // the trees differed and no record did: something was under way
    kUnknownHere,   // our tree is not built yet
    kUnknownThere,  // theirs is not, or the peer is still copying the partition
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
    bool is_far = false;                            // the peer is in another region
    bool is_needed = false;                         // something here waits for the peer's records
    bool may_wait = false;                          // as AntiEntropy::MayWait
    // This is a new replica's copy. It must end even if the peer is full, and stores nothing.
    bool only_pulls = false;
    bool was_unequal = false;      // the roots differed last time, so clients may be writing
    bool keeps_differing = false;  // several exchanges in a row have not verified the replicas
    std::optional<uint64_t> partition_bytes = {};  // here; nullopt: not counted yet
  };

  SyncExchange(Syncing& syncing, const Setting& setting)
      : syncing_(syncing),
        setting_(setting),
        trees_(setting.partition, setting.partition_bits, setting.catches_up.has_value()) {}

  void Begin(OpContext& context);
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnTreeReply(OpContext& context, PeerIndex from, const wire::TreeReply& reply) override;
  Progress OnPeerDown(OpContext& context, PeerIndex peer) override;
  Progress OnTick(OpContext& context) override;
  void Ended(OpContext& context, bool done) override;
  bool GoesOn() const override;
  void SetTask(size_t task) { setting_.task = task; }
  // Once there is an outcome, it has ended.
  Progress progress() const { return outcome_ ? Progress::kDone : Progress::kUnderWay; }

  // The record to bring level next, by a SyncRow, once the budget allows.
  bool HasRow() const { return !rows_.empty() && !outcome_; }
  const SyncRow::Difference& NextRow() const { return rows_.front(); }
  SyncRow::Difference TakeRow();
  void OnRowEnded(OpContext& context, bool levelled);

  // Likewise a page, by a SyncPage.
  bool WantsPage() const;
  SyncPage::Mode page_mode() const;
  Segment TakePage();
  void OnPageRead(OpContext& context, SyncPage::Findings findings);
  void OnPageEnded(OpContext& context, const SyncPage& page, bool levelled);

  const std::optional<Outcome>& outcome() const { return outcome_; }
  const Setting& setting() const { return setting_; }
  MonotonicTime began_at() const { return began_at_; }
  bool has_found_difference() const { return any_row_; }
  bool has_met_full_disk() const { return has_met_full_disk_; }  // here
  bool is_peer_damaged() const { return is_peer_damaged_; }
  bool had_equal_roots() const { return had_equal_roots_; }
  // Both replicas have all that either had at the beginning, and each leaf that differed was being
  // written or has been repaired. Under constant writes, replicas never get closer than that.
  bool is_verified() const { return is_verified_; }
  // What both sides have read and found equal.
  size_t equal_rows() const { return equal_rows_; }
  size_t equal_bytes() const { return equal_bytes_; }

 private:
  // What is not answered by then is given up.
  static constexpr Duration kAnswerMax = std::chrono::seconds(5);
  // Records found and not yet level, beyond which no more are looked for.
  static constexpr size_t kRowsMax = 2048;
  // Pages on their way; one of them at a time is being asked for.
  static constexpr size_t kPagesMax = 8;
  // Time for a write in flight to arrive. It doubles for each further recheck.
  static constexpr Duration kRecheckAfter = std::chrono::milliseconds(100);
  static constexpr size_t kRechecksMax = 3;

  // With more differing inner nodes than this, a catch-up reads on. It returns to the tree after so
  // many pages in a row with fewer differences than that.
  static constexpr size_t kInnerAskedMax = 2;
  static constexpr size_t kPoorPagesMax = 8;
  static constexpr size_t kPoorPageRows = 8;

  void End(Outcome outcome) { outcome_ = outcome; }
  void TreeAnswered(OpContext& context, const wire::TreeReply& reply);
  // Asks about the next node, waits for a recheck, or begins to read.
  void ContinueComparing(OpContext& context);
  // Of `ranges_`.
  void BeginNarrowing(OpContext& context);
  void ContinueNarrowing(OpContext& context);
  void GiveUpNarrowing(OpContext& context);
  void BeginReading(OpContext& context);
  uint64_t FineGapMax() const;
  void NextRange();
  bool ShouldRecheckRepairs() const;
  void EndIfComplete(OpContext& context);

  Syncing& syncing_;
  Setting setting_;
  std::optional<Outcome> outcome_;
  MonotonicTime began_at_;

  TreeComparison trees_;
  std::vector<Digest> below_;  // our hashes below the node that is being compared
  uint32_t subtrees_ = 0;      // which of them have a subtree
  uint32_t questions_ = 0;
  std::optional<MonotonicTime> answer_by_;
  std::optional<MonotonicTime> recheck_at_;
  bool had_equal_roots_ = false;
  bool peer_is_filling_ = false;
  bool is_peer_damaged_ = false;

  std::optional<Narrowing> narrowing_;  // while it is under way
  bool has_given_up_narrowing_ = false;

  std::vector<TreeComparison::Range> ranges_;
  size_t ranges_begun_ = 0;
  Segment segment_;            // being read
  bool segment_open_ = false;  // its next page may be read
  bool wants_records_ = false;
  bool has_read_all_ = false;
  std::optional<size_t> poor_pages_;  // set: the segment spans all inner nodes that differ

  std::deque<SyncRow::Difference> rows_;
  size_t rows_under_way_ = 0;
  size_t pages_under_way_ = 0;
  size_t equal_rows_ = 0;
  size_t equal_bytes_ = 0;
  bool is_verified_ = false;
  bool any_row_ = false;
  bool row_failed_ = false;
  bool has_skipped_push_ = false;
  bool has_met_full_disk_ = false;
  bool has_rechecked_repairs_ = false;
};

}  // namespace eddy::node
