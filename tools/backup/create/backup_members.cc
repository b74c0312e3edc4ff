#include "tools/backup/create/backup_members.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/recovery_window.h"

namespace eddy::tools {

BackupMembers::BackupMembers(const std::vector<insight::NodeView>& members,
                             std::optional<insight::BucketRules> rules)
    : rules_(std::move(rules)) {
  for (const insight::NodeView& view : members) {
    included_.push_back(view.member);
    const bool has_gaps = insight::CounterOf(view, "now_outdated_disk").value_or(0) > 0 ||
                          insight::CounterOf(view, "now_damaged_ranges").value_or(0) > 0;
    if (!has_gaps) whole_.insert(view.member.id);
  }
  if (!rules_) return;
  for (const insight::BucketClass& buckets : rules_->classes) {
    // The rules do not say which buckets hold tables.
    for (const bool of_tables : {false, true}) {
      for (ring::PartitionCoverage& coverage :
           insight::CoverageOfClass(*rules_, buckets, of_tables)) {
        needs_.push_back({&buckets, std::move(coverage)});
      }
      if (buckets.partition) break;
    }
  }
}

bool BackupMembers::LeaveOut(const std::string& name) {
  const auto member = std::ranges::find(included_, name, &wire::MemberStatus::name);
  if (member == included_.end()) return false;
  whole_.erase(member->id);
  left_out_.push_back(*member);
  included_.erase(member);
  return true;
}

const BackupMembers::Need* BackupMembers::UnmetNeed(NodeId absent) const {
  const auto is_present = [&](const ring::Member& member) {
    return member.id != absent && whole_.contains(member.id);
  };
  for (const Need& need : needs_) {
    if (!need.coverage.IsCoveredBy(is_present)) return &need;
  }
  return nullptr;
}

Status BackupMembers::CheckCoverage() const {
  if (left_out_.empty()) return {};
  const Need* const unmet = UnmetNeed(NodeId());
  if (rules_ && unmet == nullptr && !included_.empty()) return {};
  std::vector<std::string> names;
  names.reserve(left_out_.size());
  for (const wire::MemberStatus& member : left_out_) names.push_back(member.name);
  return Fail(Code::kUnavailable,
              fmt::format("without {}, a backup may lack acknowledged writes{}", Listed(names),
                          unmet == nullptr ? ""
                                           : " of " + insight::SayBuckets(unmet->buckets->names,
                                                                          unmet->buckets->count)));
}

CoverageByBucket BackupMembers::Coverage() const {
  const auto is_present = [this](const ring::Member& member) { return whole_.contains(member.id); };
  CoverageByBucket coverage;
  for (const Need& need : needs_) {
    const insight::BucketClass& buckets = *need.buckets;
    if (buckets.names.size() != buckets.count) return {};
    const bool is_met =
        buckets.loss.empty() && (left_out_.empty() || need.coverage.IsCoveredBy(is_present));
    for (const std::string& name : buckets.names) {
      const BucketCoverage first{.is_covered = true,
                                 .shares_transactions = buckets.linearizable && !buckets.has_log};
      coverage.emplace(name, first).first->second.is_covered &= is_met;
    }
  }
  return coverage;
}

bool BackupMembers::CoversAnyBucket() const {
  const auto is_present = [this](const ring::Member& member) { return whole_.contains(member.id); };
  // A marked eventual bucket still takes writes, which a restore adds to its last good backup.
  const auto saves_marked = [&](const Need& need) {
    return !need.buckets->loss.empty() && !need.buckets->linearizable &&
           need.coverage.IsCoveredBy(is_present);
  };
  return !included_.empty() &&
         (std::ranges::any_of(needs_, saves_marked) ||
          std::ranges::any_of(Coverage(), [](const auto& each) { return each.second.is_covered; }));
}

bool BackupMembers::CanSpareAnyOne() const {
  return rules_ && std::ranges::all_of(included_, [this](const wire::MemberStatus& member) {
           return UnmetNeed(member.id) == nullptr;
         });
}

std::vector<ring::Layout> BackupMembers::Layouts() const {
  return rules_ ? rules_->layouts : std::vector<ring::Layout>();
}

}  // namespace eddy::tools
