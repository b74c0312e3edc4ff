#include "tests/simulator/regions/region_world.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/check.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "tests/simulator/checkers/home_judge.h"
#include "tests/simulator/checkers/region_judge.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/checkers/renewal_judge.h"
#include "tests/simulator/checkers/settings_judge.h"
#include "tests/simulator/checkers/transaction_judge.h"
#include "tests/simulator/faults.h"
#include "tests/simulator/machines.h"
#include "tests/simulator/regions/region_plan.h"
#include "tests/simulator/regions/region_return.h"
#include "tests/simulator/regions/region_schedules.h"
#include "tests/simulator/replica_changes.h"
#include "tests/simulator/tables/table_clients.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kLagCheckPeriod = milliseconds(20);
constexpr uint64_t kLagChecksInReview = 50;
constexpr Duration kHealingMax = seconds(180);
// While the regions heal, clients write this much less often.
constexpr int kHealingSlowness = 4;
// Between those of RegionJudge and those of the linearizable bucket.
constexpr uint64_t kFirstClientTicket = uint64_t{1} << 28;
constexpr Duration kStrandingDelay = milliseconds(200);

class RegionWorld final : public Machines, public FaultTarget, public RegionClients {
 public:
  explicit RegionWorld(const RunOptions& options)
      : Machines(DrawRegionPlan(options.plan), options.bug, options.listener),
        regions_(*plan_.regions),
        schedule_(options.plan.schedule),
        heal_at_(VirtualTime(options.length)),
        change_at_(VirtualTime(seconds(3) + options.length * random_.Below(50) / 100)),
        judge_(&world_, &plan_, &nodes_),
        homes_(&world_, &plan_, &nodes_, this),
        renewals_(&world_, &plan_, this, bug_),
        registers_(plan_),
        transactions_(plan_),
        faults_(&world_, plan_, this, random_.Fork()) {
    if (!plan_.tables) return;
    const auto fail = [this](std::string what) { Wrong(std::move(what)); };
    tables_.emplace(TableClients::Setting{&world_, &plan_, &nodes_, fail}, random_.Fork());
  }

  Report Run();

 private:
  using Change = RegionPlan::Change;
  // Old tombstones must go while clients write; then all must come to rest.
  enum class Phase : uint8_t { kFaults, kHealing, kResting, kReading, kReturning, kOver };

