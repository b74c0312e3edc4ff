// The admin call cluster.cancel.
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/hash.h"
#include "server/admin/admin_calls.h"
#include "server/admin/changes/bucket_moves.h"
#include "server/admin/changes/change_judge.h"
#include "server/admin/changes/region_checks.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// How the change in progress is taken back.
struct Cancellation {
  std::vector<std::string> effects = {};
  std::vector<cluster::SettingsChange> settings = {};  // empty for a change of members
};

Result<Cancellation> PlanCancellation(const AdminSubject& subject) {
  if (subject.cluster.MayCancelMove()) {
    auto changes = ReversalOfMove(subject.cluster.settings(), subject.node.buckets());
    if (!changes) return std::unexpected(changes.error());
    return Cancellation{.effects = {"the buckets get their former n and regions"},
                        .settings = *std::move(changes)};
  }
  const auto reversal = subject.cluster.PlanCancel();
  if (!reversal) return std::unexpected(reversal.error());
  const ring::Layout& newest = subject.cluster.layouts()->newest();
  if (Status ok = CheckRegionsOfLayout(newest, *reversal, subject.node.buckets()); !ok) {
    return std::unexpected(ok.error());
  }
  // It gives back its partitions first, and has a vote until then.
  const auto moves = subject.node.Moves();
  const char* const leaves =
      (moves && moves->switched == 0) ||
              MemberFaults::Of(subject.cluster, subject.node, {}).down.empty()
          ? " leaves"
          : " leaves once the members that are down are back or removed (keep it running until "
            "then, because it counts for the majority)";
  Cancellation cancellation;
  for (const ring::Member& member : reversal->members()) {
    const ring::Member& now = *newest.Find(member.id);
    if (member.leaving != now.leaving) {
      cancellation.effects.push_back(member.name + (member.leaving ? leaves : " stays"));
    } else if (member != now) {
      cancellation.effects.push_back(
          fmt::format("{} gets weight {} and zone '{}'", member.name, member.weight, member.zone));
    }
  }
  return cancellation;
}

std::set<std::string> ChangesToWithdraw(const cluster::Cluster& cluster) {
  const ring::Layout& newest = cluster.layouts()->newest();
  std::set<std::string> changes;
  for (const std::string& line : cluster.waiting().Describe(newest))
    changes.insert(line.substr(0, line.find(':')));
  for (const ring::LayoutChange& order : cluster.orders()) changes.insert(Describe(newest, order));
  for (const auto& [id, order] : cluster.book().orders()) {
    if (order.failure.empty()) changes.insert(order.text);
  }
  changes.erase("the last change is cancelled");
  return changes;
}

std::vector<std::string> WarnOfCancellation(const AdminSubject& subject, bool reverses) {
  std::vector<std::string> warnings;
  if (reverses && !ChangeJudge(subject.cluster, subject.node).HasMajority()) {
    warnings.emplace_back(
        "The cancellation waits for a majority of the members: start those that are down.");
  }
  if (const auto moves = subject.node.Moves(); reverses && moves && moves->switched > 0) {
    warnings.emplace_back("Some partitions have switched already, and will move back.");
  }
  if (subject.cluster.IsUndecided()) {
    warnings.emplace_back(
        "A vote has begun, and its change may still be made: check 'eddyctl status' afterwards.");
  }
  return warnings;
}

Status OrderCancellation(const AdminSubject& subject, const Cancellation& cancellation,
                         const cluster::Orderer& orderer) {
  if (cancellation.settings.empty()) return subject.cluster.Cancel(orderer);
  const auto time = static_cast<uint64_t>(orderer.at.time_since_epoch().count());
  const cluster::SettingsOrder order{.id = fmt::format("{:016x}", Hash64(orderer.by, time)),
                                     .by = orderer.by,
                                     .at = orderer.at,
                                     .changes = cancellation.settings};
  return subject.cluster.Defer(subject.now, order, DescribeMove(order));
}

}  // namespace

AdminAnswer CancelClusterChange(const AdminSubject& subject, const Json& arguments) {
  cluster::Cluster& cluster = subject.cluster;
  if (Status ok = CheckIsMember(cluster); !ok) return std::unexpected(ok.error());
  const auto cancellation = PlanCancellation(subject);
  const std::set<std::string> withdrawn = ChangesToWithdraw(cluster);
  if (arguments.value("plan", Json()) != true) {
    const cluster::Orderer orderer = OrdererOf(subject, arguments);
    // Another member may hold a change of which this node has not heard yet.
    cluster.WithdrawAll(subject.now, orderer);
    const Status ordered =
        cancellation ? OrderCancellation(subject, *cancellation, orderer) : Status();
    if (!ordered) return std::unexpected(ordered.error());
  }
  if (!cancellation && withdrawn.empty()) return std::unexpected(cancellation.error());
  return Json{{"version", cluster.layouts()->newest().version() + (cancellation ? 1 : 0)},
              {"changes", cancellation ? cancellation->effects : std::vector<std::string>()},
              {"withdrawn", withdrawn},
              {"warnings", WarnOfCancellation(subject, cancellation.has_value())}};
}

}  // namespace eddy::server
