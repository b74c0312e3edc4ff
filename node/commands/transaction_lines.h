// Lets the transactions that name the same key first begin one after the other. Side by side they
// would mostly meet each other's locks, and start again after a pause. Nothing but speed depends on
// it: a transaction may begin before its turn. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace eddy::node {

class TransactionLines {
 public:
  // True: it is the transaction's turn.
  bool Enter(const std::string& key, uint64_t transaction) {
    const auto line = lines_.try_emplace(key).first;
    places_[transaction] = {line, line->second.insert(line->second.end(), transaction)};
    return line->second.size() == 1;
  }
  // The transaction has ended, and this operation releases its keys. It takes over its place.
  void Replace(uint64_t transaction, uint64_t finish) {
    auto place = places_.extract(transaction);
    if (place.empty()) return;
    place.key() = *place.mapped().entry = finish;
    places_.insert(std::move(place));
  }
  // Returns who has the turn now because of that; 0: nobody.
  uint64_t Leave(uint64_t id) {
    const auto place = places_.extract(id);
    if (place.empty()) return 0;
    const auto [line, entry] = place.mapped();
    const bool was_first = entry == line->second.begin();
    line->second.erase(entry);
    if (!line->second.empty()) return was_first ? line->second.front() : 0;
    lines_.erase(line);
    return 0;
  }
  // Those that wait behind the transaction, in their order, and so many at most.
  std::vector<uint64_t> Behind(uint64_t transaction, size_t most) const {
    std::vector<uint64_t> behind;
    const auto place = places_.find(transaction);
    if (place == places_.end()) return behind;
    const auto& [line, entry] = place->second;
    for (auto next = std::next(entry); next != line->second.end() && behind.size() < most; ++next) {
      behind.push_back(*next);
    }
    return behind;
  }
  // Ends the line if it is this transaction's turn, and returns all that were in it.
  std::list<uint64_t> Dissolve(uint64_t transaction) {
    const auto place = places_.find(transaction);
    if (place == places_.end() || place->second.line->second.front() != transaction) return {};
    std::list<uint64_t> all = std::move(lines_.extract(place->second.line).mapped());
    for (const uint64_t id : all) places_.erase(id);
    return all;
  }

 private:
  using Lines = std::map<std::string, std::list<uint64_t>, std::less<>>;  // by encoded key
  struct Place {
    Lines::iterator line;
    std::list<uint64_t>::iterator entry;
  };

  Lines lines_;
  std::map<uint64_t, Place> places_;
};

}  // namespace eddy::node
