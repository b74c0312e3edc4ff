#include "server/admin/settings/leader_checks.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/cluster/cluster.h"
#include "node/node.h"

namespace eddy::server {

namespace {

Status RefuseLeaders(std::string_view why) {
  return Fail(Code::kInvalidArgument, fmt::format("nothing was changed: {}", why));
}

Status CheckLeaderMove(const ProcessSubject& process, const ring::LeaderSettings& after,
                       const std::string& database, const std::string& name) {
  const auto leaders = process.node.LeadersOf(database);
  if (!leaders) {
    return RefuseLeaders(fmt::format(
        "'{}' is not a database with a replicated log; 'eddyctl leader list' shows those, and "
        "'eddyctl leader avoid NODE' also works for tables and linearizable buckets",
        database));
  }
  std::vector<std::string> replicas;
  for (const NodeId id : leaders->replicas) {
    const ring::Member* const member = process.cluster.layouts()->newest().Find(id);
    if (member == nullptr) continue;
    replicas.push_back(member->name);
    if (!ring::NamesMember(name, member->name)) continue;
    if (after.Avoids(member->name)) {
      return RefuseLeaders(
          fmt::format("{0} is avoided; first run 'eddyctl leader reset {0}'", name));
    }
    if (process.node.Reachable(id) && !process.node.CandidacyOf(id).store_failed) return {};
    return RefuseLeaders(
        fmt::format("{} is down, or its disk has failed; see 'eddyctl status'", name));
  }
  return RefuseLeaders(fmt::format("'{}' is not a replica of {}; choose one of {}", name, database,
                                   fmt::join(replicas, ", ")));
}

}  // namespace

Status CheckLeaders(const ProcessSubject& process, const ring::LeaderSettings& after) {
  const ring::LeaderSettings& before = process.buckets.leaders();
  if (after.moved == before.moved && after.avoided == before.avoided) return {};
  if (process.cluster.layouts() == nullptr) {
    return RefuseLeaders("this node is not a member of a cluster; ask one that is");
  }
  for (const std::string& name : after.avoided) {
    const auto is_named = [&](const ring::Member& each) {
      return ring::NamesMember(name, each.name);
    };
    if (!before.avoided.contains(name) &&
        std::ranges::none_of(process.cluster.layouts()->newest().members(), is_named)) {
      return RefuseLeaders(
          fmt::format("there is no member '{}'; 'eddyctl members' lists them", name));
    }
  }
  for (const auto& [database, name] : after.moved) {
    const auto known = before.moved.find(database);
    if (known != before.moved.end() && known->second == name) continue;
    if (Status ok = CheckLeaderMove(process, after, database, name); !ok) return ok;
  }
  return {};
}

}  // namespace eddy::server
