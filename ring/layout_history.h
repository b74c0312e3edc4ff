// The layouts that a cluster uses at one time: one as a rule, and more while data moves. A table
// says which of them each partition uses (ring/partition_table.h).
//
// A value that its copies join, so it may travel in any order and any number of times. Invariant:
// live versions follow each other without a gap, and have one origin.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout.h"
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
  bool HasDeparted(NodeId member) const { return table_.HasDeparted(member); }
  // Null: not live.
  const Layout* Find(uint64_t version) const;

  const PartitionTable& table() const { return table_; }
  uint64_t steps() const { return table_.steps(); }
  Epoch epoch() const { return table_.epoch(); }

  // The next version was decided. kConflict: it does not follow the newest one, or has another
  // origin. kBusy: IsFull.
  Status Add(Target next);
  Status Add(Layout next) { return Add(Target{.layout = std::move(next)}); }
  void Apply(const PartitionSteps& steps);
  // Takes over what another member knows if that is later, and returns whether it was.
  // kWrongCluster: of another cluster; kConflict: it has other contents of a version than we have,
  // which no two members should ever see.
  Result<bool> Join(const LayoutHistory& other);

  // history := format(3) count layout{bytes}* table
  std::string Encode() const;
  // Also converts what versions up to 0.6 store and send for a cluster that has never moved data by
  // partition. Such a history has the layout versions that each member has reached:
  //
  //   history := format(1) count layout{bytes}* member_count (id acked synced reading)*
  //
  // A layout that is among `known` is copied, which takes far less than computing its walks.
  static Result<LayoutHistory> Decode(std::string_view bytes, std::span<const Layout> known = {});
  // Whether these bytes are the note that version 0.6 sends in place of a history that it has not
  // changed. Nothing in it is needed.
  static bool IsProgressNote(std::string_view bytes);

  friend bool operator==(const LayoutHistory&, const LayoutHistory&) = default;

 private:
  LayoutHistory(std::vector<Layout> live, PartitionTable table)
      : live_(std::move(live)), table_(std::move(table)) {}

  size_t LayoutBytes() const;

  std::vector<Layout> live_;
  PartitionTable table_;
};

}  // namespace eddy::ring
