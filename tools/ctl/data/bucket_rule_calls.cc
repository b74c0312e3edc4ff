#include "tools/ctl/data/bucket_rule_calls.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/insight/verdict/liveness.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

std::vector<insight::NodeView> AskMemberViews(const GlobalOptions& global,
                                              const wire::NodeStatus& first) {
  std::vector<wire::MemberStatus> members = MembersByName(first);
  std::vector<client::Address> addresses;
  addresses.reserve(members.size());
  for (const wire::MemberStatus& member : members) addresses.push_back(AddressOf(member));
  std::vector<Result<wire::NodeStatus>> answers = AskStatusOfAll(global, addresses);
  std::vector<insight::NodeView> views;
  views.reserve(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    views.push_back({.member = std::move(members[i]), .status = std::move(answers[i])});
  }
  return views;
}

std::optional<insight::BucketRules> AskBucketRules(const GlobalOptions& global,
                                                   const wire::NodeStatus& first,
                                                   std::vector<insight::NodeView> members) {
  std::ranges::stable_partition(
      members, [&](const insight::NodeView& view) { return view.member.id == first.node; });
  for (const insight::NodeView& view : members) {
    if (!view.ready()) continue;
    const auto answer =
        AskJson(global, AddressOf(view.member), "buckets.rules", nlohmann::ordered_json::object());
    if (answer) return insight::BucketRulesFromJson(*answer);
  }
  return std::nullopt;
}

namespace {

void RequireMajorities(insight::BucketClass* buckets) {
  buckets->sloppy = false;
  for (insight::ReplicaGroup& group : buckets->groups | std::views::join) {
    for (size_t replicas = 1; replicas <= group.quorums.size(); ++replicas) {
      group.quorums[replicas - 1] = {.r = replicas / 2 + 1, .w = replicas / 2 + 1};
    }
  }
}

std::vector<insight::BucketVerdict> AskVerdicts(const GlobalOptions& global, bool of_tables) {
  const auto first = AskStatus(global);
  if (!first) return {};
  const std::vector<insight::NodeView> views = AskMemberViews(global, *first);
  auto rules = AskBucketRules(global, *first, views);
  if (!rules) return {};
  for (insight::BucketClass& buckets : rules->classes) {
    if (of_tables && !buckets.linearizable) RequireMajorities(&buckets);
  }
  return insight::JudgeBuckets(*rules, insight::AsMembersSeeThem(views));
}

}  // namespace

std::vector<insight::BucketVerdict> AskBucketVerdicts(const GlobalOptions& global) {
  return AskVerdicts(global, /*of_tables=*/false);
}

std::vector<insight::BucketVerdict> AskTableVerdicts(const GlobalOptions& global) {
  return AskVerdicts(global, /*of_tables=*/true);
}

}  // namespace eddy::tools
