#include "tests/simulator/operator/drawn_states.h"

#include <chrono>
#include <cstdint>
#include <vector>

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;

// Each member is down, lost or full, each with a chance of one in `of`.
void DrawMemberStates(CarelessOperator* person, uint64_t of) {
  OperatedCluster& cluster = person->cluster();
  for (SimNode* node : cluster.Members()) {
    if (cluster.Members().size() < 2) return;
    const uint64_t state = person->random().Below(of);
    if (state == 0) cluster.Kill(node);
    if (state == 1) person->Lose(node);
    if (state == 2) cluster.FillDisk(node, true);
  }
}

void GiveSomeOrders(CarelessOperator* person) {
  Random& random = person->random();
  for (uint64_t left = random.Between(1, 3); left > 0 && person->CanAct(); --left) {
    const std::vector<SimNode*> absent = person->AbsentMembers();
    if (!random.Chance(1, 4)) {
      person->GiveOrder();
    } else if (!absent.empty()) {
      person->Remove(person->Pick(absent)->name());
      person->cluster().Pass(milliseconds(random.Below(2500)));
    }
    person->AwaitDecisions(random.Between(0, 2), milliseconds(1500));
  }
}

void RunRoundOfStates(CarelessOperator* person) {
  OperatedCluster& cluster = person->cluster();
  const auto check_verdict = [&] {
    if (person->CanAct()) person->checks().CheckVerdict();
    return person->CanAct();
  };
  if (person->random().Chance(1, 2)) {
    DrawMemberStates(person, 12);
    cluster.Pass(milliseconds(100));
    person->checks().keys().Write();
  }
  GiveSomeOrders(person);
  if (!person->CanAct()) return;
  DrawMemberStates(person, 8);
  person->AwaitNotice();
  if (!check_verdict()) return;
  person->checks().CheckMovesGoOn();
  if (!person->CanAct()) return;
  person->FollowAdvice();
  cluster.Pass(milliseconds(1500));
  if (!check_verdict()) return;
  for (SimNode* node : cluster.All()) {
    if (node->running() || cluster.IsDestroyed(*node) || person->random().Chance(1, 2)) continue;
    cluster.Start(node);
    person->AwaitNotice();
    check_verdict();
  }
}

}  // namespace

void OrderAndDrawStates(CarelessOperator* person) {
  constexpr int kRounds = 2;
  for (int i = 0; i < kRounds && person->CanAct(); ++i) RunRoundOfStates(person);
}

}  // namespace eddy::sim
