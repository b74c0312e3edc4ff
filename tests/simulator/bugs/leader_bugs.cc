#include "tests/simulator/bugs/leader_bugs.h"

#include <string_view>
#include <variant>
#include <vector>

#include "base/text/words.h"
#include "node/quorum/put_op.h"

namespace eddy::sim {

void PlantInLeaderNotice(PlantedBug bug, wire::PeerMessage* message) {
  auto* const notice = std::get_if<wire::LeaderNotice>(message);
  if (notice == nullptr) return;
  std::vector<wire::MemberReport>& reports = notice->reports;
  if (bug == PlantedBug::kLeadsByOwnView) {
    for (; reports.size() > 1; reports.pop_back()) {
      reports.front().lacks.push_back(reports.back().node);
    }
  } else if (bug == PlantedBug::kFailedDiskLeads) {
    for (wire::MemberReport& report : reports) {
      if (report.candidacy.store_failed) report.candidacy = {};
    }
  } else if (bug == PlantedBug::kSlowNodeLeads) {
    // Both the echoes of notices and the pings that measure stalls would reveal it.
    notice->echo = {};
    notice->times.stalls.reset();
  } else if (bug == PlantedBug::kDiskLagUntold) {
    notice->times.sync_lags = false;
  } else if (bug == PlantedBug::kStallsUnmeasured) {
    notice->times.stalls.reset();
  } else if (bug == PlantedBug::kLoopStallsUntold) {
    if (notice->times.stalls) notice->times.stalls->loop = {};
  } else if (bug == PlantedBug::kSlowNodeKeepsKeys) {
    for (wire::MemberReport& report : reports)
      report.candidacy.eventual_penalty = wire::Penalty::kNone;
  } else if (bug == PlantedBug::kReturnsAtOnce) {
    notice->times.ready_for = {};
  }
}

void PlantInForwardedDelete(PlantedBug bug, wire::PeerMessage* message) {
  auto* const forward = std::get_if<wire::ForwardRequest>(message);
  if (bug != PlantedBug::kDeleteIgnoresContext || forward == nullptr) return;
  auto* const edit = std::get_if<wire::EditAction>(&forward->request.action);
  if (edit != nullptr && FirstWord(edit->words) == node::kDeleteSeenCommand) {
    edit->words = PackWords(std::vector<std::string_view>{"DEL"});
  }
}

}  // namespace eddy::sim
