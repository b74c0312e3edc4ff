#include "tests/simulator/operator/careless_operator.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "server/config/cluster_buckets.h"
#include "server/insight/doctor/diagnosis.h"
#include "server/monitor/bucket_rules.h"
#include "tests/simulator/operator/sim_admin.h"

namespace eddy::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

CarelessOperator::CarelessOperator(Plan plan, const RunOptions& options)
    : cluster_(std::move(plan), options), checks_(&cluster_) {}

std::vector<SimNode*> CarelessOperator::AbsentMembers() {
  std::vector<SimNode*> absent;
  for (const ring::Member& member : cluster_.newest().members()) {
    if (!cluster_.NodeOf(member.id).running()) absent.push_back(&cluster_.NodeOf(member.id));
  }
  return absent;
}

void CarelessOperator::AwaitNotice() {
  cluster_.Pass(std::max(OperatorChecks::kNoticeMax - cluster_.calm_for(), Duration{}));
}

bool CarelessOperator::AwaitDecisions(uint64_t count, Duration most) {
  const auto epoch = [&] {
    uint64_t newest = 0;
    for (const SimNode* node : cluster_.All()) {
      if (node->layouts() != nullptr) newest = std::max<uint64_t>(newest, node->layouts()->epoch());
    }
    return newest;
  };
  // Short steps, because a decision may follow the one before it within milliseconds.
  constexpr milliseconds kStep{4};
  const uint64_t until = epoch() + count;
  for (Duration passed{}; passed < most && epoch() < until && !cluster_.is_broken();
       passed += kStep)
    cluster_.Pass(kStep);
  return epoch() >= until;
}

bool CarelessOperator::IsSettled() {
  const std::vector<SimNode*> members = cluster_.Members();
  const auto is_settled = [&](SimNode* node) {
    const auto waits = [](const auto& each) { return each.second.failure.empty(); };
    if (node->ready() && std::ranges::any_of(node->admin().cluster().book().orders(), waits))
      return false;
    return node->ready() && node->Settled() && !cluster_.newest().Find(node->id())->leaving &&
           node->settings().Find(server::LossList::kSetting) == nullptr &&
           node->settings().replicas_since() <= cluster_.newest().version() &&
           OperatedCluster::StateOf(*node) == OperatedCluster::StateOf(*members.front()) &&
           !node->HoldsHints();
  };
  return members.size() == cluster_.newest().members().size() &&
         std::ranges::all_of(members, is_settled);
}

void CarelessOperator::Begin() {
  for (SimNode* node : cluster_.All()) cluster_.Start(node);
  cluster_.PassUntil(seconds(10), [&] { return IsSettled(); });
  Json log = {{"log", true}};
  if (cluster_.plan().regions) log["regions"] = "default:3,r1:2";
  const Json changes = {{{"name", "bucket/carts"}, {"value", Json::object()}},
                        {{"name", "bucket/strict"}, {"value", {{"sloppy", false}}}},
                        {{"name", "bucket/locks"}, {"value", {{"consistency", "linearizable"}}}},
                        {{"name", "bucket/redis:1"}, {"value", log}}};
  SimNode* const asked = AnyMember();
  Command(asked, "settings.change", {{"changes", changes}, {"unused", kOperatedBuckets}});
  if (!cluster_.PassUntil(seconds(10),
                          [&] { return asked->settings().version() > 0 && IsSettled(); })) {
    cluster_.Wrong("the buckets were not created");
  }
  checks_.keys().Write();
}

void CarelessOperator::RunIncident() {
  if (random().Chance(1, 3)) {
    // The fault strikes while the data moves.
    GiveOrder();
    cluster_.Pass(milliseconds(random().Below(400)));
    ChangeFaults();
    AwaitNotice();
  } else {
    ChangeFaults();
    if (random().Chance(3, 4)) AwaitNotice();
    checks_.keys().Write();
    const auto before = checks_.Predict();
    const uint64_t removals = checks_.forced_removals();
    GiveOrder();
    cluster_.Pass(milliseconds(random().Below(1500)));
    if (before) checks_.CheckServiceKept(*before, removals);
  }
  if (CanAct() && random().Chance(1, 2)) Cancel();
  if (random().Chance(1, 2)) checks_.CheckVerdict();
  checks_.keys().Write();
  if (CanAct()) FollowAdvice();
}

// --- Faults

