#include "tools/backup/restore/record_parts.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "storage/records/record_codec.h"

namespace eddy::tools {

namespace {

using lattice::CausalContext;
using lattice::Interval;
using lattice::Record;
using lattice::Sibling;

Interval DotAlone(lattice::Dot dot) { return {dot.actor, dot.counter - 1, dot.counter}; }

// A record of these siblings that has seen nothing else.
std::string EncodeAlone(std::vector<Sibling> siblings) {
  CausalContext context;
  for (const Sibling& sibling : siblings) context.Add(DotAlone(sibling.dot));
  auto record = Record::FromParts(std::move(context), std::move(siblings));
  CHECK(record.has_value());
  return storage::EncodeRecord(*record);
}

// What was seen and is no sibling any more, as a tombstone of that alone: a context that covered a
// sibling's dot as well would say that the sibling was deleted.
std::string EncodeRest(const Record& record) {
  CausalContext context;
  for (const Interval& interval : record.context().intervals()) {
    uint64_t after = interval.after;
    for (const Sibling& sibling : record.siblings()) {
      const lattice::Dot dot = sibling.dot;
      if (dot.actor != interval.actor || dot.counter <= after || dot.counter > interval.last) {
        continue;
      }
      if (dot.counter - 1 > after) context.Add({interval.actor, after, dot.counter - 1});
      after = dot.counter;
    }
    if (interval.last > after) context.Add({interval.actor, after, interval.last});
  }
  if (context.empty()) return {};
  return storage::EncodeRecord(*Record::FromParts(std::move(context), {}, record.marks()));
}

// A sibling beside its value: its dot twice, in the context and in itself, and its times.
constexpr size_t kSiblingBytes = 80;

size_t BytesOf(const Sibling& sibling) {
  return sibling.field.size() + sibling.value.size() + sibling.metadata.encoded().size() +
         kSiblingBytes;
}

// What the record has seen behind `after`, up to `last`.
CausalContext Between(const CausalContext& context, lattice::Dot after, lattice::Dot last) {
  CausalContext between;
  for (const Interval& interval : context.intervals()) {
    const ActorId actor = interval.actor;
    if (actor < after.actor || last.actor < actor) continue;
    const uint64_t from = actor == after.actor ? after.counter : 0;
    const uint64_t to = actor == last.actor ? last.counter : UINT64_MAX;
    const Interval part{actor, std::max(interval.after, from), std::min(interval.last, to)};
    if (part.after < part.last) between.Add(part);
  }
  return between;
}

// Of a collection: each part is all that the record knows of a range of dots. Its elements alone
// would make contexts of a hole for each, and more of those than a node takes.
std::vector<std::string> PartsByRange(const Record& record, size_t bytes_max) {
  const std::vector<Sibling>& siblings = record.siblings();
  std::vector<std::string> parts;
  lattice::Dot after{};
  for (size_t begin = 0; begin < siblings.size();) {
    size_t end = begin;
    for (size_t bytes = 0; end < siblings.size(); ++end) {
      bytes += BytesOf(siblings[end]);
      if (end > begin && bytes > bytes_max) break;
    }
    const bool is_last = end == siblings.size();
    const lattice::Dot last =
        is_last ? lattice::Dot{{.high = UINT64_MAX, .low = UINT64_MAX}, UINT64_MAX}
                : siblings[end - 1].dot;
    std::vector<lattice::Mark> marks;
    std::ranges::copy_if(record.marks(), std::back_inserter(marks), [&](const auto& mark) {
      return after < mark.seen && !(last < mark.seen);
    });
    const auto part = Record::FromParts(Between(record.context(), after, last),
                                        {siblings.begin() + static_cast<ptrdiff_t>(begin),
                                         siblings.begin() + static_cast<ptrdiff_t>(end)},
                                        std::move(marks));
    CHECK(part.has_value());
    parts.push_back(storage::EncodeRecord(*part));
    after = last;
    begin = end;
  }
  // The newest first, so that whoever is interrupted has deleted little without what replaces it.
  std::ranges::reverse(parts);
  return parts;
}

}  // namespace

std::vector<std::string> PartsOf(const lattice::Record& record, size_t bytes_max) {
  constexpr size_t kAloneMax = 1000;
  std::vector<std::string> parts;
  if (std::string whole = storage::EncodeRecord(record); whole.size() <= bytes_max) {
    parts.push_back(std::move(whole));
    return parts;
  }
  if (record.siblings().size() > kAloneMax) return PartsByRange(record, bytes_max);
  std::vector<Sibling> some;
  size_t bytes = 0;
  for (const Sibling& sibling : record.siblings()) {
    const size_t more = BytesOf(sibling);
    if (!some.empty() && bytes + more > bytes_max) {
      parts.push_back(EncodeAlone(std::exchange(some, {})));
      bytes = 0;
    }
    some.push_back(sibling);
    bytes += more;
  }
  if (!some.empty()) parts.push_back(EncodeAlone(std::move(some)));
  // Last, so that whoever is interrupted has not deleted what the siblings replace.
  if (std::string rest = EncodeRest(record); !rest.empty()) parts.push_back(std::move(rest));
  return parts;
}

}  // namespace eddy::tools
