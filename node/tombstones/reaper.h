// Forgets what was deleted, once nobody can bring it back. A tombstone says "these writes are gone"
// to whoever still holds one of them. When no copy of any of them is left anywhere, in no record,
// no hint, no operation and no message, it says nothing to anybody, and may go. Time alone never
// shows that: a member may have been away for a year. So it is found out:
//
//   level    every owner of the key joins the tombstone, durably, and then holds exactly that;
//   ask      every member says that, in the partitions of these keys, it keeps no hints and holds
//            nothing that is not its own;
//   fence    every member lets end what was under way, and its messages arrive
//            (node/tombstones/fences.h);
//            and says that all the while no hint came, and nothing of others' either;
//   remove   every owner drops the tombstone, if it is still that one.
//
// Whatever began after all had been asked found only the tombstone with the owners, and no hints;
// whatever had begun before has ended when the fence is passed. If any member does not answer,
// nothing is removed, and all is tried again later. A hint holds up only its partition. An owner
// that misses the last message keeps a tombstone that means nothing, until the next time.
// docs/internals/decisions/tombstone-removal.md argues it in full.
//
// A record whose values have all expired some time ago is as good as a tombstone, and goes the same
// way, as it is: to take the expired one of two values away by itself could bring back in an lww
// bucket what it had won over. One whose elements do not expire themselves, but the key as a whole,
// is emptied when all owners hold the same of it, and goes as a tombstone then: an owner that
// missed its removal would else bring the elements into the key's next life. In a database with a
// log, the leader deletes every expired key first (node/features/log/log_expiry.h).
//
// Where these steps cannot be taken, as while a member is down, a record whose values have expired
// is replaced by its tombstone, which frees their bytes: see ReleaseExpired.
//
// The store's census says where garbage lies, so live data is not read
// (node/tombstones/garbage_scan.h). The first reachable owner begins when a record has been dead
// for `after`; each other one waits as long again as the one before it, for what that one does not
// hold. The steps are taken for thousands of keys together, with one message for many of them
// (node/tombstones/sweep.h). Part of the node, on its thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "node/background/errand.h"
#include "node/background/scrubber.h"
#include "node/tombstones/garbage_scan.h"

namespace eddy::node {

class Reaper final : public Activity {
 public:
  // `after` zero: nothing is reaped. `scrubber` outlives it.
  Reaper(const Setting& setting, const Scrubber& scrubber, Duration after);

  void Start(OpContext& context) override;
  // The topology has changed, or the node stops: what is under way is given up.
  void Follow();
  // What it was asked or has said may be lost.
  void OnPeerDown(PeerIndex peer);

  // Begins a pass, after the one under way, that replaces each record whose values have all expired
  // by its tombstone, without waiting for `after`. That writes no value and needs no fence, so it
  // works while disks are full and hints wait for them. The expired value may be what hides an
  // older write. So a record stays if its reachable owners differ, if another member holds a write
  // that they lack, or if the members that are down could hold all copies of an acknowledged write.
  void ReleaseExpired() { release_wanted_ = true; }
  // False while data moves, because no such pass runs then.
  bool releases_expired() const;

  // Of this node's tombstones, if some are overdue because a member is absent; otherwise 0.
  uint64_t held_up_bytes() const { return held_up_bytes_; }

  void OnQuietReply(PeerIndex from, const wire::QuietReply& reply);
  // Keys of linearizable buckets whose values or receipts have expired: a vote clears those.
  std::vector<std::string> TakeExpired() { return std::exchange(expired_, {}); }
  // While this node's clock may be wrong, it takes nothing for dead.
  void DoubtClock(bool doubts);
  // The rounds. `may_reap`: this node is a member with sound records, and there is one layout.
  // Returns what the others were asked, which this node has to answer too.
  std::optional<wire::QuietRequest> Tick(OpContext& context, bool may_reap);

 private:
  class Batch;       // keys that the owners confirm, or remove, together
  class Row;         // a key being levelled by itself
  class ExpiredRow;  // a key whose expired values are being released

  // Of the keys that go through the rounds together.
  static constexpr size_t kRoundKeysMax = 16 * 1024;
  static constexpr size_t kRoundKeyBytesMax = size_t{1} << 20;
  static constexpr size_t kBatchBytesMax = size_t{1} << 20;  // of keys and records
  static constexpr size_t kBatchesMax = 8;                   // under way
  static constexpr size_t kRowsMax = 256;                    // under way, of each kind
  static constexpr size_t kReleasesMax = 1024;               // waiting
  static constexpr Duration kRoundMax = std::chrono::seconds(10);
  // A value is released this long after its expiry at the earliest, because clocks differ.
  static constexpr std::chrono::seconds kReleaseAfter{10};
  // Instead of `after`, in a bucket with a size limit and in an index.
  static constexpr std::chrono::seconds kCacheAge{10};
  // Likewise for the items of a table. SDKs may repeat a write for this long.
  static constexpr std::chrono::minutes kItemAge{10};

  enum class Step : uint8_t { kIdle, kLevelling, kAsking, kFencing };
  // kMoving: data moves, so only the keys of replicated logs expire, which their leaders decide.
  enum class Mode : uint8_t { kWaiting, kMoving, kReaping, kReleasing, kReleasingAtOnce };