void CarelessOperator::EndFaults() {
  cluster_.Isolate(nullptr);
  for (SimNode* node : cluster_.All()) {
    cluster_.FillDisk(node, false);
    cluster_.Start(node);
  }
}

void CarelessOperator::ChangeFaults() {
  if (random().Chance(1, 3) || cluster_.Members().size() < 2) EndFaults();
  if (cluster_.Members().size() < 2) return;
  SimNode* const victim = AnyMember();
  const uint64_t kind = random().Below(10);
  if (kind < 4) return cluster_.Kill(victim);
  if (kind < 6) return cluster_.FillDisk(victim, true);
  if (kind < 7) return cluster_.Isolate(victim);
  if (kind < 9) return Lose(victim);
  LoseUpToDateReplicas(victim);
}

void CarelessOperator::Lose(SimNode* victim) {
  const auto may_remain = [&](const SimNode* node) {
    return node != victim && !node->waits() && cluster_.newest().Find(node->id())->weight > 0;
  };
  if (std::ranges::any_of(cluster_.Members(), may_remain)) cluster_.Destroy(victim);
}

// Each node is lost before the data of the one before it has moved.
void CarelessOperator::LoseNodesDuringTransfers() {
  SimNode* victim = AnyMember();
  cluster_.Destroy(victim);
  for (uint64_t left = random().Between(4, 5); left > 0 && CanAct(); --left) {
    const NodeId lost = victim->id();
    cluster_.Pass(seconds(1));
    checks_.keys().Write();
    const Json removal = Removals({victim->name()});
    const auto is_removed = [&] { return cluster_.newest().Find(lost) == nullptr; };
    Command(AnyMember(), "cluster.order", removal);
    if (!cluster_.PassUntil(seconds(30), is_removed)) {
      return cluster_.Wrong("settles: a lost node cannot be removed: " +
                            OperatedCluster::StateOf(*AnyMember()));
    }
    if (left > 1) cluster_.Destroy(victim = AnyMember());
  }
  cluster_.Count("series_of_losses");
  if (!cluster_.PassUntil(seconds(30), [&] { return IsSettled(); }))
    cluster_.Wrong("settles: the ring does not: " + OperatedCluster::StateOf(*AnyMember()));
}

// One node, or its region, misses writes, and then most of the others are lost.
void CarelessOperator::LoseUpToDateReplicas(SimNode* behind) {
  std::vector<SimNode*> absent;
  std::vector<SimNode*> others;
  for (SimNode* node : cluster_.Members()) {
    const bool is_near =
        cluster_.plan().regions && node->member().region == behind->member().region;
    (node == behind || is_near ? absent : others).push_back(node);
  }
  for (SimNode* node : absent) cluster_.Kill(node);
  cluster_.Pass(seconds(1));
  checks_.keys().Write();
  for (SimNode* node : absent) cluster_.Start(node);
  others.resize(std::min<size_t>(others.size(), cluster_.plan().regions ? 3 : 2));
  for (SimNode* node : others) Lose(node);
}

// --- Commands

void CarelessOperator::Remove(const std::string& name) {
  Command(AnyMember(), "cluster.order", Removals({name}));
}

Result<OperatedCluster::Json> CarelessOperator::Try(SimNode* asked, const std::string& call,
                                                    const Json& arguments) {
  auto answer = cluster_.Call(asked, call, arguments);
  if (answer && (answer->contains("waiting") || answer->contains("waits_for")))
    cluster_.Count("changes_that_waited");
  if (answer) checks_.NoteAcceptedOrders(*asked);
  return answer;
}
bool CarelessOperator::Command(SimNode* asked, const std::string& call, const Json& arguments) {
  return Try(asked, call, arguments).has_value();
}

bool CarelessOperator::SetProperty(SimNode* asked, const std::string& bucket, const char* property,
                                   const Json& value) {
  const std::string name = server::SettingOfBucket(bucket);
  const cluster::Settings::Value* const stored = asked->settings().Find(name);
  if (stored == nullptr) return false;
  Json properties = Json::parse(stored->text);
  properties[property] = value;
  if (value.is_null()) properties.erase(property);
  const Json change = {{"name", name}, {"value", properties}, {"seen", stored->version}};
  return Command(asked, "settings.change", {{"changes", Json::array({change})}});
}

