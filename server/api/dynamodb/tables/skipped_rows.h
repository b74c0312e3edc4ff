// Finds the tables whose queries and scans mostly skip tombstones, for eddyctl doctor. That happens
// when a table serves as a queue and is always read from its start. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace eddy::server {

class SkippedRows {
 public:
  // A page that skips fewer takes only milliseconds.
  static constexpr size_t kRowsMin = 1000;
  // As long as the tombstone of an item stays.
  static constexpr std::chrono::minutes kRememberedFor{10};

  void NotePage(MonotonicTime now, std::string_view table, size_t items, size_t skipped) {
    const bool is_wasteful = skipped >= kRowsMin && skipped > items;
    if (is_wasteful) {
      std::erase_if(tables_, [&](const auto& each) { return each.second.HasLapsed(now); });
      Tally& tally = tables_[std::string(table)];
      tally.lead = std::min(tally.lead + 1, kLeadMax);
      tally.at = now;
    } else if (const auto found = tables_.find(table); found != tables_.end()) {
      if (--found->second.lead == 0) tables_.erase(found);
    }
  }

  // The names of the tables in which most of the recent pages were wasteful.
  std::vector<std::string> Tables(MonotonicTime now) const {
    std::vector<std::string> names;
    for (const auto& [name, tally] : tables_) {
      if (tally.lead >= kLeadMin && !tally.HasLapsed(now)) names.push_back(name);
    }
    return names;
  }

 private:
  static constexpr uint32_t kLeadMin = 3;
  static constexpr uint32_t kLeadMax = 20;

  struct Tally {
    uint32_t lead = 0;  // of the wasteful pages over the others
    MonotonicTime at;   // of the last wasteful one

    bool HasLapsed(MonotonicTime now) const { return now >= at + kRememberedFor; }
  };

  std::map<std::string, Tally, std::less<>> tables_;
};

}  // namespace eddy::server
