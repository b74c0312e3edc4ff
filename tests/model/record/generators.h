// Random contexts and records for properties: few actors, low counters and few values, so that
// intervals overlap and touch, and two records often hold one dot, even with different bytes.
#pragma once

#include <rapidcheck.h>

#include <algorithm>
#include <map>
#include <ostream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "model/record/record.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::lattice {

inline void showValue(const CausalContext& context, std::ostream& out) {
  for (const Interval& interval : context.intervals()) {
    out << fmt::format(" {}:({},{}]", interval.actor.low, interval.after, interval.last);
  }
}

inline void showValue(const Record& record, std::ostream& out) {
  out << "{";
  showValue(record.context(), out);
  for (const Sibling& sibling : record.siblings()) {
    out << fmt::format("; {}.{} at {} until {} '{}'", sibling.dot.actor.low, sibling.dot.counter,
                       sibling.timestamp.value, sibling.expires_at.time_since_epoch().count(),
                       sibling.value);
    if (!sibling.field.empty()) out << " in " << sibling.field;
    if (sibling.chain != 0) out << " of chain " << sibling.chain;
    if (!sibling.metadata.empty()) out << " with " << sibling.metadata.encoded();
  }
  for (const Mark& mark : record.marks()) {
    out << fmt::format("; chain {} of {} in '{}' up to {}: '{}'", mark.chain, mark.seen.actor.low,
                       mark.field, mark.seen.counter, mark.total);
  }
  out << " }";
}

inline ActorId Actor(uint64_t number) { return ActorId{.high = 0, .low = number}; }

inline rc::Gen<Interval> ArbitraryInterval() {
  return rc::gen::map(
      rc::gen::tuple(rc::gen::inRange<uint64_t>(1, 4), rc::gen::inRange<uint64_t>(0, 10),
                     rc::gen::inRange<uint64_t>(1, 5)),
      [](const std::tuple<uint64_t, uint64_t, uint64_t>& parts) {
        const auto [actor, after, length] = parts;
        return Interval{Actor(actor), after, after + length};
      });
}

inline rc::Gen<CausalContext> ArbitraryContext() {
  return rc::gen::map(rc::gen::container<std::vector<Interval>>(ArbitraryInterval()),
                      [](const std::vector<Interval>& intervals) {
                        CausalContext context;
                        for (const Interval& interval : intervals) context.Add(interval);
                        return context;
                      });
}

inline rc::Gen<Sibling> ArbitrarySibling() {
  return rc::gen::map(
      rc::gen::tuple(rc::gen::inRange<uint64_t>(1, 4), rc::gen::inRange<uint64_t>(1, 15),
                     rc::gen::inRange<uint64_t>(0, 3), rc::gen::inRange<int64_t>(0, 3),
                     rc::gen::element<std::string>("", "a", "b"),
                     rc::gen::element<std::string>("", "", "f"), rc::gen::inRange<uint64_t>(0, 4)),
      [](const std::tuple<uint64_t, uint64_t, uint64_t, int64_t, std::string, std::string,
                          uint64_t>& parts) {
        const auto& [actor, counter, timestamp, expiry, value, field, chain] = parts;
        const bool has_metadata = field.empty() && chain == 0 && counter % 2 == timestamp % 2;
        return Sibling{.dot = {Actor(actor), counter},
                       .timestamp = {timestamp},
                       .expires_at = expiry == 0 ? Sibling::kNever
                                                 : WallTime(std::chrono::milliseconds(expiry - 1)),
                       .value = value,
                       .field = field,
                       .chain = std::min(chain, counter),
                       .metadata = Metadata(has_metadata ? value : "")};
      });
}

inline rc::Gen<Mark> ArbitraryMark() {
  return rc::gen::map(ArbitrarySibling(), [](const Sibling& sibling) {
    return Mark{.field = sibling.field,
                .seen = sibling.dot,
                .chain = std::max<uint64_t>(sibling.chain, 1),
                .total = sibling.value};
  });
}

// Any record that keeps the invariants, whether or not a run could lead to it.
inline rc::Gen<Record> ArbitraryRecord() {
  return rc::gen::map(
      rc::gen::tuple(ArbitraryContext(),
                     rc::gen::container<std::vector<Sibling>>(ArbitrarySibling()),
                     rc::gen::container<std::vector<Mark>>(ArbitraryMark())),
      [](const std::tuple<CausalContext, std::vector<Sibling>, std::vector<Mark>>& parts) {
        CausalContext context = std::get<0>(parts);
        std::map<Dot, Sibling> siblings;
        std::map<std::tuple<std::string, ActorId, uint64_t>, Mark> marks;
        for (const Mark& mark : std::get<2>(parts)) {
          marks.emplace(std::tuple(mark.field, mark.seen.actor, mark.chain), mark);
        }
        std::vector<Mark> sorted_marks;
        for (const auto& [chain, mark] : marks) {
          context.Add(Interval{mark.seen.actor, mark.seen.counter - 1, mark.seen.counter});
          sorted_marks.push_back(mark);
        }
        for (const Sibling& sibling : std::get<1>(parts)) {
          // What somebody has marked is a sibling no more.
          const bool marked = std::ranges::any_of(
              sorted_marks, [&](const Mark& mark) { return mark.seen == sibling.dot; });
          if (marked) continue;
          siblings.emplace(sibling.dot, sibling);
          context.Add(Interval{sibling.dot.actor, sibling.dot.counter - 1, sibling.dot.counter});
        }
        std::vector<Sibling> sorted;
        for (const auto& [dot, sibling] : siblings) sorted.push_back(sibling);
        return *Record::FromParts(std::move(context), std::move(sorted), std::move(sorted_marks));
      });
}

}  // namespace eddy::lattice

template <>
struct rc::Arbitrary<eddy::lattice::CausalContext> {
  static Gen<eddy::lattice::CausalContext> arbitrary() { return eddy::lattice::ArbitraryContext(); }
};

template <>
struct rc::Arbitrary<eddy::lattice::Record> {
  static Gen<eddy::lattice::Record> arbitrary() { return eddy::lattice::ArbitraryRecord(); }
};