  // SimNodeListener and Machines.
  void Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) override;
  void Applied(NodeIndex at, const AppliedWrite& write) override {
    if (return_) return return_->Applied(write);
    if (!storage::IsOrderedKey(write.key) && !IsOfRowBucket(write.key)) judge_.Applied(at, write);
  }
  void Deliver(NodeIndex to, NodeIndex from, wire::PeerMessage&& message) override;
  void Reaped(NodeIndex at, std::string_view key, std::string_view /*tombstone*/) override;
  void Learnt(NodeIndex at, const ring::LayoutHistory& layouts) override;
  void Learnt(NodeIndex /*at*/, const cluster::Settings& /*settings*/) override {}
  void Stopped(NodeIndex at, bool /*clean*/) override;
  void Wrong(std::string what) override { judge_.Fail(std::move(what)); }

  // RegionClients.
  bool Ask(NodeIndex node, wire::ClientRequest request, Done done) override;
  void Violated(std::string what) override { Wrong(std::move(what)); }

  // FaultTarget. Members change only with their region, and no record is damaged.
  Network& network() override { return *network_; }
  SimNode& node(NodeIndex index) override { return At(index); }
  void LoseReplies(bool /*lose*/) override {}
  void TakeDown(NodeIndex node, Fault how) override;
  void BringUp(NodeIndex node) override;
  bool Healthy() const override;
  bool MayLose(NodeIndex /*node*/) const override { return false; }
  bool Leave(NodeIndex /*node*/) override { return false; }
  bool Replace(NodeIndex /*node*/) override { return false; }
  void FailStore(NodeIndex node) override { At(node).FailNextCalls(); }
  bool Rot(NodeIndex /*node*/) override { return false; }

  void Dispatch(const Event& event);
  void Schedule(Duration after, Event::Kind kind) {
    world_.Schedule(after, {.kind = kind, .node = {}, .peer = {}});
  }
  NodeIndex DrawNode() { return {static_cast<uint8_t>(random_.Below(plan_.nodes))}; }
  uint32_t RegionOf(NodeIndex node) const { return regions_.region_of[node.value]; }
  // In the region that is added, drained or lost.
  bool Changes(NodeIndex node) const { return RegionOf(node) + 1 == regions_.count; }
  bool Submit(NodeIndex node, uint64_t ticket, wire::ClientRequest request);
  void NextRequest();
  void NextRedisRequest();
  // Slows a node's links to its neighbours, and cuts its power half a second later.
  void StrandWrites();
  void Review();
  void CheckResidence();
  void ReadAfterTransactions();
  void CheckTransactions();
  // Repeats the order until it is carried out. True: it is.
  bool ChangeRegions();
  void ChangeSettings();
  void LoseRegion();
  // Why the run cannot go on to its next phase yet; empty: it can.
  std::string Unfinished();

  const RegionPlan& regions_;
  const std::string schedule_;
  const VirtualTime heal_at_;
  const VirtualTime change_at_;
  RegionJudge judge_;
  HomeJudge homes_;
  RenewalJudge renewals_;
  RegisterJudge registers_;
  TransactionJudge transactions_;
  SettingsJudge settings_;
  Faults faults_;
  std::optional<TableClients> tables_;
  std::optional<RegionReturn> return_;

  Phase phase_ = Phase::kFaults;
  VirtualTime rested_at_;
  std::map<NodeIndex, uint64_t> leftover_marks_;  // from when the writes have ended
  uint64_t checks_ = 0;
  uint64_t requests_ = 0;
  uint64_t next_client_ticket_ = kFirstClientTicket;
  std::map<uint64_t, Done> asked_;        // by ticket
  std::optional<VirtualTime> formed_at_;  // all founders were healthy
  std::optional<NodeIndex> stranded_;
  std::set<NodeIndex> gone_;  // for ever
  std::map<uint64_t, Digest> layouts_;
};

Report RegionWorld::Run() {
  world_.trace.Tell(world_.now, "{}", DescribePlan(plan_));
  for (NodeIndex from; from.value < plan_.nodes; ++from.value) {
    for (NodeIndex to; to.value < plan_.nodes; ++to.value) {
      if (RegionOf(from) != RegionOf(to)) network_->Slow(from, to, regions_.one_way);
    }
    At(from).SetSkew(plan_.clock_skew_max * random_.Below(100) / 100);
    ScheduleStart(from, milliseconds(random_.Below(100)));
  }
  faults_.Begin();
  Schedule(kLagCheckPeriod, Event::Kind::kPhase);
  Schedule(seconds(1), Event::Kind::kClient);
  Report report;
  for (; phase_ != Phase::kOver && judge_.violation().empty(); ++report.events) {
    Event event{};
    if (TakeEvent(&event) && !DispatchToMachines(event)) Dispatch(event);
  }
  report.seed = plan_.seed;
  report.violation = judge_.violation();
  report.trace_hash = world_.trace.hash();
  report.simulated = world_.now.time_since_epoch();
  report.nodes = plan_.nodes;
  report.messages = network_->delivered();
  report.operations = requests_;
  report.done = report.replies_checked = judge_.done();
  report.not_done = judge_.failed();
  report.faults = faults_.counts();
  if (tables_) report.counters = tables_->Counters();
  report.counters.merge(world_.rules.Counters());
  for (const auto& node : nodes_) {
    for (const wire::Counter& each : node->Counters()) report.counters[each.name] += each.value;
  }
  return report;
}

