#include "tools/ctl/cluster/layout_plan.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "base/text/text.h"
#include "server/insight/layout_estimates.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/free_space.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/replica_plan.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/data/bucket_losses.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/recovery_calls.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// The bytes that a replica of a partition has on average, over the members that answer; nothing
// where none does that holds any. `plan` says how many replicas each has.
// Colocated databases are not part of the average: their `bytes` are added to the plan.
std::optional<uint64_t> BytesOfReplica(const GlobalOptions& global, const wire::NodeStatus& status,
                                       Json* plan) {
  constexpr uint64_t kWorthSamplingBytes = 1 << 20;
  bool all_answer = true;
  std::map<std::string, uint64_t> held;
  for (const Json& member : plan->at("members")) {
    held[member.at("name").get<std::string>()] = member.at("replicas_before").get<uint64_t>();
  }
  uint64_t bytes = 0;
  uint64_t replicas = 0;
  for (const auto& answer : AskStatusOfAll(global, AddressesOfMembers(status))) {
    all_answer = all_answer && answer.has_value();
    if (!answer) continue;
    bytes += answer->data_bytes;
    replicas += held[answer->name];
  }
  if (replicas == 0) return std::nullopt;
  if (all_answer && bytes >= kWorthSamplingBytes && plan->contains("databases")) {
    for (Json& database : plan->at("databases")) {
      const uint64_t size = EstimateBytes(global, status, database.at("name").get<std::string>());
      database["bytes"] = size;
      bytes -= std::min(bytes, size * database.at("replicas").get<uint64_t>());
    }
  }
  return bytes / replicas;
}

// Replaces the plan's list of databases with `database_bytes` in the moves that carry them.
void FoldDatabasesIntoMoves(Json* plan) {
  Json& moves = plan->at("moves");
  for (const Json& database : plan->value("databases", Json::array())) {
    const uint64_t bytes = database.value("bytes", uint64_t{0});
    if (bytes == 0) continue;
    for (const Json& own : database.at("moves")) {
      auto same = std::find_if(moves.begin(), moves.end(), [&](const Json& move) {
        return move.at("from") == own.at("from") && move.at("to") == own.at("to");
      });
      Json& carrier = same != moves.end() ? *same : moves.emplace_back(own);
      carrier["database_bytes"] = carrier.value("database_bytes", uint64_t{0}) + bytes;
    }
  }
  plan->erase("databases");
}

void WarnOfFullDisks(const GlobalOptions& global, const wire::NodeStatus& status, Json* plan) {
  const SpaceShortage shortage = FindSpaceShortage(global, status, insight::BytesReceivedIn(*plan));
  for (const std::string& warning : shortage.warnings) plan->at("warnings").push_back(warning);
  if (!shortage.full.empty()) (*plan)["full_nodes"] = shortage.full;
  insight::WarnOfSmallNewNodes(plan);
}

void WarnOfShorterRecovery(const GlobalOptions& global, const wire::NodeStatus& status,
                           Json* plan) {
  const std::vector<std::string> leaving = insight::LeavingIn(*plan);
  if (leaving.empty()) return;
  const auto recovery = AskRecovery(global, status, leaving);
  if (!recovery || !recovery->value("leaving_shortens", false)) return;
  plan->at("warnings").push_back(insight::SayShorterRecovery(leaving));
}

