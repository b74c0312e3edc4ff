// How stale reads may be in each bucket, from what the nodes of a cluster say of what they have
// coordinated (the admin call staleness.show). Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

namespace eddy::insight {

// Shares are 0 to 1.
struct BucketStaleness {
  struct Predicted {
    uint64_t r = 0;
    uint64_t after_ms = 0;  // a write's answer
    double share = 0;       // of reads with this r that would not show it
  };
  std::vector<Predicted> predicted;
  std::optional<double> observed;  // of reads with r = 1
  uint64_t behind_ms = 0;          // the most that one of them was behind
  // Where the bucket has a target: the nodes that have chosen an r, by that and their reason.
  std::map<std::pair<uint64_t, std::string>, std::vector<std::string>> chosen = {};
};

// By the buckets' names. Throws what the JSON library throws where an answer is not as it should
// be.
std::map<std::string, BucketStaleness> MergeStaleness(
    const std::vector<nlohmann::ordered_json>& answers);

nlohmann::ordered_json ToJson(const BucketStaleness& bucket);
// "a read with r = 1 misses a write just answered in 1.2 % of cases, ..": a sentence without its
// full stop; empty: nothing is known.
std::string SayStaleness(const BucketStaleness& bucket);

}  // namespace eddy::insight
