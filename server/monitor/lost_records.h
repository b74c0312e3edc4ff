// Corrupt records that no other replica can repair: which buckets they may belong to, and the file
// that keeps the loss visible until the operator has restored a backup. Any thread.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "server/insight/bucket_rules.h"
#include "storage/damage.h"

namespace eddy::server {

// What the other replicas in a node's region cannot repair.
struct Unrepairable {
  // The buckets without another replica, as "bucket carts" or "any bucket". The keys of a corrupt
  // block are unknown, so not each of them need have lost records.
  std::vector<std::string> buckets = {};
  bool needs_other_regions = false;  // some bucket has its other replicas only there
};

// `dropped`: the hash slots in which the member `self` has dropped records of unknown buckets.
// Without any, only a member that is alone in its region has findings. Requires rules with names.
Unrepairable FindUnrepairable(const insight::BucketRules& rules, NodeId self,
                              const std::vector<storage::TokenRange>& dropped);

// The file has one line for each of Unrepairable::buckets. Only the operator removes it.
std::string LostRecordsPath(const std::string& data_dir);
std::vector<std::string> ReadLostRecords(const std::string& data_dir);
// Durable on return.
[[nodiscard]] Status AddLostRecords(const std::string& data_dir,
                                    const std::vector<std::string>& buckets);

}  // namespace eddy::server
