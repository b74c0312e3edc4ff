// The layouts that a cluster uses at one time: one as a rule, and more while data moves. A table
// says which of them each partition uses (ring/partition_table.h). Until the first change after an
// upgrade from version 0.5, the members' progress takes its place (ring/member_progress.h).
//
// A value that its copies join, so it may travel in any order and any number of times. Invariant:
// live versions follow each other without a gap, and have one origin.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout.h"
#include "ring/member_progress.h"
#include "ring/partition_table.h"

namespace eddy::ring {

class LayoutHistory {
 public:
  // Only the size of the live layouts is limited, so that the history fits in a message: thousands
  // of layouts for a small ring.
  static constexpr size_t kLayoutBytesMax = size_t{3} << 20;

  // Of a cluster at its beginning: everybody goes by the only layout.
  explicit LayoutHistory(Layout only);

  std::span<const Layout> live() const { return live_; }  // oldest first; never empty
  const Layout& oldest() const { return live_.front(); }
  const Layout& newest() const { return live_.back(); }
  Digest origin() const { return newest().origin(); }
  bool has_regions() const { return std::ranges::any_of(live_, &Layout::has_regions); }
  bool IsFull() const { return LayoutBytes() >= kLayoutBytesMax; }
  // The other half is kept for the removal of lost members, without which no move may end.
  bool IsHalfFull() const { return LayoutBytes() >= kLayoutBytesMax / 2; }
  // Whether a member of an older live layout is missing in the newest one, and has not departed.
  bool RemovesMembers() const;
  bool HasDeparted(NodeId member) const { return table_ && table_->HasDeparted(member); }
  // Null: not live.
  const Layout* Find(uint64_t version) const;

  // Null: the members' progress moves all partitions together.
  const PartitionTable* table() const { return table_ ? &*table_ : nullptr; }
  uint64_t steps() const { return table_ ? table_->steps() : 0; }
  Epoch epoch() const { return static_cast<Epoch>(newest().version() + steps()); }
  // A version that all partitions have reached for their reads, or may use for them at once.
  uint64_t ReadBySome() const;

  // These are only for a history without a table.
  LayoutProgress ProgressOf(NodeId member) const { return progress_.Of(member); }
  uint64_t AckedByAll() const { return progress_.ReachedByAll(&LayoutProgress::acked, live_); }
  // A member copies only for the newest layout and may skip others, so all must name the same one.
  uint64_t SyncedByAll() const;
  uint64_t ReadByAll() const { return progress_.ReachedByAll(&LayoutProgress::reading, live_); }
  // A member has come so far, at least. True: that is news.
  bool Advance(NodeId member, LayoutProgress progress);

  // The next version was decided. kConflict: it does not follow the newest one, or has another
  // origin. kBusy: IsFull.
  Status Add(Layout next);
  // Likewise, and the history has a table from now on. Its proposer knew that every member had
  // finished with the older layouts of a history without one.
  Status Add(Target next);
  // Requires a table.
  void Apply(const PartitionSteps& steps);
  // What another member knows. kWrongCluster: of another cluster; kConflict: it has other contents
  // of a version than we have, which no two members should ever see. Otherwise whether it told us
  // anything. The order in which news is joined makes no difference; so no layout is dropped here,
  // since who knows less of the members would drop more.
  Result<bool> Join(const LayoutHistory& other);
  // Drops the layouts that nobody reads by any more, as far as is known here. A removal drops none
  // until all members have acked it, because they derive from the layouts what was lost with it.
  void DropUnread();

  // history := format(1) count layout{bytes}* progress | format(3) count layout{bytes}* table
  std::string Encode() const;
  // A layout that is among `known` is copied, which takes far less than computing its walks.
  static Result<LayoutHistory> Decode(std::string_view bytes, std::span<const Layout> known = {});

  friend bool operator==(const LayoutHistory&, const LayoutHistory&) = default;

 private:
  LayoutHistory() = default;

  size_t LayoutBytes() const;
  Status CheckNext(const Layout& next) const;

  std::vector<Layout> live_;
  std::optional<PartitionTable> table_;
  MemberProgress progress_;  // empty with a table
};

}  // namespace eddy::ring
