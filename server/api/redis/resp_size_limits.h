// The size limit and eviction policy of each Redis database, which clients know as maxmemory and
// maxmemory-policy. Loop thread only.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/cluster/settings.h"
#include "node/routing/bucket.h"

namespace eddy::server {

class RespSizeLimits {
 public:
  struct Limit {
    uint64_t bytes = 0;
    node::EvictionPolicy policy = node::EvictionPolicy::kNoEviction;

    bool evicts() const { return bytes > 0 && policy != node::EvictionPolicy::kNoEviction; }
    friend bool operator==(const Limit&, const Limit&) = default;
  };

  // `configured`: the settings of buckets by the configuration file, which apply until the members
  // have decided any.
  void Follow(const node::BucketTable& buckets, const cluster::Settings& settings,
              const std::map<std::string, std::string>& configured);

  const Limit& Of(uint32_t database) const { return databases_[database].limit; }
  // The changes that give the database this limit. Databases 1 to 15 inherit from database 0 of the
  // cluster port, as on one Redis server. Database 0 of the standalone port is another server's to
  // its clients, so it keeps what it has.
  std::vector<cluster::SettingsChange> ChangesFor(uint32_t database, const Limit& limit) const;

 private:
  struct Database {
    Limit limit;
    cluster::Settings::Value setting;  // its own properties, if it has any
  };

  cluster::SettingsChange ChangeOf(uint32_t database, const Limit& limit) const;

  std::array<Database, node::BucketTable::kStandaloneDatabase + 1> databases_;
};

}  // namespace eddy::server
