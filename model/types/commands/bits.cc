// Commands on the bits of a string. Bit 0 is the highest one of the first byte.
#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include "base/limits.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

std::optional<size_t> BitOffset(const Call& call, std::string_view word) {
  const auto offset = ParseInteger(word);
  if (offset && *offset >= 0 && std::cmp_less(*offset, 8 * kValueBytesMax)) {
    return static_cast<size_t>(*offset);
  }
  call.reply.Error(offset > 0 && offset < kRedisBitsMax ? kBitOffsetTooLarge : kNotABitOffset);
  return std::nullopt;
}

bool BitAt(std::string_view value, size_t offset) {
  if (offset / 8 >= value.size()) return false;
  return (static_cast<unsigned char>(value[offset / 8]) >> (7 - offset % 8) & 1) != 0;
}

void RunGetBit(const Call& call) {
  const auto offset = BitOffset(call, call.words[1]);
  if (!offset || !call.Is(Type::kString)) return;
  call.reply.Integer(BitAt(call.key.text(), *offset) ? 1 : 0);
}

void RunSetBit(const Call& call) {
  const auto offset = BitOffset(call, call.words[1]);
  if (!offset) return;
  const std::string_view bit = call.words[2];
  if (bit != "0" && bit != "1") {
    return call.reply.Error("ERR bit is not an integer or out of range");
  }
  if (!call.Is(Type::kString)) return;
  std::string value = call.key.TakeText();
  call.reply.Integer(BitAt(value, *offset) ? 1 : 0);
  value.resize(std::max(value.size(), *offset / 8 + 1));
  const unsigned mask = 1U << (7 - *offset % 8);
  const auto byte = static_cast<unsigned char>(value[*offset / 8]);
  value[*offset / 8] = static_cast<char>(bit == "1" ? byte | mask : byte & ~mask);
  ReplaceText(call, std::move(value));
}

// [start end [BYTE | BIT]] from `at` on, in bits; nullopt: the error was answered.
std::optional<Range> ReadBitRange(const Call& call, size_t at, size_t bytes) {
  int64_t start = 0;
  int64_t stop = -1;
  bool in_bits = false;
  if (call.words.size() > at) {
    const auto first = call.Integer(call.words[at]);
    if (!first) return std::nullopt;
    start = *first;
  }
  if (call.words.size() > at + 1) {
    const auto last = call.Integer(call.words[at + 1]);
    if (!last) return std::nullopt;
    stop = *last;
  }
  if (call.words.size() > at + 2) {
    in_bits = WordIs(call.words[at + 2], "BIT");
    if ((!in_bits && !WordIs(call.words[at + 2], "BYTE")) || call.words.size() > at + 3) {
      call.SyntaxError();
      return std::nullopt;
    }
  }
  if (WordIs(call.name(), "BITCOUNT") && start < 0 && stop < start) return Range();
  // Unlike in LRANGE, an end before the string means its first byte or bit.
  stop = std::max(stop, -static_cast<int64_t>(in_bits ? 8 * bytes : bytes));
  if (in_bits) return RangeOf(start, stop, 8 * bytes);
  const Range range = RangeOf(start, stop, bytes);
  return range.size() == 0 ? Range() : Range{8 * range.first, 8 * range.last + 7};
}

constexpr int64_t kWordBits = 64;

// The bits from `at` on, in any order; nullopt unless they are whole bytes within the range.
std::optional<uint64_t> WordAt(std::string_view value, int64_t at, const Range& range) {
  if (at % 8 != 0 || at + kWordBits - 1 > range.last) return std::nullopt;
  uint64_t word = 0;
  std::memcpy(&word, value.data() + at / 8, sizeof(word));
  return word;
}

void RunBitCount(const Call& call) {
  if (!call.Is(Type::kString)) return;
  if (call.key.type() == Type::kNone) return call.reply.Integer(0);
  const std::string_view value = call.key.text();
  const auto range = ReadBitRange(call, 1, value.size());
  if (!range) return;
  int64_t count = 0;
  for (int64_t at = range->first; at <= range->last;) {
    const auto offset = static_cast<size_t>(at);
    if (const auto word = WordAt(value, at, *range)) {
      count += std::popcount(*word);
      at += kWordBits;
    } else if (offset % 8 == 0 && at + 7 <= range->last) {
      count += std::popcount(static_cast<unsigned char>(value[offset / 8]));
      at += 8;
    } else {
      count += BitAt(value, offset) ? 1 : 0;
      ++at;
    }
  }
  call.reply.Integer(count);
}

void RunBitPos(const Call& call) {
  const std::string_view bit = call.words[1];
  const auto number = call.Integer(bit);
  if (!number) return;
  if (bit != "0" && bit != "1") {
    return call.reply.Error("ERR The bit argument must be 1 or 0.");
  }
  if (!call.Is(Type::kString)) return;
  const std::string_view value = call.key.text();
  const bool wanted = bit == "1";
  if (call.key.type() == Type::kNone) return call.reply.Integer(wanted ? -1 : 0);
  const auto range = ReadBitRange(call, 2, value.size());
  if (!range) return;
  const uint64_t without_match = wanted ? 0 : UINT64_MAX;
  for (int64_t at = range->first; at <= range->last;) {
    if (BitAt(value, static_cast<size_t>(at)) == wanted) return call.reply.Integer(at);
    at += WordAt(value, at, *range) == without_match ? kWordBits : 1;
  }
  // Behind the end there are zeros, unless an end was given.
  const bool ends = call.words.size() > 3;
  call.reply.Integer(wanted || ends || range->size() == 0 ? -1
                                                          : static_cast<int64_t>(8 * value.size()));
}

}  // namespace

std::span<const Command> BitCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"BITCOUNT", -2, kReadOnly, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunBitCount, "bitmap",
       "2.6.0", "Counts the set bits of a string."},
      {"BITPOS", -3, kReadOnly, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunBitPos, "bitmap",
       "2.8.7", "Returns the position of the first set or clear bit."},
      {"GETBIT", 3, kRead, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunGetBit, "bitmap", "2.2.0",
       "Returns one bit of a string."},
      {"SETBIT", 4, kStore | kShows, kOneKey, Scope::kSize, kNoGrowth,
       Event('$', "setbit", kAlways), RunSetBit, "bitmap", "2.2.0", "Sets a bit of a string."},
  });
  return kCommands;
}

}  // namespace eddy::types
