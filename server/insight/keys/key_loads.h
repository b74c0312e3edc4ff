// Which keys the clients of a cluster ask for most, from what its nodes say of their own clients
// (the admin call keys.top). Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

namespace eddy::insight {

// Rates are a second, over the last minute.
struct KeyLoad {
  std::string bucket;
  std::string key;  // its beginning, where it is longer than nodes say
  uint64_t key_bytes = 0;
  double reads = 0;
  double writes = 0;
  uint64_t bytes = 0;  // that one request brought or found, at most

  double requests() const { return reads + writes; }
};

struct KeyLoads {
  double requests = 0;        // for all keys
  std::vector<KeyLoad> keys;  // most requests first

  // Of all requests, 0 to 1.
  double ShareOf(const KeyLoad& key) const { return requests > 0 ? key.requests() / requests : 0; }
};

// One answer of each node. Throws what the JSON library throws where one is not as it should be.
KeyLoads MergeKeyLoads(const std::vector<nlohmann::ordered_json>& answers);

}  // namespace eddy::insight
