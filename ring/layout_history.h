// The layouts that a cluster goes by at one time, and how far each member has come with them: one
// layout as a rule, and more while data moves (the idea is Garage's). A value that replicas of it
// join (a lattice), so it may travel in any order and any number of times:
//
//            v decided        all members have       all members have     all members
//               │             acked v                synced v             read by v
//   writes ── to v-1 ───┬── to v-1 and v ───────────────────────────────────┬── to v
//   reads  ── by v-1 ───┴──────────────────────────────┬── by v ────────────┴── by v
//   moves               └─(copies begin)─┬─ copies are ┘                    └─ v-1 is dropped, and
//                                        │  checked once more                  old owners hand over
//
// A member has *acked* v when everything that it does for clients writes to v as well; *synced* v
// when it holds what v gives it to hold; and *reads by* v when nothing that it does for clients
// goes by an older version any more. A layout is live from when it was decided until all members of
// the newest one read by a later one. Invariants: live versions follow each other without a gap, of
// one origin; a member's progress never goes back; and a member that is not of the newest layout is
// waited for by nobody.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout.h"

namespace eddy::ring {

// Versions; 0: of none yet.
struct LayoutProgress {
  uint64_t acked = 0;
  uint64_t synced = 0;
  uint64_t reading = 0;

  friend bool operator==(const LayoutProgress&, const LayoutProgress&) = default;
};

// One member's progress, for those who know the same newest layout. Every member sends each of its
// steps to all others, so its size must not grow with the cluster.
struct ProgressNote {
  Digest newest;
  LayoutProgress progress;

  // note := format(2) digest acked synced reading
  std::string Encode() const;
  // nullopt for any other bytes, such as those of a whole history.
  static std::optional<ProgressNote> Decode(std::string_view bytes);
};

class LayoutHistory {
 public:
  // Changes are made one at a time, but each loss of a member during one adds a layout. Only their
  // size is limited, so that the history fits in a message: thousands of layouts for a small ring.
  static constexpr size_t kLayoutBytesMax = size_t{3} << 20;
  // The most live layouts that version 0.5 reads.
  static constexpr size_t kLiveMaxOfFormat19 = 4;

  // Of a cluster at its beginning: everybody goes by the only layout.
  explicit LayoutHistory(Layout only);

  std::span<const Layout> live() const { return live_; }  // oldest first; never empty
  const Layout& oldest() const { return live_.front(); }
  const Layout& newest() const { return live_.back(); }
  Digest origin() const { return newest().origin(); }
  bool has_regions() const { return std::ranges::any_of(live_, &Layout::has_regions); }
  bool IsFull() const;
  // Whether a member of an older live layout is missing in the newest one.
  bool RemovesMembers() const;
  // Null: not live.
  const Layout* Find(uint64_t version) const;

  LayoutProgress ProgressOf(NodeId member) const;
  // What all members of the newest layout have reached. Never below the oldest live version, which
  // is live because all have reached it.
  uint64_t AckedByAll() const { return ReachedByAll(&LayoutProgress::acked); }
  // A member copies only for the newest layout and may skip others, so all must name the same one.
  uint64_t SyncedByAll() const;
  uint64_t ReadByAll() const { return ReachedByAll(&LayoutProgress::reading); }
  // The newest that some member of the newest layout reads by. All hold what it gives them and
  // write to it, so anybody may read by it: also who has just come and has not heard how far the
  // others are.
  uint64_t ReadBySome() const;

  // The next version was decided. kConflict: it does not follow the newest one, or has another
  // origin. kBusy: IsFull.
  Status Add(Layout next);
  // A member has come so far, at least. True: that is news.
  bool Advance(NodeId member, LayoutProgress progress);
  // What another member knows. kWrongCluster: of another cluster; kConflict: it has other contents
  // of a version than we have, which no two members should ever see. Otherwise whether it told us
  // anything. The order in which news is joined makes no difference; so no layout is dropped here,
  // since who knows less of the members would drop more.
  Result<bool> Join(const LayoutHistory& other);
  // Drops the layouts that nobody reads by any more, as far as is known here. A removal drops none
  // until all members have acked it, because they derive from the layouts what was lost with it.
  void DropUnread();

  // history := format(1) count layout{bytes}* member_count (id acked synced reading)*
  std::string Encode() const;
  static Result<LayoutHistory> Decode(std::string_view bytes);

  friend bool operator==(const LayoutHistory&, const LayoutHistory&) = default;

 private:
  LayoutHistory() = default;

  uint64_t ReachedByAll(uint64_t LayoutProgress::* what) const;
  // Nobody waits for those that the newest layout does not have.
  void ForgetStrangers();

  std::vector<Layout> live_;
  std::map<NodeId, LayoutProgress> progress_;
};

}  // namespace eddy::ring