bool CarelessOperator::OrderChange(SimNode* asked, const std::string& kind,
                                   const std::string& name) {
  const std::string spare = cluster_.All().back()->name();
  Json change = {{"kind", kind}, {"node", kind == "join" ? spare : name}};
  if (kind.starts_with("replace")) change["by"] = spare;
  if (kind == "weight") change["weight"] = random().Between(20, 400);
  return Command(asked, "cluster.order", {{"changes", Json::array({change})}});
}

bool CarelessOperator::OrderMove(SimNode* asked, const SimNode& giver) {
  const std::string kind =
      Pick(std::to_array<const char*>({"replace", "join", "leave", "weight", "weight", "n"}));
  // With three members, a region has no other one to take the data.
  const bool has_choice = cluster_.newest().Walk({}).size() > 3;
  if (!has_choice && (kind == "leave" || kind == "weight")) return false;
  if (kind == "weight") {
    // A small change of a weight seldom moves one of so few partitions.
    const bool gives = random().Chance(2, 3);
    const Json change = {{"kind", kind},
                         {"node", gives ? giver.name() : AnyMember()->name()},
                         {"weight", gives ? 1 : 400}};
    return Command(asked, "cluster.order", {{"changes", Json::array({change})}});
  }
  if (kind != "n") return OrderChange(asked, kind, giver.name());
  const std::string bucket = Pick(kEventualBuckets);
  return !cluster_.plan().regions && SetProperty(asked, bucket, "n", random().Between(1, 4));
}

void CarelessOperator::GiveOrder() {
  if (!CanAct()) return;
  const std::string kind =
      Pick(std::to_array<const char*>({"leave", "leave", "leave", "remove", "remove", "join",
                                       "replace", "replace_lost", "weight", "n", "n", "force"}));
  if (kind == "force") return ForceLayout({AnyName(), AnyName()});
  SimNode* const asked = AnyMember();
  if (kind != "n") {
    OrderChange(asked, kind, AnyName());
    return;
  }
  const std::string bucket = Pick(kOperatedBuckets);
  if (cluster_.plan().regions) {
    SetProperty(asked, bucket, "regions",
                Pick(std::to_array<const char*>({"default", "r1:2", "default:2,r1:2"})));
  } else {
    SetProperty(asked, bucket, "n", random().Between(1, 4));
  }
}

OperatedCluster::Json CarelessOperator::Removals(const std::set<std::string>& names) {
  Json changes = Json::array();
  for (const std::string& name : names) changes.push_back({{"kind", "remove"}, {"node", name}});
  return {{"changes", changes}};
}

// The operator heeds the command's warning: every node that is away is named, and never returns.
void CarelessOperator::ForceLayout(std::set<std::string> names) {
  if (cluster_.isolated() != nullptr || cluster_.calm_for() < OperatorChecks::kNoticeMax) return;
  SimNode* const asked = AnyMember();
  if (asked->layouts()->newest() != cluster_.newest()) return;
  std::vector<SimNode*> away;
  for (const ring::Member& member : cluster_.newest().members()) {
    if (cluster_.NodeOf(member.id).running()) continue;
    names.insert(member.name);
    away.push_back(&cluster_.NodeOf(member.id));
  }
  if (!Command(asked, "cluster.force", Removals(names))) return;
  for (SimNode* node : away) {
    if (cluster_.newest().Find(node->id()) == nullptr) cluster_.Destroy(node);
  }
}

