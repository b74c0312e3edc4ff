#include "tools/ctl/cluster_terms.h"

#include <string>

#include <nlohmann/json.hpp>

#include "tools/backup/backup_place.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

Result<Json> AskFirst(const GlobalOptions& global, const std::string& call) {
  const auto addresses = AddressesOf(global);
  if (!addresses) return std::unexpected(addresses.error());
  Result<Json> answer = Fail(Code::kUnavailable, "no node was asked");
  for (const client::Address& address : *addresses) {
    answer = AskJson(global, address, call, Json::object());
    if (answer) break;
  }
  return answer;
}

}  // namespace

WallTime NodeClock::Now() const { return WallTimeNow() + ahead_; }

Result<NodeClock> AskClock(const GlobalOptions& global) {
  const milliseconds before = WallTimeNow().time_since_epoch();
  const auto process = AskFirst(global, "process.show");
  const milliseconds after = WallTimeNow().time_since_epoch();
  if (!process) return std::unexpected(process.error());
  const auto wall = process->find("wall_ms");
  if (wall == process->end() || !wall->is_number_integer()) {
    return Fail(Code::kCorruption, "the node does not report its time");
  }
  return NodeClock(milliseconds(wall->get<int64_t>()) - (before + (after - before) / 2));
}

Result<ClusterTerms> AskTerms(const GlobalOptions& global) {
  const auto clock = AskClock(global);
  if (!clock) return std::unexpected(clock.error());
  const auto config = AskFirst(global, "config.show");
  if (!config) return std::unexpected(config.error());
  try {
    return ClusterTerms{.clock = *clock, .buckets = BucketSettings(*config)};
  } catch (const Json::exception&) {
    return Fail(Code::kCorruption, "this version of eddyctl cannot read the node's reply");
  }
}

Digest AskClusterIdentity(const GlobalOptions& global, const wire::NodeStatus& status) {
  const auto shown = AskJson(global, AddressOfSelf(status), "cluster.show", Json::object());
  const Json text = shown ? shown->value("identity", Json()) : Json();
  Digest identity;
  const bool known =
      text.is_string() && IdFromHex(text.get<std::string>(), &identity.high, &identity.low);
  return known ? identity : Digest();
}

}  // namespace eddy::tools
