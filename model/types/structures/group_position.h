// The entries that a consumer group has delivered, in a stream whose replicas can diverge. A last
// id cannot say that, because the other side of a partition adds entries with lower ids, and the
// chunks of a large stream arrive in any order. A plain value.
//
// A delivered entry covers the ids back to its writer's previous entry
// (model/types/structures/stream_writers.h), so the position is a set of intervals for each writer,
// and merges by union. A gap is an entry that is late, or that was deleted before its delivery.
// While all of a writer's entries are at hand, the gaps can only be deletions, and are closed. On a
// healthy cluster each writer thus has one interval.
//
// Otherwise the position notes up to where the gaps were empty, which holds until the writer's
// entries at hand differ from the expected ones in another way. That spares searching the gaps
// again, and allows a limit on the intervals. Forgetting one can repeat a delivery, but skips none.
//
//   position = moves(varint) start-id progress*
//   progress = writer(u64) searched-id difference(u64) count(varint) (after-id last-id)*
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/structures/stream_id.h"

namespace eddy::types {

class GroupPosition {
 public:
  // The group wants no entry up to `start`.
  explicit GroupPosition(StreamId start) : start_(start) {}

  // Forgets all deliveries, as XGROUP SETID does.
  void MoveTo(StreamId start);
  // Of two concurrent positions, one that was moved less often does not count.
  uint64_t moves() const { return moves_; }
  // Requires equal moves.
  void Join(const GroupPosition& other);

  // In the following, `difference` is the digest of the writer's entries at hand less the expected
  // one, so 0 means that none is missing.

  // The parts of `within` that may hold undelivered entries of `within.writer`, ascending.
  std::vector<StreamRange> Gaps(StreamRange within, uint64_t difference) const;
  void NoteDelivery(EntryOrigin origin, StreamId id);
  // All of the writer's entries at hand up to this id have been delivered.
  void NoteSearch(uint64_t writer, StreamId until, uint64_t difference);
  template <class IsGone>
  void ForgetWriters(IsGone is_gone) {
    std::erase_if(by_writer_, [&](const auto& each) { return is_gone(each.first); });
  }

  void AppendTo(std::string* out) const;
  // nullopt: it is empty or malformed.
  static std::optional<GroupPosition> Decode(std::string_view encoded);

 private:
  static constexpr size_t kIntervalsMax = 64;  // of one writer, up to Progress::searched

  struct Progress {
    // From each last id to the id before its interval. No two touch.
    std::map<StreamId, StreamId> delivered;
    StreamId searched;
    uint64_t difference = 0;  // for which `searched` holds

    void Cover(StreamId after, StreamId last);
  };

  uint64_t moves_ = 0;
  StreamId start_;
  std::map<uint64_t, Progress> by_writer_;
};

}  // namespace eddy::types
