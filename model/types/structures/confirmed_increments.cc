#include "model/types/structures/confirmed_increments.h"

#include <algorithm>
#include <tuple>

#include "base/bytes.h"
#include "model/types/structures/blind_additions.h"

namespace eddy::types {

ConfirmedIncrement ConfirmedIncrement::Of(const lattice::Sibling& blind,
                                          std::span<const lattice::Mark> marks) {
  ConfirmedIncrement increment{.actor = blind.dot.actor,
                               .chain = blind.chain,
                               .to = {blind.dot.counter, DecodeAmount(blind.value)}};
  for (const std::string& field : {blind.field, TwinOfField(blind.field)}) {
    for (const auto& mark : std::ranges::equal_range(marks, field, {}, &lattice::Mark::field)) {
      if (mark.chain == blind.chain && mark.seen.actor == blind.dot.actor &&
          mark.seen.counter > increment.from.counter) {
        increment.from = {mark.seen.counter, DecodeAmount(mark.total)};
      }
    }
  }
  return increment;
}

ConfirmedIncrement ConfirmedIncrement::Decode(std::string_view value) {
  ByteReader reader(TailOfAmount(value).substr(1));
  return {.actor = {.high = reader.U64(), .low = reader.U64()},
          .chain = reader.U64(),
          .from = {reader.U64(), DecodeAmount(reader.Bytes())},
          .to = {reader.U64(), DecodeAmount(value)}};
}

std::string ConfirmedIncrement::Encode() const {
  std::string value = EncodeAmount(to.total);
  value.push_back('\0');
  for (const uint64_t number : {actor.high, actor.low, chain, from.counter}) {
    AppendU64(&value, number);
  }
  AppendBytes(&value, EncodeAmount(from.total));
  AppendU64(&value, to.counter);
  return value;
}

bool IsOfBlindChain(const lattice::Sibling& total) {
  if (!IsConfirmedIncrement(total.field, total.value)) return IsBlind(total);
  const ConfirmedIncrement increment = ConfirmedIncrement::Decode(total.value);
  return increment.actor == total.dot.actor && increment.to.counter == total.dot.counter;
}

std::string TwinOfField(std::string_view field) {
  std::string twin(field);
  twin.front() = static_cast<char>(twin.front() + (IsBlindField(field) ? 'a' - 'A' : 'A' - 'a'));
  return twin;
}

Amount SumOfConfirmed(std::vector<ConfirmedIncrement> increments) {
  std::ranges::sort(increments, {}, [](const ConfirmedIncrement& each) {
    return std::tuple(each.actor, each.chain, each.from.counter, each.to.counter);
  });
  Amount sum;
  const ConfirmedIncrement* last = nullptr;  // it reaches furthest of those that have counted
  for (const ConfirmedIncrement& each : increments) {
    const bool overlaps = last != nullptr && last->actor == each.actor &&
                          last->chain == each.chain && each.from.counter < last->to.counter;
    if (overlaps && each.to.counter <= last->to.counter) continue;
    Amount part = each.to.total;
    sum += part -= overlaps ? last->to.total : each.from.total;
    last = &each;
  }
  return sum;
}

}  // namespace eddy::types
