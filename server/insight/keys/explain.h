// One key on every node: who owns it, what each of them holds, what others keep for them, and
// whether that is all the same. Made of what the members answer to admin calls, for 'eddyctl
// explain' and for the node that is asked key.explain. Pure functions; those that read an answer
// throw what the JSON library throws where it is not one.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/ids.h"
#include "base/status.h"
#include "server/insight/keys/key_verdict.h"

namespace eddy::insight {

// What a node says of the key, and of the key's partition.
struct NodeOfKey {
  NodeId id;
  std::string name;
  Result<nlohmann::ordered_json> shown;  // key.show
  bool compares = false;                 // repair.status
  std::optional<uint64_t> equal_ms_ago;  // of the partition, as this owner has found it
};
void ReadRepairStatus(const nlohmann::ordered_json& said, uint32_t partition, NodeOfKey* node);

// The owners by each live layout, oldest first.
struct OwnersOfKey {
  struct ByLayout {
    uint64_t version = 0;
    std::vector<std::string> names;
  };
  uint64_t reading = 0;
  std::vector<ByLayout> layouts;

  std::set<std::string> names() const;  // by any of them
};
// `ring`: cluster.ring of the one partition.
OwnersOfKey ReadOwners(const nlohmann::ordered_json& ring);

struct KeyAsked {
  std::string bucket;
  std::string key;
  uint32_t partition = 0;
  uint64_t n = 0;
};

struct KeyExplained {
  KeyVerdict verdict;
  // Since when the partition is known to be equal on all owners; nullopt: one has not found it so
  // yet, or does not say.
  std::optional<uint64_t> proven_ms_ago;
};
KeyExplained ExplainKey(const KeyAsked& asked, const std::vector<NodeOfKey>& nodes,
                        const OwnersOfKey& owners);

// `named`: an object with the bucket and the key, to which all else is added.
nlohmann::ordered_json ToJson(nlohmann::ordered_json named, const KeyAsked& asked,
                              const std::vector<NodeOfKey>& nodes, const OwnersOfKey& owners,
                              const KeyExplained& explained);

// Of a sibling of a record with elements, quoted; empty: it has none.
std::string ElementName(const nlohmann::ordered_json& sibling);

}  // namespace eddy::insight
