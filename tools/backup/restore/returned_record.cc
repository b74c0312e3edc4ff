#include "tools/backup/restore/returned_record.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"

namespace eddy::tools {

namespace {

// No node has it: theirs are random.
constexpr ActorId kReturns{.high = 0, .low = 1};
// Counts the undeletes of a large collection, and writes nothing.
constexpr ActorId kUndeletes{.high = 0, .low = 2};

ActorId UndeletedActor(ActorId actor, uint64_t undelete) {
  std::string bytes;
  for (const uint64_t part : {actor.high, actor.low, undelete}) AppendU64(&bytes, part);
  const Digest digest = Hash128(bytes);
  return {.high = digest.high, .low = digest.low};
}

}  // namespace

lattice::Record ReturnedRecord(const lattice::CausalContext& seen,
                               std::vector<lattice::Sibling> siblings, WallTime now) {
  const auto clock = std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch());
  uint64_t counter = std::max(seen.LastOf(kReturns).last,
                              static_cast<uint64_t>(std::max<int64_t>(clock.count(), 0)));
  for (lattice::Sibling& sibling : siblings) sibling.dot = {kReturns, ++counter};
  lattice::CausalContext context = seen;
  context.Add({kReturns, 0, counter});
  auto record = lattice::Record::FromParts(std::move(context), std::move(siblings));
  CHECK(record.has_value());
  return *std::move(record);
}

uint64_t UndeletesIn(const lattice::CausalContext& context) {
  return context.LastOf(kUndeletes).last;
}

lattice::Record UndeletedRecord(const lattice::Record& record, uint64_t undelete) {
  lattice::CausalContext context = record.context();
  context.Add({kUndeletes, 0, undelete});
  std::vector<lattice::Sibling> siblings = record.siblings();
  // Only actors with live writes are renamed, so that contexts grow no more than they must.
  for (const lattice::Interval& interval : record.context().intervals()) {
    if (std::ranges::binary_search(siblings, interval.actor, {},
                                   [](const lattice::Sibling& each) { return each.dot.actor; })) {
      context.Add({UndeletedActor(interval.actor, undelete), interval.after, interval.last});
    }
  }
  for (lattice::Sibling& sibling : siblings) {
    sibling.dot.actor = UndeletedActor(sibling.dot.actor, undelete);
  }
  std::vector<lattice::Mark> marks;
  for (lattice::Mark mark : record.marks()) {
    mark.seen.actor = UndeletedActor(mark.seen.actor, undelete);
    if (context.Covers(mark.seen)) marks.push_back(std::move(mark));
  }
  std::ranges::sort(siblings, {}, &lattice::Sibling::dot);
  std::ranges::sort(marks, {}, [](const lattice::Mark& mark) {
    return std::tie(mark.field, mark.seen.actor, mark.chain);
  });
  auto undeleted =
      lattice::Record::FromParts(std::move(context), std::move(siblings), std::move(marks));
  CHECK(undeleted.has_value());
  return *std::move(undeleted);
}

}  // namespace eddy::tools
