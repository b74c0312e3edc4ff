// The cluster as one node shows it and each member as it shows itself, as one object: what
// 'eddyctl status --json' prints, and what a node answers to cluster.status. Pure functions.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "ring/layout.h"
#include "server/insight/settings/backup_record.h"
#include "server/insight/settings/restores.h"
#include "server/insight/stream_health.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/safety.h"
#include "wire/hello.h"

namespace eddy::insight {

// The members that are left by the newest layout, in the order of `status`.
std::vector<wire::MemberStatus> CurrentMembers(const wire::NodeStatus& status);
// "joining" or "leaving"; empty for a plain member.
std::string_view StandingName(wire::Standing standing);

struct ClusterView {
  wire::NodeStatus first;
  ring::Layout layout;  // that reads go by at that node
  std::vector<NodeView> members;
  std::vector<HintsAt> hints;  // of those members that say so
  bool hints_refused = false;  // the user may not ask, so `hints` says nothing
  StreamsHealth streams = {};  // likewise of those members that say so
  std::vector<RestoreView> restores = {};
  std::optional<BackupView> backups = {};
};

// For whom a node keeps hints, by its answer to process.show.
HintsAt ReadHints(const std::string& node, const nlohmann::ordered_json& process);

// The releases that the members run, of those that answered.
std::set<std::string> ReleasesIn(const std::vector<NodeView>& members);

// "ready", "not ready" or "unreachable", with its standing.
std::string StateOf(const NodeView& view);

nlohmann::ordered_json ToJson(const ClusterView& view, const ClusterVerdict& verdict);

}  // namespace eddy::insight
