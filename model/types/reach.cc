#include "model/types/reach.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "base/text.h"
#include "model/types/number.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

using Words = std::span<const std::string_view>;

enum class Way : uint8_t {
  kArguments,  // each names an element, or nothing, which costs a look
  kFirst,      // only the first does
  kSecond,     // only the second
  kFields,     // every other one, from the first on
  kMembers,    // every other one, from the last back
  kSize,
  kTraits,
  kPushLeft,
  kPushRight,
  kPopLeft,
  kPopRight,
  kBothEnds,
  kIndex,
  kReplace,
  kRange,
  kTrim,
  kDraw,
  kScan,
  kRanks,
  kRankOfFirst,
  kEntries,
};

struct WayOf {
  std::string_view name;
  Way way;
};

// Who is not here looks at everything.
constexpr auto kWays = std::to_array<WayOf>({
    {"APPEND", Way::kSize},
    {"BITCOUNT", Way::kSize},
    {"BITFIELD", Way::kSize},
    {"BITFIELD_RO", Way::kSize},
    {"BITPOS", Way::kSize},
    {"DECR", Way::kSize},
    {"DECRBY", Way::kSize},
    {"DEL", Way::kSize},
    {"EDDY.LAST", Way::kEntries},
    {"EDDY.LOAD", Way::kSize},
    {"EDDY.PFJOIN", Way::kSize},
    {"EDDY.STATE", Way::kSize},
    {"EXISTS", Way::kSize},
    {"EXPIRE", Way::kSize},
    {"EXPIREAT", Way::kSize},
    {"EXPIRETIME", Way::kSize},
    {"GEOADD", Way::kArguments},
    {"GEODIST", Way::kArguments},
    {"GEOHASH", Way::kArguments},
    {"GEOPOS", Way::kArguments},
    {"GET", Way::kSize},
    {"GETBIT", Way::kSize},
    {"GETDEL", Way::kSize},
    {"GETEX", Way::kSize},
    {"GETRANGE", Way::kSize},
    {"GETSET", Way::kSize},
    {"HDEL", Way::kArguments},
    {"HEXISTS", Way::kFirst},
    {"HEXPIRE", Way::kArguments},
    {"HEXPIREAT", Way::kArguments},
    {"HEXPIRETIME", Way::kArguments},
    {"HGET", Way::kFirst},
    {"HINCRBY", Way::kFirst},
    {"HINCRBYFLOAT", Way::kFirst},
    {"HLEN", Way::kSize},
    {"HMGET", Way::kArguments},
    {"HMSET", Way::kFields},
    {"HPERSIST", Way::kArguments},
    {"HPEXPIRE", Way::kArguments},
    {"HPEXPIREAT", Way::kArguments},
    {"HPEXPIRETIME", Way::kArguments},
    {"HPTTL", Way::kArguments},
    {"HRANDFIELD", Way::kDraw},
    {"HSCAN", Way::kScan},
    {"HSET", Way::kFields},
    {"HSETNX", Way::kFirst},
    {"HSTRLEN", Way::kFirst},
    {"HTTL", Way::kArguments},
    {"INCR", Way::kSize},
    {"INCRBY", Way::kSize},
    {"INCRBYFLOAT", Way::kSize},
    {"LINDEX", Way::kIndex},
    {"LLEN", Way::kSize},
    {"LMOVE", Way::kBothEnds},
    {"LPOP", Way::kPopLeft},
    {"LPUSH", Way::kPushLeft},
    {"LPUSHX", Way::kPushLeft},
    {"LRANGE", Way::kRange},
    {"LSET", Way::kReplace},
    {"LTRIM", Way::kTrim},
    {"MEMORY|USAGE", Way::kSize},
    {"MGET", Way::kSize},
    {"OBJECT|ENCODING", Way::kTraits},
    {"OBJECT|FREQ", Way::kSize},
    {"OBJECT|IDLETIME", Way::kSize},
    {"OBJECT|REFCOUNT", Way::kSize},
    {"PERSIST", Way::kSize},
    {"PEXPIRE", Way::kSize},
    {"PEXPIREAT", Way::kSize},
    {"PEXPIRETIME", Way::kSize},
    {"PFADD", Way::kSize},
    {"PFCOUNT", Way::kSize},
    {"PTTL", Way::kSize},
    {"RESTORE", Way::kSize},
    {"RPOP", Way::kPopRight},
    {"RPUSH", Way::kPushRight},
    {"RPUSHX", Way::kPushRight},
    {"SADD", Way::kArguments},
    {"SCARD", Way::kSize},
    {"SET", Way::kSize},
    {"SETBIT", Way::kSize},
    {"SETNX", Way::kSize},
    {"SETRANGE", Way::kSize},
    {"SISMEMBER", Way::kFirst},
    {"SMISMEMBER", Way::kArguments},
    {"SPOP", Way::kDraw},
    {"SRANDMEMBER", Way::kDraw},
    {"SREM", Way::kArguments},
    {"SSCAN", Way::kScan},
    {"STRLEN", Way::kSize},
    {"SUBSTR", Way::kSize},
    {"TTL", Way::kSize},
    {"TYPE", Way::kSize},
    {"XACK", Way::kEntries},
    {"XADD", Way::kEntries},
    {"XAUTOCLAIM", Way::kEntries},
    {"XCLAIM", Way::kEntries},
    {"XDEL", Way::kEntries},
    {"XGROUP|CREATE", Way::kEntries},
    {"XGROUP|CREATECONSUMER", Way::kEntries},
    {"XGROUP|DELCONSUMER", Way::kEntries},
    {"XGROUP|DESTROY", Way::kEntries},
    {"XGROUP|SETID", Way::kEntries},
    {"XINFO|CONSUMERS", Way::kEntries},
    {"XINFO|GROUPS", Way::kEntries},
    {"XINFO|STREAM", Way::kEntries},
    {"XLEN", Way::kEntries},
    {"XPENDING", Way::kEntries},
    {"XRANGE", Way::kEntries},
    {"XREAD", Way::kEntries},
    {"XREADGROUP", Way::kEntries},
    {"XREVRANGE", Way::kEntries},
    {"XSETID", Way::kEntries},
    {"XTRIM", Way::kEntries},
    {"ZADD", Way::kMembers},
    {"ZCARD", Way::kSize},
    {"ZCOUNT", Way::kRanks},
    {"ZINCRBY", Way::kSecond},
    {"ZLEXCOUNT", Way::kRanks},
    {"ZMSCORE", Way::kArguments},
    {"ZPOPMAX", Way::kRanks},
    {"ZPOPMIN", Way::kRanks},
    {"ZRANDMEMBER", Way::kDraw},
    {"ZRANGE", Way::kRanks},
    {"ZRANGEBYLEX", Way::kRanks},
    {"ZRANGEBYSCORE", Way::kRanks},
    {"ZRANGESTORE", Way::kRanks},
    {"ZRANK", Way::kRankOfFirst},
    {"ZREM", Way::kArguments},
    {"ZREMRANGEBYLEX", Way::kRanks},
    {"ZREMRANGEBYRANK", Way::kRanks},
    {"ZREMRANGEBYSCORE", Way::kRanks},
    {"ZREVRANGE", Way::kRanks},
    {"ZREVRANGEBYLEX", Way::kRanks},
    {"ZREVRANGEBYSCORE", Way::kRanks},
    {"ZREVRANK", Way::kRankOfFirst},
    {"ZSCAN", Way::kScan},
    {"ZSCORE", Way::kFirst},
});
static_assert(std::ranges::is_sorted(kWays, {}, &WayOf::name));

