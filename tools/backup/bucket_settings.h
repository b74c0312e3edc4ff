// What a cluster's buckets are told: the values under [bucket_defaults] and [bucket.NAME] of its
// nodes' configuration. They travel with a backup, in a file beside its manifest
// (docs/reference/disk-formats.md). Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"

namespace eddy::tools {

inline constexpr const char* kBucketsFileName = "buckets.json";
inline constexpr uint64_t kBucketsFormat = 1;

class BucketSettings {
 public:
  // By setting, its value as the configuration has it: 3, true, "lww". What is not set is absent.
  using Values = std::map<std::string, std::string>;

  // By bucket, the properties that it does not inherit; the empty name has the defaults.
  using Own = std::map<std::string, Values>;

  BucketSettings() = default;
  explicit BucketSettings(const Own& own);
  // Of a node's answer to config.show. Throws what the JSON library throws where it is not one.
  explicit BucketSettings(const nlohmann::ordered_json& shown);

  // The bucket whose properties this one inherits: "redis" for the other Redis databases, and
  // otherwise the empty name of the defaults.
  static std::string ParentOf(std::string_view bucket);

  // Whether anything is known of them.
  bool known() const { return !defaults_.empty(); }
  const Values& Of(std::string_view bucket) const;
  // Where nothing is known: as buckets are that nobody has told anything.
  bool LastWriterWins(std::string_view bucket) const;
  bool Closed(std::string_view bucket) const;
  // By a vote on each key. A database with a log has the records of an eventual bucket.
  bool Linearizable(std::string_view bucket) const;
  bool HasLog(std::string_view bucket) const;
  // How long a value lives that says nothing of it; zero: for ever.
  std::chrono::milliseconds TtlOf(std::string_view bucket) const;
  bool ValuesExpire(std::string_view bucket) const { return TtlOf(bucket).count() > 0; }

  // The value without its quotes; empty if it is not set.
  std::string TextOf(std::string_view bucket, std::string_view property) const;
  // 0 if it is not set.
  uint64_t NumberOf(std::string_view bucket, std::string_view property) const;

  struct RegionShare {
    std::string region;
    uint64_t n = 0;  // replicas there

    friend bool operator==(const RegionShare&, const RegionShare&) = default;
  };
  // The regions to which the bucket is restricted; empty if it is not.
  std::vector<RegionShare> RegionsOf(std::string_view bucket) const;

  // The fewest properties that give these settings.
  Own OwnProperties() const;
  // These two also accept the bucket of a table. `region` is as layouts store it.
  size_t ReplicasIn(std::string_view bucket, const std::string& region) const;
  // How many of a region's replicas acknowledge a write; 0 if it has none.
  size_t WriteQuorum(std::string_view bucket, size_t replicas) const;
  // The fewest replicas that acknowledge a write to any bucket, in a cluster of so many machines.
  size_t WriteQuorumMin(size_t machines) const;

  // The text of the file. kWrongCluster for a newer format; kCorruption for anything else.
  std::string Encode() const;
  [[nodiscard]] static Result<BucketSettings> Decode(std::string_view text);

  // One text for each bucket whose properties differ in `now`; only for `bucket`, if it is given.
  std::vector<std::string> DifferencesFrom(const BucketSettings& now,
                                           const std::string& bucket = {}) const;

  friend bool operator==(const BucketSettings&, const BucketSettings&) = default;

 private:
  Values defaults_;
  Values logged_;  // of the databases without properties, if they have logs
  std::map<std::string, Values, std::less<>> named_;
};

}  // namespace eddy::tools
