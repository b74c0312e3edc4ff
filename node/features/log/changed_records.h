// The records that one entry of a replicated log changes (node/features/log/log_entry.h). Every
// command looks for its key in the entries that are not applied yet, so they are found by hash.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/hash_index.h"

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

  // Not the key's token, which the chunks of a collection share.
  static uint64_t HashOf(std::string_view key) { return Hash64(key); }

  // The change of the encoded key, which keeps its address. Only a new one takes `before`.
  Change& Add(std::string&& key, std::string&& before) {
    const uint64_t hash = HashOf(key);
    if (Change* const known = Seek(key, hash)) return *known;
    index_.Add(hash, in_order_.size());
    Entry& entry = *in_order_.emplace_back(std::make_unique<Entry>(std::move(key), Change()));
    entry.second.other = std::move(before);
    return entry.second;
  }
  // Null: the key has none.
  const Change* Find(std::string_view key) const { return Seek(key, HashOf(key)); }
  const Change* Find(std::string_view key, uint64_t hash) const { return Seek(key, hash); }
  // Pairs of key and change, in the order in which the keys were first added.
  auto All() const {
    return std::views::transform(in_order_, [](const auto& change) -> auto& { return *change; });
  }

  size_t size() const { return in_order_.size(); }
  bool empty() const { return in_order_.empty(); }

 private:
  using Entry = std::pair<const std::string, Change>;

  Change* Seek(std::string_view key, uint64_t hash) const {
    const size_t found = index_.Find(hash, [&](size_t at) { return in_order_[at]->first == key; });
    return found == HashIndex::kAbsent ? nullptr : &in_order_[found]->second;
  }

  std::vector<std::unique_ptr<Entry>> in_order_;
  HashIndex index_;
};

}  // namespace eddy::node
