// What the commands share among themselves. Internal to model/types/.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/text/text.h"
#include "model/types/command.h"
#include "model/types/command_info.h"
#include "model/types/elements.h"
#include "model/types/reach.h"
#include "model/types/reply.h"

namespace eddy::types {

inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotAFloat = "ERR value is not a valid float";
inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNotABitOffset =
    "ERR bit offset is not an integer or out of range";
// For an offset that Redis takes.
inline constexpr std::string_view kBitOffsetTooLarge =
    "ERR bit offset is not an integer or out of range: a bitmap has at most 16 MiB, or 134217728 "
    "bits; spread the bits over several keys";
inline constexpr int64_t kRedisBitsMax = int64_t{1} << 32;
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNoHyperLogLog =
    "WRONGTYPE Key is not a valid HyperLogLog string value.";

struct Call {
  std::span<const std::string_view> words;  // the name first
  Elements& key;
  ReplyWriter& reply;
  Random& random;
  OrderedKey* ordered = nullptr;

  std::string_view name() const { return words[0]; }
  std::span<const std::string_view> arguments() const { return words.subspan(1); }
  // Whether the key is of this type or absent; answers the error where not.
  bool Is(Type type) const;
  // The argument as a number; answers the error where it is none.
  std::optional<int64_t> Integer(std::string_view word) const;
  void SyntaxError() const { reply.Error(kSyntaxError); }
  // There are too few of them, or too many.
  void WrongWords() const;
};

using Run = void (*)(const Call& call);

// How a command can make a collection larger.
struct Growth {
  using Dots = uint64_t (*)(std::span<const std::string_view> words);
  constexpr Growth(bool adds, Dots extra) : adds_elements(adds), extra_dots(extra) {}

  bool adds_elements;  // so the key may have to be split into chunks
  Dots extra_dots;     // how many elements it may write beyond one for each word; null: none
};
inline constexpr Growth kNoGrowth{false, nullptr};
inline constexpr Growth kAddsElements{true, nullptr};

// The keyspace event that a command publishes, unless it replies with an error.
struct Event {
  enum class When : uint8_t { kAlways, kUnlessZero, kUnlessEmpty };  // by the reply
  constexpr Event(char kind, std::string_view text, When only)
      : letter(kind), name(text), when(only) {}

  char letter;            // its class in notify-keyspace-events
  std::string_view name;  // empty: there is no event
  When when;
};
inline constexpr Event kNoEvent{'\0', {}, Event::When::kAlways};

// The table row of a command on one key (docs/internals/adding-a-command.md).
struct Command : CommandInfo {
  constexpr Command(std::string_view command, int words, uint32_t flag_bits, KeyPlaces keys,
                    Scope needs, Growth grows, Event publishes, Run handler,
                    std::string_view in_group, std::string_view version, std::string_view text)
      : CommandInfo(command, words, flag_bits, keys, in_group, version, text),
        scope(needs),
        growth(grows),
        event(publishes),
        run(handler) {}

  // The fewest words that `run` may be called with.
  size_t words_min() const {
    const int words = (arity < 0 ? -arity : arity) - first_key;
    return static_cast<size_t>((flags & kSeesKey) != 0 ? words + 1 : words);
  }

  Scope scope;
  Growth growth;
  Event event;
  Run run;
};

// A row that COMMAND does not list: an internal command, or the part on one key of a command
// whose handler is in server/api/redis/. `words_min` counts the name, but not the key.
constexpr Command Step(std::string_view name, int words_min, uint32_t flags, Scope scope,
                       Growth growth, Event event, Run run) {
  return {name, -words_min - 1, flags | Command::kStep, kOneKey, scope, growth, event, run, {}, {},
          {}};
}

// The rows of all tables below.
std::vector<const Command*> Commands();
// Ignores case. Null if there is no such command.
const Command* FindCommand(std::string_view name);

// The table at the end of each file of commands.
std::span<const Command> BitCommands();
std::span<const Command> BitFieldCommands();
std::span<const Command> ConditionalCommands();
std::span<const Command> GeoCommands();
std::span<const Command> GeoSearchCommands();
std::span<const Command> HashCommands();
std::span<const Command> HyperLogLogCommands();
std::span<const Command> ItemCommands();
std::span<const Command> KeyCommands();
std::span<const Command> ListClaimCommands();
std::span<const Command> ListCommands();
std::span<const Command> LockCommands();
std::span<const Command> SetCommands();
std::span<const Command> SortedSetCommands();
std::span<const Command> StreamCommands();
std::span<const Command> StreamGroupCommands();
std::span<const Command> StreamInfoCommands();
std::span<const Command> StringCommands();
std::span<const Command> TraitCommands();
std::span<const Command> TransferCommands();
std::span<const Command> VerdictCommands();
std::span<const Command> WholeCommands();

// How many elements a command writes beside those that its words name.
uint64_t StreamDotsFor(std::span<const std::string_view> words);

// --- What those of several types do alike

// Gives a string another value, and leaves its expiry.
void ReplaceText(const Call& call, std::string value);

// A page holds all that match of what the call sees (model/types/reach.h).
struct ScanPage {
  std::vector<const Elements::Element*> found;
  bool no_values = false;
};
// Of HSCAN, SSCAN and ZSCAN: writes the reply up to its array of elements, or else an error.
std::optional<ScanPage> BeginScanReply(const Call& call, Type type);

// From `start` to `stop`, both from the end where negative, as places of `size` elements; empty
// where first > last.
struct Range {
  int64_t first = 0;
  int64_t last = -1;

  int64_t size() const { return last < first ? 0 : last - first + 1; }
};
Range RangeOf(int64_t start, int64_t stop, size_t size);

// So many draws are no sample any more.
inline constexpr int64_t kDrawnMax = 1 << 20;
// Some of the elements, as SRANDMEMBER, HRANDFIELD and ZRANDMEMBER choose them: `count` different
// ones, or, where it is negative, so many of which any may come again.
std::vector<const Elements::Element*> Draw(const Elements& key, int64_t count, Random* random);

}  // namespace eddy::types
