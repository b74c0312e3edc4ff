// The invariants of Redis commands, by name.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace eddy::sim {

enum class Rule : uint8_t {
  kElements,      // an element leaves a list only into a reply or another list
  kBatches,       // a transaction or script is stored whole or not at all
  kMoves,         // so are SMOVE, MSET and MSETNX, unless refused; LMOVE loses nothing
  kRefusals,      // a retriable error means that nothing changed
  kOrder,         // a connection's commands in one hash slot take effect in order
  kOverwrites,    // SET replaces all that was acknowledged before it, and no clearly later change
  kLinearizable,  // all commands on a key, while all nodes see each other
  kHandover,      // the same through orderly stops and changes of members
  kWaiting,       // blocked clients are served soon, and in the order of their arrival
  kFeed,          // a change feed covers every change
  kAdditions,     // adding an existing member wins over a concurrent removal
  kRemovals,      // a removed element does not return because a leader has looked at it
  kDeletes,       // a large collection is deleted whole or not at all
  kEvictions,     // a cache fits its limit, and no older value of an evicted key returns
  kCounts,        // DBSIZE is exact at rest
  kChunks,        // a linearizable collection changes atomically, whichever chunks it lies in
  kOnce,          // a command takes effect once, also if it is resent after its leader's crash
  kExpiries,      // changing an expiry restores no value, and one wrong clock expires no key
  kTokens,        // fencing tokens increase
  kTimeLimits,    // no request waits or runs for longer than docs/reference/limits.md says
  kMessages,      // a subscriber or tracking client gets everything in order, or is disconnected
};
inline constexpr size_t kRules = 21;
inline constexpr std::array<std::string_view, kRules> kRuleNames = {
    "elements", "batches", "moves", "refusals",  "order",    "overwrites",  "linearizable",
    "handover", "waiting", "feed",  "additions", "removals", "deletes",     "evictions",
    "counts",   "chunks",  "once",  "expiries",  "tokens",   "time-limits", "messages"};

}  // namespace eddy::sim
