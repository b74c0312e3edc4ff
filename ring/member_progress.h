// How version 0.5 moves data: all partitions together, by the progress of every member (the idea is
// Garage's). It serves only a cluster whose common format has not risen yet, and
// ring/partition_table.h replaces it. A lattice, so it may travel in any order and any number of
// times:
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
// goes by an older version any more. Invariants: a member's progress never goes back, and a member
// that is not of the newest layout is waited for by nobody.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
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

// `live` is always the layouts of the history that it belongs to, oldest first.
class MemberProgress {
 public:
  using Step = uint64_t LayoutProgress::*;

  MemberProgress() = default;
  // All members use this layout alone.
  explicit MemberProgress(const Layout& only);

  LayoutProgress Of(NodeId member) const;
  // What all members of the newest layout have reached. Never below the oldest live version, which
  // is live because all have reached it.
  uint64_t ReachedByAll(Step step, std::span<const Layout> live) const;
  uint64_t ReachedBySome(Step step, std::span<const Layout> live) const;

  // A member has come so far, at least. True: that is news.
  bool Advance(NodeId member, LayoutProgress progress, const Layout& newest);
  void Join(const MemberProgress& other);
  // Nobody waits for those that the newest layout does not have.
  void ForgetStrangers(const Layout& newest);

  // progress := member_count (id acked synced reading)*
  void AppendTo(std::string* out) const;
  static std::optional<MemberProgress> Read(ByteReader* reader, const Layout& newest);

  friend bool operator==(const MemberProgress&, const MemberProgress&) = default;

 private:
  std::map<NodeId, LayoutProgress> members_;
};

}  // namespace eddy::ring
