#include "model/types/reach.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/text/text.h"
#include "model/types/run.h"
#include "model/types/structures/number.h"

namespace eddy::types {

namespace {

using Words = std::span<const std::string_view>;

// Up to so many elements Redis could keep them in one of its smaller encodings.
constexpr size_t kPackedMax = 512;
// So many moves from one end of a large list to other hash slots can be in flight.
constexpr size_t kClaimedMax = 512;
// So many are a page where nobody says.
constexpr size_t kPageUsual = 10;

Reach EndsOf(size_t left, size_t right) {
  return {.kind = Reach::Kind::kEnds, .left = left, .right = right};
}

Reach Named(std::vector<std::string_view> names) {
  return {.kind = Reach::Kind::kNames, .names = std::move(names)};
}

// LINDEX, LSET and LRANGE. An end is less to read than a stretch, which has its neighbours too.
Reach ReachOfRange(Words words, size_t figures, size_t size, bool needs_neighbours = false) {
  const auto start = ParseInteger(words[1]);
  const auto stop = ParseInteger(words[figures]);
  if (!start || !stop) return EndsOf(0, 0);
  const Range range = RangeOf(*start, *stop, size);
  if (range.size() == 0 || range.first < 0) return EndsOf(0, 0);
  const auto first = static_cast<size_t>(range.first);
  const auto count = static_cast<size_t>(range.size());
  Reach reach{.kind = Reach::Kind::kStretch, .left = first};
  if (first == 0 && !needs_neighbours) {
    reach = EndsOf(count, 0);
  } else if (first + count == size && !needs_neighbours) {
    reach = EndsOf(0, count);
  }
  reach.count = count;
  reach.figures = figures;
  return reach;
}

Reach ReachOfScan(Words words) {
  Reach page{.kind = Reach::Kind::kPage, .count = kPageUsual};
  if (words.size() > 1) {
    page.cursor = static_cast<uint64_t>(std::max<int64_t>(ParseInteger(words[1]).value_or(0), 0));
  }
  for (size_t at = 2; at + 1 < words.size(); ++at) {
    if (!WordIs(words[at], "COUNT")) continue;
    page.count = static_cast<size_t>(std::max<int64_t>(ParseInteger(words[at + 1]).value_or(1), 1));
  }
  return page;
}

size_t MagnitudeOf(int64_t number) {
  return number < 0 ? 0 - static_cast<size_t>(number) : static_cast<size_t>(number);
}

Reach ReachOfPosition(Words words) {
  ListSearch search{.value = words[1]};
  size_t rank = 1;
  size_t count = 1;
  for (size_t at = 2; at + 1 < words.size(); at += 2) {
    const int64_t number = ParseInteger(words[at + 1]).value_or(1);
    const size_t limit = MagnitudeOf(number == 0 ? INT64_MAX : number);
    if (WordIs(words[at], "COUNT")) count = limit;
    if (WordIs(words[at], "MAXLEN")) search.elements = limit;
    if (!WordIs(words[at], "RANK")) continue;
    rank = limit;
    search.from_right = number < 0;
  }
  search.matches = rank - 1 + count;
  return {.search = search};
}

Reach ReachOfCentre(Words words) {
  Reach reach{.kind = Reach::Kind::kRanks};
  for (size_t at = 1; at + 1 < words.size(); ++at) {
    if (WordIs(words[at], "FROMMEMBER")) reach.names.push_back(words[at + 1]);
  }
  return reach;
}

Reach ReachBy(Scope scope, Words words, size_t size) {
  const Words arguments = words.subspan(1);
  const auto number = [&](size_t at) -> int64_t {
    return at < arguments.size() ? ParseInteger(arguments[at]).value_or(0) : 0;
  };
  const size_t popped =
      arguments.empty() ? 1 : static_cast<size_t>(std::max<int64_t>(number(0), 1));
  switch (scope) {
    case Scope::kWhole:
      return {};
    case Scope::kArguments:
      return Named({arguments.begin(), arguments.end()});
    case Scope::kFirst:
    case Scope::kSecond: {
      const size_t at = scope == Scope::kFirst ? 0 : 1;
      return at < arguments.size() ? Named({arguments[at]}) : Named({});
    }
    case Scope::kFields: {
      Reach fields = Named({});
      for (size_t at = 0; at < arguments.size(); at += 2) fields.names.push_back(arguments[at]);
      return fields;
    }
    case Scope::kMembers: {
      Reach members = Named({});
      for (size_t at = arguments.size(); at > 1; at -= 2)
        members.names.push_back(arguments[at - 1]);
      return members;
    }
    case Scope::kSize:
      return {.kind = Reach::Kind::kSize};
    case Scope::kTraits:
      return {.kind = size > kPackedMax ? Reach::Kind::kSize : Reach::Kind::kAll};
    case Scope::kPushLeft:
      return EndsOf(1, 0);
    case Scope::kPushRight:
      return EndsOf(0, 1);
    case Scope::kPopLeft:
      return EndsOf(popped, 0);
    case Scope::kPopRight:
      return EndsOf(0, popped);
    case Scope::kNearLeft:
      return EndsOf(kClaimedMax, 0);
    case Scope::kNearRight:
      return EndsOf(0, kClaimedMax);
    case Scope::kBothEnds:
      return EndsOf(1, 1);
    case Scope::kIndex:
    case Scope::kReplace:
      return words.size() < 2 ? EndsOf(0, 0)
                              : ReachOfRange(words, 1, size, scope == Scope::kReplace);
    case Scope::kRange:
      return words.size() < 3 ? EndsOf(0, 0) : ReachOfRange(words, 2, size);
    case Scope::kTrim: {
      const Range kept = RangeOf(number(0), number(1), size);
      if (kept.size() == 0) return EndsOf(0, 0);
      return EndsOf(static_cast<size_t>(kept.first), size - static_cast<size_t>(kept.last) - 1);
    }
    case Scope::kRemoval:
      if (words.size() < 3) return {};
      return {.search = ListSearch{words[2], number(0) < 0,
                                   number(0) == 0 ? SIZE_MAX : MagnitudeOf(number(0))}};
    case Scope::kPosition:
      return words.size() < 2 ? Reach() : ReachOfPosition(words);
    case Scope::kPivot:
      if (words.size() < 3) return {};
      return {.search = ListSearch{.value = words[2], .needs_neighbours = true}};
    case Scope::kDraw: {
      const size_t count = arguments.empty() ? 1 : MagnitudeOf(number(0));
      return count >= size ? Reach() : Reach{.kind = Reach::Kind::kSome, .count = count};
    }
    case Scope::kScan:
      return ReachOfScan(words);
    case Scope::kEntries:
      return {.kind = Reach::Kind::kEntries};
    case Scope::kRanks:
      return {.kind = Reach::Kind::kRanks};
    case Scope::kRankOfCentre:
      return ReachOfCentre(words);
    case Scope::kRankOfFirst:
      return {.kind = Reach::Kind::kRanks, .names = {arguments.empty() ? "" : arguments[0]}};
  }
  return {};
}

}  // namespace

Reach ReachOf(Words words, size_t size) {
  const Command* const command = FindCommand(words.front());
  return command == nullptr ? Reach() : ReachBy(command->scope, words, size);
}

std::vector<std::string> WordsForView(Words words, const Reach& reach, size_t skipped) {
  const int64_t first = reach.kind == Reach::Kind::kStretch
                            ? static_cast<int64_t>(reach.left - skipped)
                            : -static_cast<int64_t>(reach.right);
  std::vector<std::string> instead(words.begin(), words.end());
  instead[1] = std::to_string(first);
  instead[reach.figures] = std::to_string(first + static_cast<int64_t>(reach.count) - 1);
  return instead;
}

}  // namespace eddy::types
