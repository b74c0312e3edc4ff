#include "tools/backup/create/backup_reports.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

std::vector<client::Address> AddressesOfReachable(const wire::NodeStatus& status) {
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : MembersByName(status)) {
    if (member.reachable || member.id == status.node) addresses.push_back(AddressOf(member));
  }
  return addresses;
}

// The cluster keeps one verification. A sound backup elsewhere does not repair a damaged one, but
// the operator may have given that destination up, so the damage is forgotten after a week.
bool HidesDamageElsewhere(const GlobalOptions& global, const wire::NodeStatus& status,
                          const insight::BackupEvent& verified) {
  constexpr uint64_t kWeekSeconds = uint64_t{7} * 86'400;
  if (!verified.error.empty()) return false;
  const auto answer =
      AskJson(global, AddressOfSelf(status), "backup.last", nlohmann::ordered_json::object());
  const auto view = answer ? insight::BackupView::FromJson(*answer) : std::nullopt;
  if (!view || !view->record.verified || !view->IsDamaged()) return false;
  const insight::BackupEvent& damaged = *view->record.verified;
  const auto place_of = [](const insight::BackupEvent& event) {
    return std::filesystem::path(event.destination + "/").lexically_normal();
  };
  return place_of(damaged) != place_of(verified) && view->AgeSeconds(damaged) < kWeekSeconds;
}

}  // namespace

bool ReportToCluster(const GlobalOptions& global, insight::BackupRecord news,
                     const BackupManifest* backup) {
  const auto status = AskStatus(global);
  if (!status) return false;
  bool is_same_cluster = backup == nullptr;
  for (const wire::MemberStatus& member : MembersByName(*status)) {
    is_same_cluster =
        is_same_cluster || std::ranges::count(backup->nodes, member.id, &BackupNode::id) > 0;
  }
  if (!is_same_cluster) return false;
  if (news.verified && HidesDamageElsewhere(global, *status, *news.verified)) news.verified.reset();
  const nlohmann::ordered_json arguments = {
      {"record", insight::BackupView{news, WallTimeNow()}.ToJson()}};
  // Paths need not be UTF-8.
  const auto answers = AskAdminOfAll(
      global, AddressesOfReachable(*status), "backup.record",
      arguments.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace));
  if (news.latest() && RefusalAmong(answers)) {
    global.output.Aside(
        "WARNING: the cluster does not know of this backup: allow its user the admin call "
        "backup.record.");
  }
  return std::ranges::any_of(answers, [](const auto& answer) { return answer.has_value(); });
}

ClusterAncestors AskAncestors(const GlobalOptions& global, const wire::NodeStatus& status) {
  ClusterAncestors ancestors;
  for (const auto& answer : AskEachJson(global, AddressesOfReachable(status), "backup.last",
                                        nlohmann::ordered_json::object())) {
    const auto view = answer ? insight::BackupView::FromJson(*answer) : std::nullopt;
    if (view && view->record.restored) JoinAncestors(view->record.restored->ancestors, &ancestors);
  }
  return ancestors;
}

std::string AskClusterId(const GlobalOptions& global, const wire::NodeStatus& status,
                         const BackupList& list) {
  BackupManifest own;
  own.identity = AskClusterIdentity(global, status);
  for (const wire::MemberStatus& member : status.members) own.nodes.emplace_back().id = member.id;
  for (const FoundBackup& backup : list.backups) {
    if (backup.manifest && backup.manifest->IsOfSameCluster(own)) return backup.cluster_id;
  }
  return "";
}

insight::BackupEvent EventAt(WallTime time, const BackupLocation& location) {
  // Advice is typed in another directory.
  std::error_code ignored;
  const std::string key_file =
      location.key_file.empty() ? "" : std::filesystem::absolute(location.key_file, ignored);
  insight::BackupEvent event{.at = time,
                             .destination = location.path,
                             .options = {{"--key-file", key_file},
                                         {"--s3-endpoint", location.s3_endpoint},
                                         {"--s3-profile", location.s3_profile},
                                         {"--s3-sse", location.s3_sse},
                                         {"--s3-sse-kms-key-id", location.s3_sse_kms_key_id}}};
  std::erase_if(event.options, [](const auto& option) { return option.second.empty(); });
  return event;
}

insight::BackupEvent VerificationOf(const BackupLocation& location, const BackupManifest& backup,
                                    const std::vector<BackupFlaw>& flaws) {
  insight::BackupEvent event = EventAt(WallTimeNow(), location);
  event.id = backup.id;
  if (!flaws.empty()) event.error = flaws.front().where + ": " + flaws.front().what;
  return event;
}

}  // namespace eddy::tools