void RegionWorld::Dispatch(const Event& event) {
  if (event.kind == Event::Kind::kStart) return BringUp(event.node);
  if (event.kind == Event::Kind::kClient) return NextRequest();
  if (event.kind >= Event::Kind::kTableCall) return tables_->calls().OnEvent(event);
  if (event.kind != Event::Kind::kPhase) return faults_.OnEvent(event);
  Schedule(kLagCheckPeriod, Event::Kind::kPhase);
  if (return_) {
    return_->Write();
    if (++checks_ % kLagChecksInReview == 0 && return_->Continue()) phase_ = Phase::kOver;
    return;
  }
  judge_.CheckLag(DrawNode());
  if (checks_ % 5 == 0) judge_.CheckDeleted();
  if (regions_.has_queues) {
    homes_.CheckOneHome();
    if (phase_ == Phase::kFaults) NextRedisRequest();
    if (regions_.strands_writes && checks_ % (kLagChecksInReview / 2) == 0) StrandWrites();
  }
  if (++checks_ % kLagChecksInReview == 0) Review();
}

// --- Clients

bool RegionWorld::Submit(NodeIndex node, uint64_t ticket, wire::ClientRequest request) {
  if (!At(node).ready() || At(node).stopping() || At(node).paused(world_.now)) return false;
  ++requests_;
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} is asked #{}: {}", node.value, ticket, Describe(request));
  }
  At(node).Submit(ticket, std::move(request));
  return true;
}

bool RegionWorld::Ask(NodeIndex node, wire::ClientRequest request, Done done) {
  const uint64_t ticket = next_client_ticket_++;
  asked_.emplace(ticket, std::move(done));
  if (Submit(node, ticket, std::move(request))) return true;
  asked_.erase(ticket);
  return false;
}

void RegionWorld::NextRedisRequest() {
  renewals_.Tick();
  if (!formed_at_ && Healthy()) formed_at_ = world_.now;
  // Leaders need a moment to take over their keys.
  if (regions_.is_calm && (!formed_at_ || world_.now < *formed_at_ + seconds(1))) return;
  if (regions_.renews_keys && random_.Chance(1, 16)) renewals_.Step(DrawNode());
  if (regions_.renews_keys && random_.Chance(1, 32)) At(DrawNode()).ReleaseExpired();
  if (regions_.is_calm || regions_.strands_writes || random_.Chance(1, 3)) homes_.Step(DrawNode());
}

void RegionWorld::NextRequest() {
  if (phase_ > Phase::kHealing) return;
  const uint64_t mean = 1'000'000 / plan_.workload.operations_per_second;
  const Duration pause(random_.Below(2 * mean));
  Schedule(phase_ == Phase::kFaults ? pause : pause * kHealingSlowness, Event::Kind::kClient);
  if (random_.Chance(1, 8)) {
    RegisterJudge::Ask ask = registers_.Draw(world_.now);
    if (!Submit(DrawNode(), ask.ticket, std::move(ask.request))) registers_.Refused(ask.ticket);
    return;
  }
  if (plan_.transactions && phase_ == Phase::kFaults && random_.Chance(1, 12)) {
    TransactionJudge::Ask ask = transactions_.Draw(world_.now);
    if (!Submit(DrawNode(), ask.ticket, std::move(ask.request))) transactions_.Refused(ask.ticket);
    return;
  }
  RegionJudge::Ask ask =
      phase_ == Phase::kFaults ? judge_.Draw(DrawNode()) : judge_.DrawAdd(DrawNode());
  if (const NodeIndex other = bug_ == PlantedBug::kRetryAbroad ? DrawNode() : ask.node;
      RegionOf(other) != RegionOf(ask.node) &&
      std::holds_alternative<wire::EditAction>(ask.request.action)) {
    Ask(other, ask.request, [](const wire::ClientReply& /*reply*/) {});
  }
  if (!Submit(ask.node, ask.ticket, std::move(ask.request))) judge_.Refused(ask.ticket);
}

