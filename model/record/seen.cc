#include "model/record/seen.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/bytes.h"

namespace eddy::lattice {

namespace {

constexpr uint8_t kSeenFormat = 1;

// Not more than kThereMax + 1.
size_t CountDots(const CausalContext& context) {
  uint64_t count = 0;
  for (const Interval& interval : context.intervals()) {
    count += std::min<uint64_t>(interval.last - interval.after, Seen::kThereMax + 1);
    if (count > Seen::kThereMax) return Seen::kThereMax + 1;
  }
  return static_cast<size_t>(count);
}

// What was there by `mine`, and is still for those who have seen `theirs` as well.
void AddWhatStays(const Seen& mine, const Seen& theirs, CausalContext* there) {
  for (const Interval& interval : mine.there.intervals()) {
    for (uint64_t after = interval.after; after < interval.last; ++after) {
      const Dot dot{interval.actor, after + 1};
      if (theirs.there.Covers(dot) || !theirs.context.Covers(dot)) {
        there->Add({interval.actor, after, after + 1});
      }
    }
  }
}

}  // namespace

Seen Seen::Of(const Record& record) {
  Seen seen{.context = record.context(), .there = {}};
  for (const Sibling& sibling : record.siblings()) {
    seen.there.Add({sibling.dot.actor, sibling.dot.counter - 1, sibling.dot.counter});
  }
  return seen;
}

bool Seen::IsIn(const Record& record) const {
  return record.context().Covers(context) &&
         std::ranges::none_of(record.siblings(), [&](const Sibling& sibling) {
           return context.Covers(sibling.dot) && !there.Covers(sibling.dot);
         });
}

void Seen::Join(const Seen& other) {
  CausalContext both;
  AddWhatStays(*this, other, &both);
  AddWhatStays(other, *this, &both);
  there = std::move(both);
  context.Join(other.context);
}

std::string Seen::Encode() const {
  std::string encoded;
  if (CountDots(there) > kThereMax) return encoded;
  AppendU8(&encoded, kSeenFormat);
  context.AppendTo(&encoded);
  there.AppendTo(&encoded);
  return encoded;
}

Result<Seen> Seen::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  const bool is_known = reader.U8() == kSeenFormat;
  auto context = CausalContext::ReadFrom(&reader);
  auto there = CausalContext::ReadFrom(&reader);
  if (!is_known || !context || !there || !reader.AtEnd() || !context->Covers(*there) ||
      CountDots(*there) > kThereMax) {
    return Fail(Code::kInvalidArgument,
                "what the session has seen of the key is damaged, or of a newer version: begin "
                "another session");
  }
  return Seen{.context = *std::move(context), .there = *std::move(there)};
}

}  // namespace eddy::lattice
