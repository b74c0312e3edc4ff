#include "node/quorum/write_context.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/records/record_codec.h"
#include "wire/context_token.h"

namespace eddy::node {

namespace {

bool HasSiblingIn(const lattice::Record& record, const lattice::Interval& interval) {
  const auto next = std::ranges::upper_bound(
      record.siblings(), lattice::Dot{interval.actor, interval.after}, {}, &lattice::Sibling::dot);
  return next != record.siblings().end() && next->dot.actor == interval.actor &&
         next->dot.counter <= interval.last;
}

lattice::CausalContext WithGapsClosed(const lattice::CausalContext& context,
                                      const lattice::Record& record) {
  lattice::CausalContext closed = context;
  const auto intervals = context.intervals();
  for (size_t i = 1; i < intervals.size(); ++i) {
    if (intervals[i - 1].actor != intervals[i].actor) continue;
    const lattice::Interval gap{intervals[i].actor, intervals[i - 1].last, intervals[i].after};
    lattice::CausalContext dots;
    dots.Add(gap);
    if (record.context().Covers(dots) && !HasSiblingIn(record, gap)) closed.Add(gap);
  }
  return closed;
}

lattice::CausalContext WithNewestIntervals(lattice::CausalContext context,
                                           const lattice::Record& record) {
  const auto intervals = context.intervals();
  if (intervals.size() <= kWriteContextIntervalsMax) return context;
  // Counters of different actors say nothing about age, so the actors take turns.
  std::vector<std::pair<size_t, lattice::Interval>> by_age;
  size_t age = 0;
  for (size_t i = intervals.size(); i-- > 0;) {
    const bool is_last = i + 1 == intervals.size() || intervals[i + 1].actor != intervals[i].actor;
    age = is_last ? 1 : age + 1;
    by_age.emplace_back(HasSiblingIn(record, intervals[i]) ? 0 : age, intervals[i]);
  }
  std::ranges::sort(by_age);
  lattice::CausalContext newest;
  for (size_t i = 0; i < kWriteContextIntervalsMax; ++i) newest.Add(by_age[i].second);
  return newest;
}

}  // namespace

lattice::CausalContext CompactWriteContext(const lattice::CausalContext& context,
                                           const lattice::Record& record) {
  return WithNewestIntervals(WithGapsClosed(context, record), record);
}

std::string CompactWriteToken(std::string token, std::string_view record, std::string_view bucket,
                              std::string_view key) {
  const auto context = wire::DecodeContextToken(token, bucket, key);
  const auto outline = storage::DecodeOutline(record);
  if (!context || !outline) return token;
  // A gap may hold elements that are stored in chunks, or an earlier state of a running total.
  return wire::EncodeContextToken(storage::HasFields(record)
                                      ? WithNewestIntervals(*context, *outline)
                                      : CompactWriteContext(*context, *outline),
                                  bucket, key);
}

}  // namespace eddy::node