void RegionWorld::Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) {
  world_.trace.Mix(reply);
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} answers #{}: {}", at.value, ticket, Describe(reply));
  }
  if (const auto asked = asked_.extract(ticket)) return asked.mapped()(reply);
  if (!RegisterJudge::IsMine(ticket)) return judge_.Answered(ticket, reply);
  const std::string wrong = TransactionJudge::IsMine(ticket)
                                ? transactions_.Answered(ticket, reply, world_.now)
                                : registers_.Answered(ticket, reply, world_.now);
  if (!wrong.empty()) judge_.Fail("linearizable: " + wrong);
}

void RegionWorld::Reaped(NodeIndex at, std::string_view key, std::string_view /*tombstone*/) {
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} drops {}", at.value, storage::DecodeKey(key)->key);
  }
  if (!storage::IsOrderedKey(key) && !IsOfRowBucket(key)) judge_.Reaped(key);
}

// --- Processes

void RegionWorld::BringUp(NodeIndex node) {
  if (At(node).running() || gone_.contains(node)) return;
  if (!At(node).Start()) return ScheduleStart(node, milliseconds(300));
  world_.trace.Tell(world_.now, "n{} starts", node.value);
  network_->ProcessUp(node);
}

void RegionWorld::TakeDown(NodeIndex node, Fault how) {
  world_.trace.Tell(world_.now, "n{} goes down: {}", node.value,
                    kFaultNames[static_cast<size_t>(how)]);
  if (how == Fault::kCleanStop) return At(node).BeginStop();
  how == Fault::kKill ? At(node).Kill() : At(node).PowerLoss();
  network_->ProcessDown(node, how != Fault::kKill);
}

void RegionWorld::Stopped(NodeIndex at, bool /*clean*/) {
  network_->ProcessDown(at, false);
  ScheduleStart(at, plan_.faults.lasts.least);
}

void RegionWorld::Deliver(NodeIndex to, NodeIndex from, wire::PeerMessage&& message) {
  if (bug_ == PlantedBug::kLostRegionReturns && return_ && regions_.change == Change::kLose &&
      Changes(from) != Changes(to)) {
    if (!std::holds_alternative<wire::Parcel>(message)) return;
    from = NodeIndex{static_cast<uint8_t>(to.value == 0 ? 1 : 0)};
  }
  Machines::Deliver(to, from, std::move(message));
}

void RegionWorld::StrandWrites() {
  const auto for_neighbours = [&](void (Network::*change)(NodeIndex, NodeIndex, Duration)) {
    for (NodeIndex other; other.value < plan_.nodes; ++other.value) {
      if (other != *stranded_ && RegionOf(other) == RegionOf(*stranded_))
        ((*network_).*change)(*stranded_, other, kStrandingDelay);
    }
  };
  if (!stranded_) {
    if (phase_ != Phase::kFaults || !Healthy()) return;
    stranded_ = DrawNode();
    // Only the key leader of a counter can strand its increments.
    const ring::Layout& layout = *NewestLayout();
    const ring::Member* const member = layout.Find(At(*stranded_).id());
    if (member != nullptr && random_.Chance(3, 4)) {
      const ring::Token token = ring::TokenOf(kEverywhereBucket, HomeJudge::kKey);
      const auto replicas = layout.RegionOf(*member).Walk(layout.PartitionOf(token));
      if (!replicas.empty()) stranded_ = IndexOf(layout.member(replicas.front()).id);
    }
    return for_neighbours(&Network::Slow);
  }
  if (At(*stranded_).running()) {
    TakeDown(*stranded_, random_.Chance(1, 2) ? Fault::kKill : Fault::kPowerLoss);
  }
  for_neighbours(&Network::Restore);
  ScheduleStart(*std::exchange(stranded_, std::nullopt), milliseconds(random_.Between(500, 3'000)));
}

bool RegionWorld::Healthy() const {
  const ring::Layout* const newest = NewestLayout();
  return newest != nullptr && std::ranges::all_of(newest->members(), [&](const auto& member) {
           const SimNode& node = At(IndexOf(member.id));
           return node.ready() && !node.stopping() && !node.paused(world_.now) && node.Settled() &&
                  node.layouts()->newest().version() == newest->version();
         });
}

// --- Changes of the regions

void RegionWorld::Learnt(NodeIndex at, const ring::LayoutHistory& layouts) {
  for (const ring::Layout& layout : layouts.live()) {
    if (layouts_.try_emplace(layout.version(), layout.digest()).first->second == layout.digest()) {
      continue;
    }
    Wrong(fmt::format("n{} knows another layout {} than others", at.value, layout.version()));
  }
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} knows {}", at.value, Describe(layouts));
  }
}

void RegionWorld::LoseRegion() {
  judge_.Lose(regions_.count - 1);
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    if (!Changes(node) || !gone_.insert(node).second) continue;
    if (At(node).running()) TakeDown(node, Fault::kPowerLoss);
  }
}

