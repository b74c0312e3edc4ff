// Forgets what was deleted, once nobody can bring it back. A tombstone says "these writes are gone"
// to whoever still holds one of them. When no copy of any of them is left anywhere, in no record,
// no hint, no operation and no message, it says nothing to anybody, and may go. Time alone never
// shows that: a member may have been away for a year. So it is found out:
//
//   level    every owner of the key joins the tombstone, durably, and then holds exactly that;
//   ask      every member says that it keeps no hints and holds nothing that is not its own;
//   fence    every member lets end what was under way, and its messages arrive
//            (node/upkeep/fences.h);
//            and says that all the while no hint came, and nothing of others' either;
//   remove   every owner drops the tombstone, if it is still that one.
//
// Whatever began after all had been asked found only the tombstone with the owners, and no hints;
// whatever had begun before has ended when the fence is passed. If any member does not answer,
// nothing is removed, and all is tried again later. An owner that misses the last message keeps a
// tombstone that means nothing, until the next time. docs/internals/decisions/tombstone-removal.md
// argues it in full.
//
// A record whose values have all expired some time ago is as good as a tombstone, and goes the same
// way, as it is: to take the expired one of two values away by itself could bring back in an lww
// bucket what it had won over. One whose elements do not expire themselves, but the key as a whole,
// is emptied when all owners hold the same of it, and goes as a tombstone then: an owner that
// missed its removal would else bring the elements into the key's next life.
//
// Expired values can give up their bytes sooner, when disk space is short: see ReleaseExpired.
//
// Every owner reads all that it holds, a page at a time, over and over; what it has found dead in
// one pass and finds unchanged in the next, `after` later, is to be reaped, or after so many passes
// as its bucket's age takes. The owner with the least id begins; each other one waits a pass longer
// than the one before it, for what that one does not hold. Since a pass reads everything, it is the
// scrub as well: what it finds bad, the store is told to look at again (storage/damage.h). Part of
// the node, on its thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "node/upkeep/errand.h"

namespace eddy::node {

class Reaper final : public Activity {
 public:
  // `after` zero: nothing is reaped. `scrub_period` zero: all is read only in order to reap.
  Reaper(const Setting& setting, Duration after, Duration scrub_period, unsigned partition_bits)
      : setting_(setting),
        after_(after),
        scrub_period_(scrub_period),
        partition_bits_(partition_bits) {}

  void Start(OpContext& context) override;
  // The topology has changed, or the node stops: what is under way is given up.
  void Follow();
  // What it was asked or has said may be lost.
  void OnPeerDown(PeerIndex peer);
  // The partition that is being read; nullopt: no pass is under way.
  std::optional<uint32_t> passing() const {
    return passing_ ? std::optional(partition_) : std::nullopt;
  }

  // Begins a pass, after the one under way, that replaces each record whose values have all expired
  // by its tombstone. That writes no value and needs no fence, so it works while disks are full and
  // hints wait for them. A record stays if its owners differ, or if another member holds a write
  // that they lack: the expired value may be what hides that write.
  void ReleaseExpired() { release_wanted_ = true; }
  // False while data moves, because no pass runs then.
  bool releases_expired() const;

  // What a member said to the question or fence `id`; nullopt: it keeps something for others, or
  // goes by another layout.
  void OnQuietReply(PeerIndex from, uint64_t id, std::optional<uint64_t> epoch);
  // Keys of linearizable buckets that hold only what has expired: a change of each is to clear it.
  std::vector<std::string> TakeExpired() { return std::exchange(expired_, {}); }
  // The rounds. `epoch`: of this node. Gives the fence that this node has to pass itself.
  struct Begun {
    uint64_t id = 0;
    uint64_t version = 0;
  };
  std::optional<Begun> Tick(OpContext& context, std::optional<uint64_t> epoch);

 private:
  class Row;         // a key being levelled
  class ExpiredRow;  // a key whose expired values are being released

