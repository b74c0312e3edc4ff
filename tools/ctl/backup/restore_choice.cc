#include "tools/ctl/backup/restore_choice.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "ring/machine_count.h"
#include "tools/backup/catalog/cluster_lineage.h"
#include "tools/backup/covered_times.h"
#include "tools/backup/create/backup_reports.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

// An unreadable backup of an unknown cluster stays, because it may be the newest of one of them.
BackupList BackupsOfClusters(BackupList list, const std::vector<std::string>& ids) {
  std::erase_if(list.backups, [&](const FoundBackup& backup) {
    return !backup.cluster_id.empty() && std::ranges::count(ids, backup.cluster_id) == 0;
  });
  return list;
}

// The clusters that only marks name, because none of their manifests can be read.
std::vector<std::string> IdsOfUnreadableClusters(const BackupList& list,
                                                 const ClusterLineage& lineage) {
  std::set<std::string> ids;
  for (const FoundBackup& backup : list.backups) {
    if (!backup.cluster_id.empty() && !lineage.clusters().contains(backup.cluster_id))
      ids.insert(backup.cluster_id);
  }
  return {ids.begin(), ids.end()};
}

std::vector<std::string> IdsOfAncestors(const ClusterLineage::Cluster& cluster) {
  const auto ids = std::views::keys(cluster.ancestors);
  return {ids.begin(), ids.end()};
}

std::unexpected<ExitCode> AskForCluster(const Output& output, const RestoreFlags& flags,
                                        const Error& error, const ClusterLineage& lineage,
                                        const std::vector<std::string>& ids,
                                        const std::string& target) {
  std::vector<std::string> details;
  for (const std::string& id : ids) {
    if (!lineage.clusters().contains(id)) {
      details.push_back(fmt::format("Cluster {} has backups, but none of them can be read.", id));
      continue;
    }
    const ClusterLineage::Cluster& cluster = lineage.clusters().at(id);
    const std::vector<std::string> ancestors = IdsOfAncestors(cluster);
    const size_t nodes = ring::CountMachines(cluster.newest->nodes, &BackupNode::name);
    details.push_back(
        fmt::format("Cluster {}{}{} made its last backup at {}, of {} node{} and {}.", id,
                    id == target ? ", which is this one," : "",
                    ancestors.empty() ? "" : fmt::format(" (restored from {})", Listed(ancestors)),
                    FormatWallTime(cluster.newest->created_at), nodes, nodes == 1 ? "" : "s",
                    FormatBytes(cluster.newest->bytes())));
    details.push_back("  To restore it: " + CommandAgain(flags.verb).With("--cluster", id).Text());
  }
  return std::unexpected(output.FailOutsideCluster(error, ExitCodeOf(error.code), details));
}

std::expected<BackupList, ExitCode> NarrowToNamedCluster(const Output& output,
                                                         const RestoreFlags& flags,
                                                         const BackupList& list) {
  const ClusterLineage lineage(list);
  if (std::ranges::count(list.backups, flags.cluster, &FoundBackup::cluster_id) > 0)
    return BackupsOfClusters(list, {flags.cluster});
  const auto ids = std::views::keys(lineage.clusters());
  return AskForCluster(output, flags,
                       {Code::kInvalidArgument,
                        "nothing was restored: no backup has the cluster id " + flags.cluster},
                       lineage, {ids.begin(), ids.end()}, "");
}

std::expected<BackupList, ExitCode> NarrowToLastBackup(const Output& output,
                                                       const RestoreFlags& flags, BackupList list) {
  const auto last = ChooseBackup(flags.location, list, flags.up_to);
  if (!last) return std::unexpected(output.FailOutsideCluster(last.error()));
  list.backups.erase(std::ranges::find(list.backups, last->path, &FoundBackup::path) + 1,
                     list.backups.end());
  return BackupsOfClusters(std::move(list), {last->cluster_id});
}

// Whether the time of --at leaves only the target itself.
bool OnlyTargetCoversTime(const RestoreFlags& flags, const BackupList& list,
                          const std::vector<std::string>& candidates, const std::string& target) {
  const RewindTarget wanted{.bucket = flags.bucket, .table = flags.table};
  return flags.at && !target.empty() && std::ranges::all_of(candidates, [&](const std::string& id) {
           const BackupList own = BackupsOfClusters(list, {id});
           return (ChooseBackupAt(own.backups, wanted, *flags.at) != nullptr) == (id == target);
         });
}

}  // namespace

bool NamesClusterOfBackups(const RestoreFlags& flags, const BackupList& list) {
  constexpr size_t kIdDigits = 8;
  const auto is_its_name = [&](const FoundBackup& backup) {
    return backup.manifest && backup.manifest->cluster == flags.cluster;
  };
  return flags.cluster.size() == kIdDigits &&
         flags.cluster.find_first_not_of("0123456789abcdef") == std::string::npos &&
         !list.backups.empty() && std::ranges::none_of(list.backups, is_its_name);
}

std::expected<BackupList, ExitCode> NarrowBackups(const GlobalOptions& global,
                                                  const RestoreFlags& flags, BackupList list) {
  const Output& output = global.output;
  if (NamesClusterOfBackups(flags, list)) {
    auto named = NarrowToNamedCluster(output, flags, list);
    if (!named) return named;
    list = *std::move(named);
  }
  if (!flags.id.empty()) return list;
  if (!flags.up_to.empty()) return NarrowToLastBackup(output, flags, std::move(list));
  const ClusterLineage lineage(list);
  const std::vector<std::string> unreadable = IdsOfUnreadableClusters(list, lineage);
  if (lineage.clusters().empty() || lineage.clusters().size() + unreadable.size() < 2) return list;
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(output.Fail(status.error()));
  const std::string target = AskClusterId(global, *status, list);
  std::vector<std::string> candidates = lineage.CandidatesFor(target);
  if (OnlyTargetCoversTime(flags, list, candidates, target)) candidates = {target};
  if (target.empty()) candidates.insert(candidates.end(), unreadable.begin(), unreadable.end());
  if (candidates.size() > 1) {
    return AskForCluster(
        output, flags,
        {Code::kConflict, fmt::format("nothing was restored: {} has backups of {} clusters that "
                                      "could be meant, so choose one with --cluster",
                                      flags.location.path, candidates.size())},
        lineage, candidates, target);
  }
  // The time may be from before the cluster was restored.
  if (flags.at) {
    const auto ancestors = IdsOfAncestors(lineage.clusters().at(candidates.front()));
    candidates.insert(candidates.end(), ancestors.begin(), ancestors.end());
  }
  return BackupsOfClusters(list, candidates);
}

}  // namespace eddy::tools