void RegionWorld::ChangeSettings() {
  SimNode& operated = At(NodeIndex{0});
  if (!operated.ready() || operated.stopping() || operated.orders() > 0 || !random_.Chance(1, 3))
    return;
  auto changes = regions_.moves_homes ? DrawHomeChange(plan_, operated.settings(), &random_)
                                      : CloseOrOpenBucket(operated.settings());
  static_cast<void>(operated.Order(settings_.OrderOf(std::move(changes), kWallAtStart)));
}

bool RegionWorld::ChangeRegions() {
  using Kind = ring::LayoutChange::Kind;
  const ring::Layout* const newest = NewestLayout();
  if (regions_.change == Change::kNone) return true;
  if (world_.now < change_at_ || newest == nullptr) return false;
  // One node gives all orders, so that a second one is not made before the first is known.
  SimNode& operated = At(NodeIndex{0});
  const bool takes_orders = operated.ready() && !operated.stopping() && operated.orders() == 0;
  if (regions_.change == Change::kMoveBucket) {
    if (!takes_orders) return false;
    if (phase_ != Phase::kFaults || !random_.Chance(1, 3)) return true;
    return operated.Order(
        settings_.OrderOf(DrawRegionsChange(plan_, operated.settings(), &random_), kWallAtStart));
  }
  if (regions_.change == Change::kLose) LoseRegion();
  std::vector<ring::LayoutChange> changes;
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    const ring::Member* const member = newest->Find(At(node).id());
    if (!Changes(node) || (member != nullptr) == (regions_.change == Change::kAdd)) continue;
    const Kind kind = regions_.change == Change::kAdd     ? Kind::kJoin
                      : regions_.change == Change::kDrain ? Kind::kLeave
                                                          : Kind::kRemove;
    changes.push_back({.kind = kind, .id = At(node).id(), .member = At(node).member()});
  }
  if (!changes.empty() && takes_orders) static_cast<void>(operated.Order(changes));
  return changes.empty();
}

// --- The end

void RegionWorld::CheckResidence() {
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    if (RegionOf(node) == 0 || !At(node).Stores(RegionJudge::kResidentMark)) continue;
    Wrong(fmt::format("resides: n{} of region {} has a key of the bucket {} on its disk",
                      node.value, RegionOf(node), kResidentBucket));
  }
}

void RegionWorld::ReadAfterTransactions() {
  const node::BucketProperties& bucket = buckets_.Find(kRegisterBucket);
  size_t replicas = bucket.regions.empty() ? bucket.n : 0;
  for (const node::RegionShare& share : bucket.regions) replicas += share.n;
  for (TransactionJudge::Ask& ask :
       transactions_.DrawLast(world_.now, MinorityHolds(transactions_.keys(), replicas))) {
    CHECK(Submit(NodeIndex{0}, ask.ticket, std::move(ask.request)));
  }
}

