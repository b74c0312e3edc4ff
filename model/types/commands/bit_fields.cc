// BITFIELD: numbers of 1 to 64 bits that stand anywhere among the bits of a string, the highest bit
// first.
#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

constexpr unsigned kWidest = 64;

// i16, u8: a number with a sign and one without.
struct FieldType {
  bool is_signed = false;
  unsigned bits = 0;

  // No unsigned one has 64 bits, so that both fit in an int64_t.
  int64_t Greatest() const {
    return std::numeric_limits<int64_t>::max() >> (kWidest - 1 + (is_signed ? 1 : 0) - bits);
  }
  int64_t Least() const { return is_signed ? -Greatest() - 1 : 0; }
  // What the lowest bits mean.
  int64_t Cut(uint64_t number) const {
    const unsigned unused = kWidest - bits;
    return is_signed ? static_cast<int64_t>(number << unused) >> unused
                     : static_cast<int64_t>(number << unused >> unused);
  }
};

enum class FieldAction { kGet, kSet, kAdd };
enum class FieldOverflow { kWrap, kSaturate, kFail };

struct FieldStep {
  FieldAction action = FieldAction::kGet;
  FieldType type;
  size_t offset = 0;
  int64_t operand = 0;
  FieldOverflow overflow = FieldOverflow::kWrap;

  size_t end() const { return offset + type.bits; }
};

std::optional<FieldType> ReadFieldType(std::string_view word) {
  const bool is_signed = word.starts_with('i');
  if (!is_signed && !word.starts_with('u')) return std::nullopt;
  const auto bits = ParseInteger(word.substr(1));
  if (!bits || *bits < 1 || *bits > (is_signed ? kWidest : kWidest - 1)) return std::nullopt;
  return FieldType{is_signed, static_cast<unsigned>(*bits)};
}

// 100: the bit; #5: behind five numbers of this type.
std::optional<size_t> ReadFieldOffset(std::string_view word, const FieldType& type) {
  const bool counts_numbers = word.starts_with('#');
  const auto offset = ParseInteger(word.substr(counts_numbers ? 1 : 0));
  const size_t unit = counts_numbers ? type.bits : 1;
  if (!offset || *offset < 0) return std::nullopt;
  const auto given = static_cast<size_t>(*offset);
  if (given > (8 * kValueBytesMax - type.bits) / unit) return std::nullopt;
  return given * unit;
}

std::optional<FieldOverflow> ReadOverflow(std::string_view word) {
  if (WordIs(word, "WRAP")) return FieldOverflow::kWrap;
  if (WordIs(word, "SAT")) return FieldOverflow::kSaturate;
  if (WordIs(word, "FAIL")) return FieldOverflow::kFail;
  return std::nullopt;
}

// (GET type offset | SET type offset value | INCRBY type offset increment |
// OVERFLOW WRAP | SAT | FAIL)*; answers the error, and returns nothing.
std::optional<std::vector<FieldStep>> ReadFieldSteps(const Call& call) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  std::vector<FieldStep> steps;
  FieldOverflow overflow = FieldOverflow::kWrap;
  for (auto words = call.arguments(); !words.empty();) {
    if (WordIs(words[0], "OVERFLOW") && words.size() > 1) {
      const auto given = ReadOverflow(words[1]);
      if (!given) return fail("ERR Invalid OVERFLOW type specified");
      overflow = *given;
      words = words.subspan(2);
      continue;
    }
    FieldStep step{.overflow = overflow};
    size_t size = 3;
    if (!WordIs(words[0], "GET")) {
      const bool sets = WordIs(words[0], "SET");
      if (!sets && !WordIs(words[0], "INCRBY")) return fail(kSyntaxError);
      step.action = sets ? FieldAction::kSet : FieldAction::kAdd;
      size = 4;
    }
    if (words.size() < size) return fail(kSyntaxError);
    const auto type = ReadFieldType(words[1]);
    if (!type) {
      return fail(
          "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported "
          "but i64 is.");
    }
    step.type = *type;
    const auto offset = ReadFieldOffset(words[2], *type);
    if (!offset) {
      const auto given = ParseInteger(words[2].substr(words[2].starts_with('#') ? 1 : 0));
      return fail(given > 0 && given < kRedisBitsMax ? kBitOffsetTooLarge : kNotABitOffset);
    }
    step.offset = *offset;
    if (size == 4) {
      const auto operand = call.Integer(words[3]);
      if (!operand) return std::nullopt;
      step.operand = *operand;
    }
    steps.push_back(step);
    words = words.subspan(size);
  }
  return steps;
}

