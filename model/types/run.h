// What the commands share among themselves. Internal to model/types/.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/text.h"
#include "model/types/command.h"
#include "model/types/elements.h"
#include "model/types/reply.h"

namespace eddy::types {

inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotAFloat = "ERR value is not a valid float";
inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNotABitOffset =
    "ERR bit offset is not an integer or out of range";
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

struct Command {
  std::string_view name;  // in capitals
  size_t words;           // at least so many, its name included
  Manner manner;
  Run run;
};

// By the file that defines them, each sorted by name.
std::span<const Command> BitCommands();
std::span<const Command> BitFieldCommands();
std::span<const Command> ConditionalCommands();
std::span<const Command> GeoCommands();
std::span<const Command> GeoSearchCommands();
std::span<const Command> HashCommands();
std::span<const Command> HyperLogLogCommands();
std::span<const Command> KeyCommands();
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

// How many elements RESTORE makes of a payload at most.
uint64_t RestoredElements(std::string_view payload);
// How many elements a command writes beside those that its words name.
uint64_t StreamDotsFor(std::span<const std::string_view> words);

// --- What those of several types do alike

// Gives a string another value, and leaves its expiry.
void ReplaceText(const Call& call, std::string value);

// A page holds all that match of what the call sees (model/types/reach.h).
struct ScanOptions {
  std::string_view pattern = "*";
  bool no_values = false;
};
// Of HSCAN, SSCAN and ZSCAN; answers the error where they are wrong.
std::optional<ScanOptions> ReadScanOptions(const Call& call);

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
