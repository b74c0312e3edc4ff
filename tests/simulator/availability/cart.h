// One key of `eddy-sim --carts` (tests/simulator/availability/cart_world.h), and what it must hold
// after the additions that were tried on it. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "wire/client_message.h"

namespace eddy::sim {

class Cart {
 public:
  using Words = std::vector<std::string>;
  enum class Kind : uint8_t { kSiblings, kSet, kHash, kSortedSet, kHyperLogLog };
  // The state that a blind addition does not see.
  enum class Past : uint8_t { kAbsent, kAlive, kExpiring, kExpired, kOtherType };
  struct Addition {
    std::string item;
    bool increments = false;  // the element "count", in place of adding the item
  };

  static constexpr std::string_view kSiblingBucket = "carts";
  static constexpr std::string_view kCollectionBucket = "collections";

  Cart(std::string key, Random* random);

  std::string_view bucket() const { return is_collection() ? kCollectionBucket : kSiblingBucket; }
  const std::string& key() const { return key_; }
  bool is_collection() const { return kind_ != Kind::kSiblings; }
  bool refuses_additions() const { return past_ == Past::kOtherType; }

  // The commands that give a collection its past.
  std::vector<Words> Preparation() const;
  Addition DrawAddition(Random* random);
  // Requires a collection.
  Words CommandOf(const Addition& addition) const;
  // Not for an addition that was refused.
  void Note(const Addition& addition, bool is_acknowledged);

  // The value that an update writes: the items of the read's siblings, and this one.
  static std::string Merge(const wire::ClientReply& read, const std::string& item);
  // What is wrong with a read of the whole record at the end; empty: nothing.
  std::string Check(const wire::ClientReply& read, WallTime now) const;

 private:
  struct Expected {
    std::set<std::string> items;
    int64_t count = 0;
  };

  std::string CheckItems(const std::set<std::string>& items, int64_t count) const;

  std::string key_;
  Kind kind_;
  Past past_;
  size_t old_items_;
  uint64_t additions_ = 0;
  Expected least_;  // what was acknowledged
  Expected most_;   // and what has an unknown outcome
};

}  // namespace eddy::sim