  static constexpr uint32_t kPageRows = 256;
  static constexpr size_t kPageBytes = size_t{1} << 20;
  static constexpr size_t kBatchMax = 1024;     // keys that go through the rounds together
  static constexpr size_t kRowsMax = 64;        // under way
  static constexpr size_t kNotedMax = 1 << 19;  // tombstones remembered from one pass to the next
  static constexpr Duration kRoundMax = std::chrono::seconds(10);
  // A value is released this long after its expiry, because clocks differ.
  static constexpr std::chrono::seconds kReleaseAfter{10};

  enum class Step : uint8_t { kReading, kLevelling, kAsking, kFencing };

  // A key that was found dead.
  struct Found {
    std::string key;
    Digest digest;                  // of its record
    uint32_t bytes = 0;             // likewise
    std::vector<PeerIndex> owners;  // this node and the others

    // Of the budget.
    size_t charged() const { return key.size() + bytes; }
  };

  // What all owners hold alike.
  struct Level {
    std::string key;
    std::string tombstone;
    std::vector<PeerIndex> owners;
  };

  struct Note {
    uint64_t of = 0;      // hashed: key and tombstone
    uint32_t passes = 0;  // in a row
  };

  // Every other member can be reached: without one of them nothing comes of it.
  bool AllAreHere(const OpContext& context) const;
  std::optional<storage::StoreVerb> NextScan(OpContext& context);
  void OnScanned(OpContext& context, storage::StoreResult result);
  bool StartRow(OpContext& context);
  void NoteIfExpired(OpContext& context, storage::ScannedRow* row, const std::string& next);
  bool StartExpiredRow(OpContext& context);
  // Has the owners drop the values of a dead record that they all hold.
  void Empty(OpContext& context, Found found, std::string_view encoded);
  // Whether the record may go, as far as it is about a collection that lies in several. Has those
  // tended that are in the way of that. `next`: the key of the record that follows.
  bool MayGo(OpContext& context, const std::string& key, const std::string& record,
             const std::string& next, WallTime dead_since);
  void BeginRound(OpContext& context, Step step);
  void Remove(OpContext& context);
  void GiveUp();
  bool PassIsDue(MonotonicTime now) const;
  void EndPass(MonotonicTime now);

  const Setting setting_;
  const Duration after_;
  const Duration scrub_period_;
  const unsigned partition_bits_;

  Step step_ = Step::kReading;
  MonotonicTime reap_at_;   // when the next pass begins in which the dead are noted
  MonotonicTime scrub_at_;  // and the next in any case
  bool passing_ = false;
  bool noting_dead_ = false;  // in this pass
  uint32_t partition_ = 0;
  std::string from_;  // where the next page begins; empty: at the partition's beginning
  bool scanning_ = false;
  bool outdated_ = false;  // what is being scanned is of no use any more
  std::string shown_;      // the last key of which chunks were shown
  std::string tended_;     // the last one that was to be tended
  // What was found dead in the pass before, sorted; and in this one.
  std::vector<Note> noted_;
  std::vector<Note> noting_;

  // To be levelled. Their names alone: a record that waits here could be brought back to others
  // when they have forgotten it. A row reads it anew, as an operation that fences wait for.
  std::deque<Found> found_;
  size_t levelling_ = 0;
  std::vector<Level> level_;
  std::vector<std::string> expired_;

  bool release_wanted_ = false;
  bool releasing_ = false;  // in this pass
  std::deque<Found> to_release_;
  size_t being_released_ = 0;

  uint64_t round_ = 0;  // greater than every one before, in earlier lives as well if clocks allow
  MonotonicTime give_up_at_;
  std::map<PeerIndex, std::optional<uint64_t>> epochs_;  // of whom was asked
  std::map<PeerIndex, uint64_t> epochs_before_;          // what they said in the round before
  bool refused_ = false;
};

}  // namespace eddy::node
