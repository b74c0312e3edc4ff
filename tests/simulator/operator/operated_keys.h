// The clients of tests/simulator/operator/operator_world.h, and what is promised to them. They put
// new keys, and overwrite and delete earlier ones. A key's next write follows only an acknowledged
// one, so its history is a sequence of which only the last write may have an unknown outcome.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/record/record.h"
#include "tests/simulator/operator/operated_cluster.h"

namespace eddy::sim {

// With fallback nodes, without them, linearizable, and with a replicated log.
inline constexpr std::array<const char*, 4> kOperatedBuckets = {"carts", "strict", "locks",
                                                                "redis:1"};
inline constexpr std::array<const char*, 2> kEventualBuckets = {"carts", "strict"};

class OperatedKeys {
 public:
  struct Key {
    std::string bucket;
    std::string name;
    // Of its writes, in their order. An empty one is a delete, and the last.
    std::vector<std::string> values = {};
    size_t acknowledged = 0;   // so many of them
    std::string context = {};  // of the last reply
    bool is_excused = false;
    bool is_in_one_zone = false;  // perhaps: some node has acknowledged such a write
    bool is_reaped = false;       // some node has removed the tombstone of its delete

    bool IsEventual() const;
    // Whether this copy has the key's last write.
    bool IsLastIn(const lattice::Record& copy) const;
  };

  explicit OperatedKeys(OperatedCluster* cluster) : cluster_(*cluster) {}

  // A put of a new key.
  wire::ClientRequest NewWrite(const std::string& bucket, std::optional<uint32_t> partition = {});
  // Overwrites or deletes an earlier key; nullopt: the bucket has none that may be written again.
  std::optional<wire::ClientRequest> Rewrite(const std::string& bucket);
  // Requires at most one request for each key.
  std::vector<wire::ClientReply> Send(const std::vector<OperatedCluster::Request>& requests);
  // Through random members: one new key in each bucket, and one earlier key.
  void Write();

  // These keys may have lost any write. Returns how many were not excused before.
  size_t Excuse(const std::function<bool(const Key&)>& may_be_lost);
  void NoteReaped(std::string_view encoded_key);

  // By encoded key: those of kEventualBuckets whose last write must not be lost without a mark.
  std::map<std::string, Key> PromisedEventualKeys() const;
  // Requires a healthy cluster.
  void ReadBack();

 private:
  // Empty if the reply is right.
  static std::string WrongIn(const Key& key, const wire::ClientReply& reply);
  void AwaitValues(std::vector<const Key*> keys);
  void CheckReapedKeys();

  OperatedCluster& cluster_;
  std::map<std::string, Key, std::less<>> keys_;  // by encoded key
  uint64_t names_ = 0;
};

}  // namespace eddy::sim