// Behind the end there are zeros.
int64_t NumberAt(std::string_view value, const FieldStep& step) {
  uint64_t number = 0;
  for (size_t bit = step.offset; bit < step.end(); ++bit) {
    const auto byte = bit / 8 < value.size() ? static_cast<unsigned char>(value[bit / 8]) : 0U;
    number = number << 1 | (byte >> (7 - bit % 8) & 1U);
  }
  return step.type.Cut(number);
}

void PutNumber(int64_t number, const FieldStep& step, std::string* value) {
  auto left = static_cast<uint64_t>(number);
  for (size_t bit = step.end(); bit-- > step.offset; left >>= 1) {
    const unsigned mask = 1U << (7 - bit % 8);
    const auto byte = static_cast<unsigned char>((*value)[bit / 8]);
    (*value)[bit / 8] = static_cast<char>((left & 1) != 0 ? byte | mask : byte & ~mask);
  }
}

// What a step makes of the number that is there; nullopt: it does not fit, and must.
std::optional<int64_t> NextNumber(const FieldStep& step, int64_t now) {
  const FieldType& type = step.type;
  const bool sets = step.action == FieldAction::kSet;
  int64_t sum = step.operand;
  const bool carries = !sets && __builtin_add_overflow(now, step.operand, &sum);
  // Redis takes a negative number for a large one where it sets one without a sign.
  const bool is_huge = sets && !type.is_signed && step.operand < 0;
  const bool above = is_huge || (carries ? step.operand > 0 : sum > type.Greatest());
  const bool below = !above && (carries || sum < type.Least());
  if (!above && !below) return sum;
  switch (step.overflow) {
    case FieldOverflow::kWrap:
      return type.Cut(static_cast<uint64_t>(sum));
    case FieldOverflow::kSaturate:
      return above ? type.Greatest() : type.Least();
    case FieldOverflow::kFail:
      break;
  }
  return std::nullopt;
}

void RunFieldSteps(const Call& call, const std::vector<FieldStep>& steps) {
  if (!call.Is(Type::kString)) return;
  size_t bytes = call.key.text().size();
  for (const FieldStep& step : steps) {
    if (step.action != FieldAction::kGet) bytes = std::max(bytes, (step.end() + 7) / 8);
  }
  std::optional<std::string> changed;
  if (bytes > call.key.text().size()) changed.emplace(call.key.TakeText()).resize(bytes);
  call.reply.Array(steps.size());
  for (const FieldStep& step : steps) {
    const int64_t now = NumberAt(changed ? std::string_view(*changed) : call.key.text(), step);
    if (step.action == FieldAction::kGet) {
      call.reply.Integer(now);
    } else if (const auto next = NextNumber(step, now)) {
      call.reply.Integer(step.action == FieldAction::kSet ? now : *next);
      if (*next == now) continue;
      if (!changed) changed = call.key.TakeText();
      PutNumber(*next, step, &*changed);
    } else {
      call.reply.Null();
    }
  }
  if (changed) ReplaceText(call, *std::move(changed));
}

void RunBitField(const Call& call) {
  if (const auto steps = ReadFieldSteps(call)) RunFieldSteps(call, *steps);
}

void RunBitFieldRo(const Call& call) {
  const auto steps = ReadFieldSteps(call);
  if (!steps) return;
  if (!std::ranges::all_of(
          *steps, [](const FieldStep& step) { return step.action == FieldAction::kGet; })) {
    return call.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  }
  RunFieldSteps(call, *steps);
}

}  // namespace

std::span<const Command> BitFieldCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"BITFIELD", -2, kStore | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "setbit", kAlways), RunBitField, "bitmap", "3.2.0",
       "Reads, sets and increments integer fields within a string."},
      {"BITFIELD_RO", -2, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunBitFieldRo,
       "bitmap", "6.0.0", "Reads integer fields within a string."},
  });
  return kCommands;
}

}  // namespace eddy::types
