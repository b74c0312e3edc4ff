#include "tests/simulator/operator/thin_writes.h"

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "tests/simulator/operator/sim_admin.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;

class ThinWrites {
 public:
  explicit ThinWrites(CarelessOperator* person) : person_(*person), cluster_(person->cluster()) {}

  bool Run() {
    constexpr int kSteps = 4;
    if (random().Chance(1, 3)) Order();
    if (!person_.CanAct() || cluster_.Members().size() < 3) return false;
    const std::vector<SimNode*> others = StopAllButWriters();
    if (!person_.CanAct()) return false;
    WriteToEachPartition();
    if (LoseUnmarkedWrite()) return true;
    cluster_.Kill(writers_[0]);
    if (random().Chance(1, 2)) cluster_.Kill(writers_[1]);
    for (SimNode* node : others) cluster_.Start(node);
    cluster_.Pass(kStartTime);
    for (int step = 0; step < kSteps && person_.CanAct(); ++step) {
      step == 0 && random().Chance(1, 2) ? LoseAndRemoveMember() : TakeStep();
      if (LoseUnmarkedWrite()) return true;
    }
    return false;
  }

 private:
  static constexpr milliseconds kStartTime{1500};

  Random& random() { return cluster_.random(); }

  void Order() {
    person_.GiveOrder();
    person_.AwaitDecisions(random().Between(1, 3), milliseconds(2500));
  }

  // Returns the members that it has stopped.
  std::vector<SimNode*> StopAllButWriters() {
    std::vector<SimNode*> others = cluster_.Members();
    while (writers_.size() < 2) {
      SimNode* const node = person_.Pick(others);
      // Nodes of different regions seldom acknowledge a write.
      const bool is_far =
          !writers_.empty() && node->member().region != writers_[0]->member().region;
      if (is_far && random().Chance(7, 8)) continue;
      writers_.push_back(node);
      std::erase(others, node);
    }
    for (SimNode* node : others) cluster_.Kill(node);
    cluster_.Pass(milliseconds(100));
    return others;
  }

  void WriteToEachPartition() {
    std::vector<OperatedCluster::Request> requests;
    for (uint32_t partition = 0; partition < cluster_.newest().partition_count(); ++partition) {
      for (const char* bucket : kEventualBuckets) {
        SimNode* const node = person_.Pick(writers_);
        requests.emplace_back(node, person_.checks().keys().NewWrite(bucket, partition));
      }
    }
    for (const char* bucket : kEventualBuckets) {
      auto request = person_.checks().keys().Rewrite(bucket);
      if (request) requests.emplace_back(person_.Pick(writers_), *std::move(request));
    }
    person_.checks().keys().Send(requests);
  }

  void TakeStep() {
    const uint64_t kind = random().Below(12);
    if (kind < 4) {
      LoseAndRemoveMember();
    } else if (kind < 8) {
      Order();
    } else if (kind == 8) {
      person_.Cancel();
    } else if (kind == 9) {
      cluster_.Start(person_.Pick(writers_));
      cluster_.Pass(milliseconds(random().Below(2000)));
    } else if (kind == 10) {
      cluster_.Kill(person_.AnyMember());
      cluster_.Pass(milliseconds(200));
    } else {
      const std::vector<SimNode*> running = cluster_.Members();
      for (SimNode* node : running) cluster_.Kill(node);
      for (SimNode* node : running) cluster_.Start(node);
      cluster_.Pass(kStartTime);
    }
  }

  void LoseAndRemoveMember() {
    const std::vector<SimNode*> absent = person_.AbsentMembers();
    SimNode* const lost = absent.empty() ? person_.AnyMember() : person_.Pick(absent);
    person_.Lose(lost);
    cluster_.Pass(milliseconds(200));
    if (!person_.CanAct()) return;
    person_.Remove(lost->name());
    cluster_.Pass(milliseconds(random().Below(3000)));
    if (random().Chance(1, 2)) return;
    // The copies for the lost member then race with the hints of those that return.
    for (SimNode* node : absent) cluster_.Start(node);
    cluster_.Pass(kStartTime);
  }

  bool LoseUnmarkedWrite() {
    if (!person_.CanAct()) return false;
    for (const auto& [encoded, key] : person_.checks().keys().PromisedEventualKeys()) {
      if (LoseIfUnmarked(encoded, key)) return true;
    }
    return false;
  }

  bool LoseIfUnmarked(const std::string& encoded, const OperatedKeys::Key& key) {
    const std::string& bucket = key.bucket;
    const ring::Layout& layout = cluster_.newest();
    const ring::Token token = ring::TokenOf(bucket, key.name);
    std::vector<NodeId> hint_owners;
    for (const SimNode* node : cluster_.All()) hint_owners.push_back(node->id());
    std::vector<NodeId> gone;  // the holders, and the members that are destroyed already
    const SimNode* survivor = nullptr;
    for (const ring::Member& member : layout.members()) {
      const SimNode& node = cluster_.NodeOf(member.id);
      if (cluster_.IsDestroyed(node) || key.IsLastIn(node.Kept(encoded, hint_owners))) {
        gone.push_back(member.id);
      } else if (member.weight > 0 && node.layouts() != nullptr &&
                 node.layouts()->newest() == layout) {
        survivor = &node;
      }
    }
    if (survivor == nullptr) return false;
    // Planning a layout is slow, and most writes raise the same question.
    const std::string state = fmt::format("{} {} {}", OperatedCluster::StateOf(*survivor), bucket,
                                          layout.PartitionOf(token).value);
    if (!asked_.emplace(state, gone).second) return false;
    cluster_.Count("losses_considered");
    const auto lost = survivor->admin().LossesWithout(gone);
    if (!lost || lost->Of(bucket).Contains(token)) return false;
    for (const NodeId id : gone) cluster_.Destroy(&cluster_.NodeOf(id));
    cluster_.Count("holders_destroyed");
    return true;
  }

  CarelessOperator& person_;
  OperatedCluster& cluster_;
  std::vector<SimNode*> writers_;
  std::set<std::pair<std::string, std::vector<NodeId>>> asked_;
};

}  // namespace

bool LoseThinWrite(CarelessOperator* person) { return ThinWrites(person).Run(); }

}  // namespace eddy::sim
