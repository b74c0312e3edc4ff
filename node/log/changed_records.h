// The records that one entry of a replicated log changes (node/log/log_entry.h). Every command
// looks for its key in the entries that are not applied yet, so they are found by hash. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <ranges>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/hash.h"

namespace eddy::node {

class ChangedRecords {
 public:
  // All three are encoded.
  struct Change {
    std::string record;
    // Until LogEntry::Seal, the record before this entry. Then the difference; empty: all of
    // `record`.
    std::string other = {};
    std::string patch = {};
  };

  ChangedRecords() = default;
  ChangedRecords(ChangedRecords&&) = default;
  ChangedRecords& operator=(ChangedRecords&&) = default;

  // The change of the encoded key. Only a new one takes `before`.
  Change& Add(std::string key, std::string before) {
    const auto [change, is_new] = by_key_.try_emplace(std::move(key));
    if (is_new) in_order_.emplace_back(&*change)->second.other = std::move(before);
    return change->second;
  }
  // Null: the key has none.
  const Change* Find(std::string_view key) const {
    if (empty()) return nullptr;
    const auto change = by_key_.find(key);
    return change == by_key_.end() ? nullptr : &change->second;
  }
  // Pairs of key and change, in the order in which the keys were first added.
  auto All() const {
    return std::views::transform(in_order_, [](auto* change) -> auto& { return *change; });
  }

  size_t size() const { return in_order_.size(); }
  bool empty() const { return in_order_.empty(); }

 private:
  // Not the key's token, which the chunks of a collection share.
  struct KeyHash {
    using is_transparent = void;
    size_t operator()(std::string_view key) const { return Hash64(key); }
  };
  using ByKey = std::unordered_map<std::string, Change, KeyHash, std::equal_to<>>;  // lookup only

  ByKey by_key_;
  std::vector<ByKey::value_type*> in_order_;
};

}  // namespace eddy::node