  // A key that was found dead. Its name alone: a record that waits here could be brought back to
  // others when they have forgotten it. A row reads it anew, as an operation that fences wait for.
  struct Found {
    std::string key;
    Digest digest;                  // of its record
    uint32_t bytes = 0;             // likewise
    std::vector<PeerIndex> owners;  // this node and the others, ascending
    bool expired = false;           // a key with values, not a chunk
    bool goes_as_it_is = false;     // and need not be emptied first
    storage::Garbage kind = storage::Garbage::kTombstone;

    // Of the budget.
    size_t charged() const { return key.size() + bytes; }
  };

  // Some member keeps records of a partition for others.
  struct HoldUp {
    MonotonicTime since;
    MonotonicTime retry_at;
  };

  // --- Finding garbage (reaper_finding.cc).

  // Every other member can be reached: without one of them nothing comes of it.
  bool AllAreHere(const OpContext& context) const;
  std::vector<PeerIndex> Absent(const OpContext& context) const;
  bool MayRelease(const OpContext& context, const BucketProperties& bucket) const;
  Mode ModeNow(const OpContext& context) const;
  // How long garbage of this kind waits at this node; nullopt: it is left alone in this mode.
  std::optional<Duration> WaitOf(storage::Garbage kind, size_t rank) const;
  size_t RankIn(const OpContext& context, uint32_t partition) const;
  bool HoldsLog(uint32_t partition) const;
  void Find(OpContext& context);
  void PlanPass(OpContext& context);
  uint64_t CountOverdueBytes(WallTime now) const;
  size_t OnPage(OpContext& context, uint32_t partition, storage::StoreResult& page);
  // Whether the row was taken up. `next`: the key of the record that follows.
  bool Examine(OpContext& context, size_t rank, storage::ScannedRow* row, const std::string& next);
  // Likewise for a live item whose receipts hold removed data (storage::Lifetime::trim_at).
  bool ExamineReceipts(const OpContext& context, size_t rank, const std::string& key,
                       WallTime trim_at);
  // Whether the record may go, as far as it is about a collection that lies in several. Has those
  // tended that are in the way of that.
  bool MayGo(OpContext& context, const std::string& key, const std::string& record,
             const std::string& next, WallTime dead_since);

  // --- Removing it.

  bool StartBatch(OpContext& context, std::deque<Found>* keys, bool removes);
  bool StartRow(OpContext& context);
  bool StartExpiredRow(OpContext& context);
  // Has the owners drop the values of a dead record that they all hold.
  void Empty(OpContext& context, Found found, std::string_view encoded);
  void BeginLevelling(MonotonicTime now);
  uint32_t PartitionOf(const Found& found) const;
  // Until keys that a round could not remove are tried again.
  Duration RetryPause() const { return std::min(kRoundMax, after_); }
  wire::QuietRequest Ask(OpContext& context, Step step, uint64_t removal_round);
  // Takes the keys of the refused partitions out of the round.
  void HoldUpRefused(MonotonicTime now);
  void Remove(OpContext& context);
  void FindAgain(const Found& found);
  void GiveUp();

  const Setting setting_;
  const Scrubber& scrubber_;
  const Duration after_;

  GarbageScan scan_;
  Mode mode_ = Mode::kWaiting;  // of the pass
  bool release_wanted_ = false;
  bool clock_is_uncertain_ = false;
  uint64_t round_floor_ = 0;  // the greatest Paxos round of a dead key (ActorLease::round_floor)
  bool may_reap_ = false;     // as in Tick
  uint64_t held_up_bytes_ = 0;
  std::map<uint32_t, HoldUp> hold_ups_;      // by partition, until a round passes it
  std::optional<MonotonicTime> blocked_at_;  // since then nothing can be reaped
  uint64_t planned_survey_ = 0;
  MonotonicTime planned_at_;
  Duration pause_per_row_{};  // that is read in vain
  MonotonicTime scan_at_;
  std::string shown_;   // the last key of which chunks were shown
  std::string tended_;  // the last one that was to be tended

  // A key passes through these in order; `to_level_` is for those that some owner lacks.
  std::deque<Found> found_;
  size_t found_bytes_ = 0;
  MonotonicTime found_at_;  // the first of them
  // Hashes of the records that were found for the next round, and for this one. A key is visited
  // again and again while it waits, and its duplicates would make each round slower than the last.
  std::unordered_set<uint64_t> of_next_round_;  // lookup only
  std::unordered_set<uint64_t> of_this_round_;  // lookup only
  std::deque<Found> to_confirm_;
  std::deque<Found> to_level_;
  std::deque<Found> level_;  // all owners hold the same
  std::deque<Found> to_remove_;
  size_t batches_ = 0;  // under way
  size_t rows_ = 0;     // likewise

  std::vector<std::string> expired_;
  std::deque<Found> to_release_;
  size_t being_released_ = 0;

  Step step_ = Step::kIdle;
  uint64_t round_ = 0;  // greater than every one before, in earlier lives as well if clocks allow
  MonotonicTime give_up_at_;
  std::optional<MonotonicTime> began_at_;  // the last round
  bool is_full_ = false;                   // so more keys wait behind it
  std::vector<uint32_t> partitions_;       // of its keys, ascending
  std::set<PeerIndex> awaited_;
  std::map<PeerIndex, std::vector<uint64_t>> epochs_;  // of these partitions, before the fence
  std::set<uint32_t> refused_;                         // partitions
  uint64_t last_confirmed_ = 0;  // of any member (node/tombstones/removal_rounds.h)
};

}  // namespace eddy::node
