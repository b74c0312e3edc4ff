// The position of a consumer group and the writers of a stream, which an import can set to any
// bytes. The input is two encodings, and each is read as both.
//
// What is accepted reads the same after it is written again, and merges commute.
#include <string>

#include "base/check.h"
#include "model/types/structures/group_position.h"
#include "model/types/structures/stream_writers.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {

namespace {

template <class Value>
std::string AppendedBytesOf(const Value& value) {
  std::string bytes;
  value.AppendTo(&bytes);
  return bytes;
}

// Returns the encoding of the merged value.
template <class Value>
std::string JoinInBothOrders(const Value& first, const Value& second) {
  Value left = first;
  Value right = second;
  left.Join(second);
  right.Join(first);
  CHECK(AppendedBytesOf(left) == AppendedBytesOf(right));
  return AppendedBytesOf(left);
}

bool RunGroups(std::string_view input) {
  using types::GroupPosition;
  using types::StreamWriters;
  const auto [first, second] = SplitParts(input);
  const std::string writers =
      JoinInBothOrders(StreamWriters::Decode(first), StreamWriters::Decode(second));
  CHECK(AppendedBytesOf(StreamWriters::Decode(writers)) == writers);

  const auto ours = GroupPosition::Decode(first);
  const auto theirs = GroupPosition::Decode(second);
  if (!ours || !theirs || ours->moves() != theirs->moves()) return false;
  const std::string merged = JoinInBothOrders(*ours, *theirs);
  const auto reread = GroupPosition::Decode(merged);
  CHECK(reread && AppendedBytesOf(*reread) == merged);
  types::StreamId passed;
  for (const types::StreamRange& gap : reread->Gaps({.writer = 1}, 0)) {
    CHECK(passed < gap.first && gap.first <= gap.last);
    passed = gap.last;
  }
  return true;
}

Inputs GroupsSeeds() {
  types::GroupPosition with_gap({1, 0});
  with_gap.NoteDelivery({.writer = 1, .previous = {5, 0}}, {7, 1});
  types::GroupPosition searched({2, 0});
  searched.NoteDelivery({.writer = 2, .previous = {}}, {3, 0});
  searched.NoteSearch(1, {9, 0}, 77);
  return {JoinParts(AppendedBytesOf(with_gap), AppendedBytesOf(searched))};
}

}  // namespace

Target GroupsTarget() { return {.name = "groups", .run = RunGroups, .seeds = GroupsSeeds}; }

}  // namespace eddy::fuzz