// Up to so many elements Redis could keep them in one of its smaller encodings.
constexpr size_t kPackedMax = 512;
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

Reach ReachBy(Way way, Words words, size_t size) {
  const Words arguments = words.subspan(1);
  const auto number = [&](size_t at) -> int64_t {
    return at < arguments.size() ? ParseInteger(arguments[at]).value_or(0) : 0;
  };
  const size_t popped =
      arguments.empty() ? 1 : static_cast<size_t>(std::max<int64_t>(number(0), 1));
  switch (way) {
    case Way::kArguments:
      return Named({arguments.begin(), arguments.end()});
    case Way::kFirst:
    case Way::kSecond: {
      const size_t at = way == Way::kFirst ? 0 : 1;
      return at < arguments.size() ? Named({arguments[at]}) : Named({});
    }
    case Way::kFields: {
      Reach fields = Named({});
      for (size_t at = 0; at < arguments.size(); at += 2) fields.names.push_back(arguments[at]);
      return fields;
    }
    case Way::kMembers: {
      Reach members = Named({});
      for (size_t at = arguments.size(); at > 1; at -= 2)
        members.names.push_back(arguments[at - 1]);
      return members;
    }
    case Way::kSize:
      return {.kind = Reach::Kind::kSize};
    case Way::kTraits:
      return {.kind = size > kPackedMax ? Reach::Kind::kSize : Reach::Kind::kAll};
    case Way::kPushLeft:
      return EndsOf(1, 0);
    case Way::kPushRight:
      return EndsOf(0, 1);
    case Way::kPopLeft:
      return EndsOf(popped, 0);
    case Way::kPopRight:
      return EndsOf(0, popped);
    case Way::kBothEnds:
      return EndsOf(1, 1);
    case Way::kIndex:
    case Way::kReplace:
      return words.size() < 2 ? EndsOf(0, 0) : ReachOfRange(words, 1, size, way == Way::kReplace);
    case Way::kRange:
      return words.size() < 3 ? EndsOf(0, 0) : ReachOfRange(words, 2, size);
    case Way::kTrim: {
      const Range kept = RangeOf(number(0), number(1), size);
      if (kept.size() == 0) return EndsOf(0, 0);
      return EndsOf(static_cast<size_t>(kept.first), size - static_cast<size_t>(kept.last) - 1);
    }
    case Way::kDraw: {
      // A negative count draws with repetition, from all.
      const int64_t count = arguments.empty() ? 1 : number(0);
      if (count < 0 || std::cmp_greater_equal(count, size)) return {};
      return {.kind = Reach::Kind::kSome, .count = static_cast<size_t>(count)};
    }
    case Way::kScan:
      return ReachOfScan(words);
    case Way::kEntries:
      return {.kind = Reach::Kind::kEntries};
    case Way::kRanks:
      return {.kind = Reach::Kind::kRanks};
    case Way::kRankOfFirst:
      return {.kind = Reach::Kind::kRanks, .names = {arguments.empty() ? "" : arguments[0]}};
  }
  return {};
}

}  // namespace

Reach ReachOf(Words words, size_t size) {
  std::string name(words.front());
  std::ranges::transform(name, name.begin(), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  const auto entry = std::ranges::lower_bound(kWays, std::string_view(name), {}, &WayOf::name);
  return entry == kWays.end() || entry->name != name ? Reach() : ReachBy(entry->way, words, size);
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
