// Decides which members a backup includes. It leaves out those that fail, for as long as the others
// hold every acknowledged write (ring/coverage.h). Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "ring/coverage.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/health.h"
#include "tools/backup/catalog/backup_notes.h"

namespace eddy::tools {

class BackupMembers {
 public:
  // Without `rules`, which old nodes do not report, only the operator can leave out a member.
  BackupMembers(const std::vector<insight::NodeView>& members,
                std::optional<insight::BucketRules> rules);
  BackupMembers(const BackupMembers&) = delete;
  BackupMembers& operator=(const BackupMembers&) = delete;

  // False if no such member is included.
  bool LeaveOut(const std::string& name);
  // kUnavailable names the buckets of which the included members may lack writes.
  [[nodiscard]] Status CheckCoverage() const;
  // Empty if the nodes do not tell this user their buckets.
  CoverageByBucket Coverage() const;
  bool CoversAnyBucket() const;
  bool CanSpareAnyOne() const;

  const std::vector<wire::MemberStatus>& included() const { return included_; }
  const std::vector<wire::MemberStatus>& left_out() const { return left_out_; }
  std::vector<ring::Layout> Layouts() const;

 private:
  struct Need {
    const insight::BucketClass* buckets = nullptr;
    ring::PartitionCoverage coverage;
  };

  // Null if all needs are met, also without that member.
  const Need* UnmetNeed(NodeId absent) const;

  const std::optional<insight::BucketRules> rules_;
  std::vector<Need> needs_;  // they point into rules_
  std::vector<wire::MemberStatus> included_;
  std::vector<wire::MemberStatus> left_out_;
  std::set<NodeId> whole_;  // the included members that have all that they have acknowledged
};

}  // namespace eddy::tools
