#include "tools/backup/create/backup_reports.h"

#include <algorithm>

#include "tools/ctl/admin_json.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

bool ReportToCluster(const GlobalOptions& global, const insight::BackupRecord& news,
                     const BackupManifest* backup) {
  const auto status = AskStatus(global);
  if (!status) return false;
  bool is_same_cluster = backup == nullptr;
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : MembersByName(*status)) {
    if (member.reachable || member.id == status->node) addresses.push_back(AddressOf(member));
    is_same_cluster =
        is_same_cluster || std::ranges::count(backup->nodes, member.id, &BackupNode::id) > 0;
  }
  if (!is_same_cluster) return false;
  const nlohmann::ordered_json arguments = {
      {"record", insight::BackupView{news, WallTimeNow()}.ToJson()}};
  // Paths need not be UTF-8.
  const auto answers = AskAdminOfAll(
      global, addresses, "backup.record",
      arguments.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace));
  if (news.made && RefusalAmong(answers)) {
    global.output.Aside(
        "WARNING: the cluster does not know of this backup: allow its user the admin call "
        "backup.record.");
  }
  return std::ranges::any_of(answers, [](const auto& answer) { return answer.has_value(); });
}

insight::BackupEvent VerificationOf(const BackupLocation& location, const BackupManifest& backup,
                                    const std::vector<BackupFlaw>& flaws) {
  return {.at = WallTimeNow(),
          .id = backup.id,
          .destination = location.path,
          .error = flaws.empty() ? "" : flaws.front().where + ": " + flaws.front().what};
}

}  // namespace eddy::tools