void RegionWorld::CheckTransactions() {
  const std::string wrong = transactions_.Check(LastVotes(transactions_.keys()), true);
  if (!wrong.empty()) Wrong("transactions: " + wrong);
}

std::string RegionWorld::Unfinished() {
  if (!Healthy() || stranded_)
    return "the members do not become healthy, or a move of data does not end";
  if (tables_ && !tables_->idle()) return "the clients of tables do not end";
  for (const ring::Member& member : NewestLayout()->members()) {
    SimNode& node = At(IndexOf(member.id));
    if (node.HoldsHints()) return fmt::format("arrives: {} keeps hints", member.name);
    for (const node::RegionsReport::Link& link : node.ReportRegions().links) {
      if (link.lag && *link.lag < seconds(2)) continue;
      return fmt::format("lag: it stays {} at {}", link.lag ? "large" : "unknown", member.name);
    }
  }
  return judge_.Missing(*NewestLayout(), BucketsOf(buckets_, At(NodeIndex{0}).settings()));
}

void RegionWorld::Review() {
  if (!schedule_.empty()) FollowSchedule(schedule_, checks_ / kLagChecksInReview, this);
  if (phase_ == Phase::kReading && judge_.final_reads_open() == 0 && !homes_.is_reading_back() &&
      !renewals_.is_reading_back() && (!tables_ || tables_->Finish())) {
    phase_ = regions_.returns ? Phase::kReturning : Phase::kOver;
    if (plan_.transactions) CheckTransactions();
    if (regions_.returns) {
      gone_.clear();
      return_.emplace(&plan_, this, this);
    }
  }
  if (phase_ >= Phase::kReading) return;
  if (checks_ % (4 * kLagChecksInReview) == 0) CheckResidence();
  const bool has_changed = ChangeRegions();
  if (phase_ == Phase::kFaults) {
    if (regions_.moves_homes || regions_.closes_bucket) ChangeSettings();
    if (world_.now < heal_at_) return;
    world_.trace.Tell(world_.now, "all faults end");
    faults_.Heal();
    if (tables_) tables_->Quiesce();
    // A node whose clock is wrong removes no tombstones, so the clocks that are behind catch up.
    for (NodeIndex at; at.value < plan_.nodes; ++at.value) At(at).SetSkew(plan_.clock_skew_max);
    phase_ = Phase::kHealing;
    return;
  }
  const std::string why = has_changed ? Unfinished() : "the change of the regions does not end";
  if (!why.empty()) return world_.now > heal_at_ + kHealingMax ? Wrong(why) : void();
  if (phase_ == Phase::kHealing) {
    phase_ = Phase::kResting;
    rested_at_ = world_.now + seconds(5);
    if (plan_.transactions) ReadAfterTransactions();
    for (const ring::Member& member : NewestLayout()->members()) {
      leftover_marks_[IndexOf(member.id)] = At(IndexOf(member.id)).LeftoverMark();
    }
  }
  if (world_.now < rested_at_) return;
  for (const auto& [node, mark] : leftover_marks_) {
    if (!At(node).HasLeftovers(mark)) continue;
    if (world_.now > heal_at_ + kHealingMax)
      Wrong(fmt::format("empties: n{} keeps its outbox", node.value));
    return;
  }
  phase_ = Phase::kReading;
  CheckResidence();
  for (const ring::Member& member : NewestLayout()->members()) {
    if (regions_.has_queues) homes_.ReadBack(IndexOf(member.id));
    renewals_.ReadBack(IndexOf(member.id));
    for (RegionJudge::Ask& ask : judge_.FinalReads(IndexOf(member.id))) {
      CHECK(Submit(ask.node, ask.ticket, std::move(ask.request)));
    }
  }
}

}  // namespace

Report RunRegionWorld(const RunOptions& options) { return RegionWorld(options).Run(); }

}  // namespace eddy::sim