void CarelessOperator::Cancel() {
  SimNode* const asked = AnyMember();
  // Otherwise an earlier change goes on, which may need a member that is down. A change of n may
  // also share its layout with a removal, which stays.
  const bool is_only_change =
      asked->layouts()->live().size() == 2 && !asked->layouts()->RemovesMembers();
  const auto answer = cluster_.Call(asked, "cluster.cancel");
  if (answer) cluster_.Count("cancellations");
  const uint64_t oldest = asked->layouts()->oldest().version();
  const bool is_calm =
      cluster_.calm_for() >= OperatorChecks::kNoticeMax && cluster_.isolated() == nullptr;
  checks_.NoteAcceptedOrders(*asked);
  cluster_.Pass(seconds(2));
  if (!is_calm || (answer && !answer->at("warnings").empty())) return;
  for (SimNode* node : cluster_.Members()) {
    const Json waiting = cluster_.Call(node, "cluster.show")->at("waiting");
    for (const Json& line : waiting) {
      const auto is_own_wish = [&](const ring::Member& each) {
        return each.leaving && line.get<std::string>().starts_with(each.name);
      };
      if (std::ranges::none_of(cluster_.newest().members(), is_own_wish))
        cluster_.Wrong("cancel: a change still waits: " + line.dump());
    }
  }
  if (!answer || answer->at("changes").empty() || !is_only_change ||
      asked->layouts()->table().OldestServing() != oldest)
    return;
  const auto former = server::BucketRulesIn(asked->layouts()->oldest(), asked->buckets());
  const auto views = insight::ViewsOf(cluster_.Gather(asked));
  for (const auto& [bucket, services] : checks_.Predict().value_or(OperatorChecks::Services())) {
    const auto wanted = ServiceOf(former, *FindClass(former, bucket), views);
    for (size_t i = 0; i < services.size(); ++i) {
      if (services[i].IsWorseThan(wanted[i]))
        cluster_.Wrong("cancel: the service does not return to " + bucket);
    }
  }
}

void CarelessOperator::AcceptLosses() {
  SimNode* const asked = AnyMember();
  insight::LostBuckets lost = server::LostBucketsOf(asked->settings());
  lost.losses.clear();
  const cluster::SettingsChange change = server::ChangeOfLostBuckets(asked->settings(), lost);
  const Json json = {{"name", change.name}, {"value", lost.ToJson()}, {"seen", change.seen}};
  Command(asked, "settings.change", {{"changes", Json::array({json})}});
}

// A refusal may propose a weight for a member that is leaving, which the operator then gives.
void CarelessOperator::RemoveLost(const std::set<std::string>& names) {
  SimNode* const asked = AnyMember();
  const Result<Json> answer = Try(asked, "cluster.order", Removals(names));
  if (answer) return;
  // A copy, because each command may replace the newest layout.
  const ring::Layout layout = cluster_.newest();
  for (const ring::Member& member : layout.members()) {
    if (!answer.error().text.contains("set-weight " + member.name + " ")) continue;
    const Json change = {{"kind", "weight"}, {"node", member.name}, {"weight", 100}};
    Command(asked, "cluster.order", {{"changes", Json::array({change})}});
  }
}

// Having no machine to spare, the operator removes a lost node where doctor proposes to replace it.
std::string CarelessOperator::FollowAdvice() {
  std::string problems;
  std::string advice;
  for (const insight::Finding& finding : checks_.CheckAdvice(AnyMember())) {
    if (finding.weight != insight::Weight::kProblem) continue;
    problems += finding.text + "; ";
    advice += finding.advice + "\n";
  }
  std::set<std::string> lost;
  for (const ring::Member& member : cluster_.newest().members()) {
    if (cluster_.IsDestroyed(cluster_.NodeOf(member.id)) &&
        advice.contains("--replace " + member.name))
      lost.insert(member.name);
  }
  if (advice.contains("--lost")) {
    ForceLayout({});
  } else if (!lost.empty()) {
    RemoveLost(lost);
  } else if (advice.contains("regions=REGION")) {
    for (const char* bucket : kOperatedBuckets) {
      const auto rules = AnyMember()->admin().Rules();
      if (FindClass(rules, bucket)->groups.back().empty())
        SetProperty(AnyMember(), bucket, "regions", Json());
    }
  } else if (advice.contains("accept-loss")) {
    AcceptLosses();
  } else {
    return problems;
  }
  cluster_.Count("advice_followed");
  return problems;
}

void CarelessOperator::Recover() {
  constexpr int kRoundsMax = 25;
  EndFaults();
  std::string problems;
  for (int round = 0; round < kRoundsMax && CanAct(); ++round) {
    cluster_.Pass(OperatorChecks::kNoticeMax);
    cluster_.ForgetLostDecisions();
    if (!CanAct()) break;
    problems = FollowAdvice();
    if (problems.empty() && IsSettled()) {
      checks_.CheckOrders();
      checks_.CheckVerdict();
      return checks_.keys().ReadBack();
    }
    if (round % 8 == 7) Command(AnyMember(), "cluster.cancel");
  }
  cluster_.Wrong(
      fmt::format("advice: the cluster does not recover: {}{}", problems,
                  CanAct() ? OperatedCluster::StateOf(*AnyMember()) : "no member is left"));
}

}  // namespace eddy::sim