void PrintPlan(const Output& output, const Json& plan) {
  output.Line(fmt::format("Layout {}: {}", plan.at("version").get<uint64_t>(),
                          fmt::join(plan.at("changes").get<std::vector<std::string>>(), ", ")));
  const auto percent = [](const Json& share) {
    return fmt::format("{:.1f}%", share.get<double>());
  };
  std::vector<std::vector<std::string>> rows = {
      {"node", "zone", "weight", "share now", "share after", "change"}};
  const bool has_regions = plan.at("members").front().contains("region");
  if (has_regions) rows.front().insert(rows.front().begin() + 1, "region");
  for (const Json& member : plan.at("members")) {
    const std::string zone = member.at("zone").get<std::string>();
    rows.push_back({member.at("name").get<std::string>(), zone.empty() ? "-" : zone,
                    fmt::format("{}", member.at("weight").get<uint64_t>()),
                    percent(member.at("percent_before")), percent(member.at("percent_after")),
                    member.at("change").get<std::string>()});
    if (has_regions) rows.back().insert(rows.back().begin() + 1, member.value("region", ""));
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  output.Line("");
  rows = {{"from", "to", "partitions", "about"}};
  for (const Json& move : plan.at("moves")) {
    const Json& bytes = move.at("bytes");
    rows.push_back({move.at("from").get<std::string>(), move.at("to").get<std::string>(),
                    fmt::format("{}", move.at("partitions").get<uint64_t>()),
                    bytes.is_number() ? FormatBytes(bytes.get<uint64_t>()) : "-"});
  }
  if (rows.size() > 1) {
    for (const std::string& line : FormatTable(rows)) output.Line(line);
  }
  for (const std::string& line : insight::SayMoves(plan)) output.Line(line);
  PrintVerdict(output, plan);
  for (const Json& warning : plan.at("warnings")) {
    output.Line("Warning: " + warning.get<std::string>());
  }
}

// The share of the buckets' partitions whose replicas are all on these members. Requires a cluster
// with one region.
double ShareOnlyOn(const insight::BucketRules& rules, const insight::BucketClass& buckets,
                   const std::set<std::string>& lost) {
  const ring::Layout& layout = rules.layouts[rules.reading];
  const auto shares = insight::SharesOf(rules, buckets);
  if (shares.empty()) return 0;
  const auto is_lost = [&](ring::PartitionId partition) {
    return std::ranges::all_of(layout.PreferenceList(partition, shares.front().replicas),
                               [&](ring::MemberIndex member) {
                                 return lost.contains(layout.members()[member.value].name);
                               });
  };
  if (buckets.partition) return is_lost(*buckets.partition) ? 1 : 0;
  uint32_t count = 0;
  for (uint32_t partition = 0; partition < layout.partition_count(); ++partition) {
    if (is_lost({partition})) ++count;
  }
  return static_cast<double>(count) / layout.partition_count();
}

// Adds a warning for each bucket that has keys only on the members that the plan removes. The
// nodes themselves warn of the buckets of a lost region.
void WarnOfLostKeys(const GlobalOptions& global, const wire::NodeStatus& status, Json* plan) {
  std::set<std::string> lost;
  for (const Json& member : plan->at("members")) {
    if (member.at("change") == "removed") lost.insert(member.at("name").get<std::string>());
  }
  if (lost.empty() || status.regions.size() > 1) return;
  const auto terms = AskTerms(global);
  if (!terms) return;
  const BucketSettings& buckets = terms->buckets;
  const auto rules = AskBucketRules(global, status, AskMemberViews(global, status));
  if (!rules) return;
  const auto may_lose = [&](const insight::BucketClass& each) {
    return ShareOnlyOn(*rules, each, lost) > 0;
  };
  if (std::ranges::none_of(rules->classes, may_lose)) return;
  for (const auto& [bucket, usage] :
       EstimateUsage(global, status, buckets).value_or(UsageByBucket())) {
    const insight::BucketClass* const own = insight::FindClass(*rules, bucket);
    const double share = own == nullptr ? 0 : ShareOnlyOn(*rules, *own, lost);
    if (share == 0) continue;
    const auto part = [&](uint64_t all) {
      return static_cast<uint64_t>(std::ceil(share * static_cast<double>(all)));
    };
    plan->at("warnings")
        .push_back(fmt::format("Bucket {} loses about {} without a handover, because {:.0f}% of "
                               "its partitions have no other replica.",
                               Quoted(bucket), SayKeys(part(usage.keys), part(usage.bytes)),
                               100 * share));
  }
}

}  // namespace

Result<Json> AskPlan(const GlobalOptions& global, const wire::NodeStatus& status,
                     const std::string& call, const Json& arguments, bool confirmed) {
  auto plan = AskJson(global, AddressOfSelf(status), call, arguments);
  if (!plan) return std::unexpected(plan.error());
  try {
    if (!confirmed) WarnOfLostKeys(global, status, &*plan);
    const auto bytes_of_replica = BytesOfReplica(global, status, &*plan);
    FoldDatabasesIntoMoves(&*plan);
    Json estimated = insight::WithEstimates(*std::move(plan), bytes_of_replica);
    WarnOfFullDisks(global, status, &estimated);
    WarnOfShorterRecovery(global, status, &estimated);
    return estimated;
  } catch (const Json::exception&) {
    return std::unexpected(kUnreadable);
  }
}

void PrintVerdict(const Output& output, const Json& plan) {
  if (plan.contains("headline"))
    output.Line("Verdict with this change: " + plan.value("headline", ""));
  if (plan.contains("waits_for"))
    output.Line(fmt::format("The change waits for {}.", plan.value("waits_for", "")));
  for (const std::string& change : plan.value("waiting", std::vector<std::string>()))
    output.Line(change + ".");
}

void WarnOfMissingMajority(const Output& output, const Json& plan) {
  if (!plan.contains("lacks_majority")) return;
  output.Aside(fmt::format("Warning: {}", insight::kLacksMajority));
}

Status CheckCanFinish(const Json& plan) {
  if (!plan.contains("full_nodes") || plan.contains("waiting")) return {};
  for (const Json& member : plan.at("members")) {
    // These are the ways out of trouble.
    if (member.at("change") == "joins" || member.at("change") == "removed") return {};
  }
  return Fail(Code::kConflict,
              fmt::format("nothing was changed: there is no room for the data on {}; free disk "
                          "space or add a node first",
                          fmt::join(plan.at("full_nodes").get<std::vector<std::string>>(), ", ")));
}

void ShowPlan(const Output& output, const Json& plan, bool is_answer) {
  if (output.json()) {
    if (is_answer) output.Json(plan);
  } else if (is_answer || !output.quiet()) {
    PrintPlan(output, plan);
  }
}

}  // namespace eddy::tools
