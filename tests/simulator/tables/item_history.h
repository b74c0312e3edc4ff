// Whether the operations on one item of a linearizable table have an order that respects real time
// and explains every reply. A query is a read of each item in its range. A query of an index is a
// read of each item that it shows, and for each other item the claim that it lacked the index key
// at some moment of the call. So one search covers what pages and indexes promise. Pure.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulator/event_queue.h"

namespace eddy::sim {

inline constexpr size_t kIndexedAttributes = 2;

// As constructed, the item is absent.
struct ItemState {
  // An expired item may vanish at any moment. An ancient one has a time that TTL ignores.
  enum class Life : uint8_t { kEndless, kRenewed, kExpired, kAncient };

  uint64_t writer = 0;                                      // the number of the last write
  uint64_t updates = 0;                                     // since the last put
  std::array<uint8_t, kIndexedAttributes> index_keys = {};  // 0: it lacks the attribute
  Life life = Life::kEndless;

  friend auto operator<=>(const ItemState&, const ItemState&) = default;
};
std::string Describe(const ItemState& state);

struct ItemOperation {
  enum class Kind : uint8_t { kRead, kNotInIndex, kPut, kUpdate, kDelete, kCheck };
  enum class Outcome : uint8_t { kDone, kConditionFailed, kUnknown };

  Kind kind = Kind::kRead;
  Outcome outcome = Outcome::kDone;
  uint64_t number = 0;
  VirtualTime began = {};
  VirtualTime ended = {};  // a write with an unknown outcome never ends
  std::string rule = {};   // that is broken if it cannot be explained

  std::optional<uint64_t> only_after = {};  // the condition: the last write has this number
  // What a put or an update sets; of kNotInIndex, the key that was asked for.
  std::array<std::optional<uint8_t>, kIndexedAttributes> index_keys = {};
  std::optional<ItemState::Life> life = {};

  std::optional<ItemState> found = {};  // the item before it, if the reply says

  bool Changes() const {
    return kind >= Kind::kPut && kind != Kind::kCheck && outcome != Outcome::kConditionFailed;
  }
  // Of a write whose condition holds.
  ItemState AppliedTo(ItemState before) const;
};
std::string Describe(const ItemOperation& operation);

// Empty, or the rule and the first operation that no order explains. The time that it takes doubles
// with each write whose outcome is unknown.
std::string CheckItemHistory(const std::vector<ItemOperation>& history);

}  // namespace eddy::sim
