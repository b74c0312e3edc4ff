// What a client wants to do, in the terms that ACL rules are written in: a command, the keys that
// it uses and the channels that it names. Plain values that borrow their strings.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace eddy::access {

// Of commands; a command may be of several.
enum Category : uint32_t {
  kRead = 1 << 0,
  kWrite = 1 << 1,
  kString = 1 << 2,
  kKeyspace = 1 << 3,
  kConnection = 1 << 4,
  kAdmin = 1 << 5,
  kDangerous = 1 << 6,
  kFast = 1 << 7,
  kSlow = 1 << 8,
  kHash = 1 << 9,
  kSet = 1 << 10,
  kSortedSet = 1 << 11,
  kList = 1 << 12,
  kBitmap = 1 << 13,
  kPubSub = 1 << 14,
  kTransaction = 1 << 15,
  kScripting = 1 << 16,
  kBlocking = 1 << 17,
  kStream = 1 << 18,
  kGeo = 1 << 19,
  kHyperLogLog = 1 << 20,
};
inline constexpr std::array<std::string_view, 21> kCategoryNames = {
    "read",   "write",       "string",    "keyspace", "connection", "admin", "dangerous",
    "fast",   "slow",        "hash",      "set",      "sortedset",  "list",  "bitmap",
    "pubsub", "transaction", "scripting", "blocking", "stream",     "geo",   "hyperloglog"};

// A command as rules name it: in lower case, "client|list" for a subcommand.
struct Command {
  std::string_view name;
  uint32_t categories = 0;
  std::string_view first_argument = {};  // for a rule such as +select|0
};

// The permission that a key needs. kMetadata (existence, type, length) is granted by any pattern
// that matches the key, as in Redis.
enum class Touch : uint8_t { kMetadata = 0, kReads = 1, kWrites = 2, kBoth = 3 };

struct KeyUse {
  std::string_view bucket;  // empty, with every_key: all buckets
  std::string_view key;
  Touch touch = Touch::kReads;
  bool every_key = false;
};

struct Request {
  Command command;
  std::span<const KeyUse> keys = {};
  std::span<const std::string_view> channels = {};
  bool channels_are_patterns = false;
  // The batch or transaction of which `command` is one action. The rules must then allow one of the
  // two, and deny neither. The -@all with which a user begins does not count as denying.
  const Command* within = nullptr;
};

// The first part of a request that is not allowed. A greater refusal got further.
struct Refusal {
  enum class Part : uint8_t { kCommand, kKey, kChannel };
  Part part = Part::kCommand;
  size_t index = 0;  // in the request's keys or channels

  friend auto operator<=>(const Refusal&, const Refusal&) = default;
};

}  // namespace eddy::access
