// Corrupt records that no other replica can repair: which buckets they may belong to, and the file
// that remembers them until the cluster has marked them (server/admin/changes/loss_marker.h).
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "server/insight/verdict/bucket_rules.h"
#include "storage/damage.h"

namespace eddy::server {

// What the other replicas in a node's region cannot repair.
struct Unrepairable {
  // The buckets without another replica, as in BucketClass::names. The keys of a corrupt
  // block are unknown, so not each of them need have lost records.
  std::vector<std::string> buckets = {};
  bool needs_other_regions = false;  // some bucket has its other replicas only there
  std::vector<storage::TokenRange> dropped = {};
};

// `dropped`: the hash slots in which the member `self` has dropped records of unknown buckets.
// Without any, only a member that is alone in its region has findings. Requires rules with names.
Unrepairable FindUnrepairable(const insight::BucketRules& rules, NodeId self,
                              const std::vector<storage::TokenRange>& dropped);

// The buckets whose loss is not marked yet. Loop thread only.
class LostRecords {
 public:
  // Reads what an earlier process has left.
  explicit LostRecords(const std::string& data_dir);

  // Durable on return. After an error, only this process remembers them.
  [[nodiscard]] Status Add(const Unrepairable& found);
  void Clear();

  const std::set<std::string>& buckets() const { return buckets_; }
  // Not in the file, because the slots stay damaged until the mark, and so are found again.
  const std::set<uint32_t>& dropped() const { return dropped_; }

 private:
  std::string path_;
  std::set<std::string> buckets_;
  std::set<uint32_t> dropped_;
};

}  // namespace eddy::server
