// How much of a collection a command must see (model/types/chunks/chunked_key.h): mostly the
// elements that it names, or an end of a list. Internal to model/types/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::types {

// Which elements a command needs, as its table row declares it. ReachOf applies it to arguments.
enum class Scope : uint8_t {
  kWhole,      // all elements
  kSize,       // no elements: only the type, the expiry and the number of elements
  kArguments,  // those that any of the arguments name
  kFirst,      // the one that the first argument names
  kSecond,     // the one that the second argument names
  kFields,     // those that every other argument names, from the first on
  kMembers,    // those that every other argument names, from the last back
  kDraw,       // a random sample
  kScan,       // a page, from a cursor on
  kTraits,     // all elements of a small collection, and the size of a large one
  // Lists.
  kPushLeft,
  kPushRight,
  kPopLeft,
  kPopRight,
  kBothEnds,
  kNearLeft,  // as many elements as moves may have claimed
  kNearRight,
  kIndex,
  kReplace,  // an index and its neighbours
  kRange,
  kTrim,
  kRemoval,   // from one end to the last match of LREM
  kPosition,  // likewise of LPOS
  kPivot,     // likewise of LINSERT
  // Sorted sets.
  kRanks,         // the order of the members
  kRankOfFirst,   // that order, and the member that the first argument names
  kRankOfCentre,  // that order, and the member after FROMMEMBER
  // Streams.
  kEntries,  // those that the handler asks for
};

// A command that reads a list from one end, and stops after so many matches or elements.
struct ListSearch {
  std::string_view value;
  bool from_right = false;
  size_t matches = 1;
  size_t elements = SIZE_MAX;
  bool needs_neighbours = false;  // of its only match, which it searches from the left
};

struct Reach {
  enum class Kind : uint8_t {
    kAll,
    kNames,    // these elements, if they are there
    kSize,     // which type the key has, its expiry, and how many elements
    kEnds,     // of a list: so many elements from the left, and from the right
    kStretch,  // of a list: `count` elements, behind the first `left`
    kSome,     // so many elements, whichever
    kPage,     // about so many, from the cursor on
    kRanks,    // of a sorted set: the order of its members, and those named
    kEntries,  // of a stream: those that it turns out to ask for
  };
  Kind kind = Kind::kAll;
  std::vector<std::string_view> names = {};
  size_t left = 0;
  size_t right = 0;
  size_t count = 0;
  uint64_t cursor = 0;
  // Of a command that says by indexes which elements of a list it means: how many arguments do.
  size_t figures = 0;
  std::optional<ListSearch> search = {};  // with kAll: its matches suffice
};

// The command's name first. `size`: of the key. Of a command that is wrong, or unknown, anything.
Reach ReachOf(std::span<const std::string_view> words, size_t size);

// Of one with `figures`: the same command for a view that has what it reaches for, and lacks the
// first `skipped` elements of a stretch.
std::vector<std::string> WordsForView(std::span<const std::string_view> words, const Reach& reach,
                                      size_t skipped);

}  // namespace eddy::types
