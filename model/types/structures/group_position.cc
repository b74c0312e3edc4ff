#include "model/types/structures/group_position.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "base/bytes.h"
#include "model/types/structures/stream.h"

namespace eddy::types {

void GroupPosition::Progress::Cover(StreamId after, StreamId last) {
  if (last <= after) return;
  auto touching = delivered.lower_bound(after);
  for (; touching != delivered.end() && touching->second <= last;
       touching = delivered.erase(touching)) {
    after = std::min(after, touching->second);
    last = std::max(last, touching->first);
  }
  delivered.emplace(last, after);
}

void GroupPosition::MoveTo(StreamId start) {
  ++moves_;
  start_ = start;
  by_writer_.clear();
}

void GroupPosition::Join(const GroupPosition& other) {
  // A search has begun at its own position's start.
  if (other.start_ < start_) {
    start_ = other.start_;
    for (auto& [writer, ours] : by_writer_) {
      ours.searched = {};
      ours.difference = 0;
    }
  }
  for (const auto& [writer, theirs] : other.by_writer_) {
    Progress& ours = by_writer_[writer];
    for (const auto& [last, after] : theirs.delivered) ours.Cover(after, last);
    if (other.start_ == start_ &&
        std::tie(theirs.searched, theirs.difference) > std::tie(ours.searched, ours.difference)) {
      ours.searched = theirs.searched;
      ours.difference = theirs.difference;
    }
  }
}

std::vector<StreamRange> GroupPosition::Gaps(StreamRange within, uint64_t difference) const {
  static const Progress kNoProgress;
  const auto found = by_writer_.find(within.writer);
  const Progress& progress = found == by_writer_.end() ? kNoProgress : found->second;
  StreamId passed = std::max(start_, Before(within.first).value_or(StreamId()));
  if (progress.difference == difference) passed = std::max(passed, progress.searched);
  std::vector<StreamRange> gaps;
  const auto add_gap_until = [&](StreamId last) {
    if (last <= passed) return;
    StreamRange& gap = gaps.emplace_back(within);
    gap.first = *NextOf(passed);
    gap.last = last;
  };
  for (auto next = progress.delivered.upper_bound(passed);
       next != progress.delivered.end() && passed < within.last; ++next) {
    add_gap_until(std::min(next->second, within.last));
    passed = next->first;
  }
  add_gap_until(within.last);
  return gaps;
}

void GroupPosition::NoteDelivery(EntryOrigin origin, StreamId id) {
  if (origin.writer == 0) return;
  // An import can name any previous id.
  by_writer_[origin.writer].Cover(std::min(origin.previous, Before(id).value_or(id)), id);
}

void GroupPosition::NoteSearch(uint64_t writer, StreamId until, uint64_t difference) {
  if (until <= start_) return;
  Progress& progress = by_writer_[writer];
  if (progress.difference != difference) progress.searched = {};
  progress.difference = difference;
  if (difference == 0) return progress.Cover(start_, until);
  progress.searched = std::max(progress.searched, until);
  const auto end = progress.delivered.upper_bound(progress.searched);
  const auto kept = std::ranges::next(progress.delivered.begin(), kIntervalsMax, end);
  progress.delivered.erase(kept, end);
}

void GroupPosition::AppendTo(std::string* out) const {
  AppendVarint(out, moves_);
  AppendShortId(out, start_);
  for (const auto& [writer, progress] : by_writer_) {
    AppendU64(out, writer);
    AppendShortId(out, progress.searched);
    AppendU64(out, progress.difference);
    AppendVarint(out, progress.delivered.size());
    for (const auto& [last, after] : progress.delivered) {
      AppendShortId(out, after);
      AppendShortId(out, last);
    }
  }
}

std::optional<GroupPosition> GroupPosition::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  const uint64_t moves = reader.Varint();
  GroupPosition position(ReadShortId(&reader));
  position.moves_ = moves;
  while (reader.ok() && !reader.AtEnd()) {
    Progress& progress = position.by_writer_[reader.U64()];
    progress.searched = ReadShortId(&reader);
    progress.difference = reader.U64();
    for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
      const StreamId after = ReadShortId(&reader);
      progress.Cover(after, ReadShortId(&reader));
    }
  }
  if (!reader.ok()) return std::nullopt;
  return position;
}

}  // namespace eddy::types
