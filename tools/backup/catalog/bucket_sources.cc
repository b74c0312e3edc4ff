#include "tools/backup/catalog/bucket_sources.h"

#include <algorithm>

#include "tools/backup/backup_place.h"

namespace eddy::tools {

namespace {

// Buckets that must come from one backup.
struct BucketGroup {
  std::vector<std::string> buckets = {};
  std::vector<std::string> lacking = {};  // in the chosen backup
};

std::vector<BucketGroup> GroupsToRestore(const BackupNotes& notes,
                                         const std::optional<std::string>& only) {
  std::vector<BucketGroup> groups(1);
  for (const auto& [name, coverage] : notes.buckets) {
    if (only && name != notes.ListedNameOf(*only)) continue;
    BucketGroup& group = coverage.shares_transactions ? groups.front() : groups.emplace_back();
    group.buckets.push_back(name);
    if (!coverage.is_covered) group.lacking.push_back(name);
  }
  std::erase_if(groups, [](const BucketGroup& group) { return group.lacking.empty(); });
  return groups;
}

bool CoversGroup(const FoundBackup& backup, const BucketGroup& group) {
  if (IsWithinRestore(*backup.manifest)) return false;
  if (FollowsLoss(*backup.manifest) && !NamesUncoveredBucket(backup.notes)) return false;
  const CoverageByBucket& known = backup.notes.buckets;
  if (known.empty()) return backup.manifest->without.empty();
  // A backup from before a bucket was created would hide that the bucket's data is missing.
  const auto is_known = [&](const std::string& name) { return known.contains(name); };
  const auto is_lacking = [&](const std::string& name) {
    return is_known(name) && !known.at(name).is_covered;
  };
  return std::ranges::all_of(group.lacking, is_known) &&
         std::ranges::none_of(group.buckets, is_lacking);
}

const FoundBackup* LastBackupOfGroup(std::span<const FoundBackup> backups,
                                     const FoundBackup& chosen, const BucketGroup& group) {
  for (const FoundBackup* const backup : BackupsBefore(backups, chosen)) {
    if (CoversGroup(*backup, group)) return backup;
  }
  return nullptr;
}

// Those after `last` that have the latest copy of some node.
std::vector<const FoundBackup*> PartialBackupsAfter(std::span<const FoundBackup> backups,
                                                    const FoundBackup& chosen,
                                                    const FoundBackup* last) {
  std::set<NodeId> copied;
  const auto adds_node = [&](const FoundBackup& backup) {
    const size_t before = copied.size();
    for (const BackupNode& node : backup.manifest->nodes) copied.insert(node.id);
    return copied.size() > before;
  };
  adds_node(chosen);
  std::vector<const FoundBackup*> partial;
  for (const FoundBackup* const backup : BackupsBefore(backups, chosen)) {
    if (backup == last) break;
    if (adds_node(*backup)) partial.push_back(backup);
  }
  return partial;
}

void AddBucketSource(const FoundBackup* backup, const BucketGroup& group,
                     std::vector<BucketSources::Earlier>* sources) {
  auto source = std::ranges::find(*sources, backup, &BucketSources::Earlier::backup);
  if (source == sources->end()) source = sources->insert(source, {.backup = backup});
  source->buckets.insert(source->buckets.end(), group.buckets.begin(), group.buckets.end());
}

}  // namespace

bool NamesUncoveredBucket(const BackupNotes& notes) {
  return std::ranges::any_of(notes.buckets,
                             [](const auto& bucket) { return !bucket.second.is_covered; });
}

bool NeedsNoEarlierBackup(const FoundBackup& backup) {
  return backup.manifest && backup.manifest->without.empty() && !NamesUncoveredBucket(backup.notes);
}

std::vector<const FoundBackup*> BackupsBefore(std::span<const FoundBackup> backups,
                                              const FoundBackup& chosen) {
  std::vector<const FoundBackup*> before;
  for (const FoundBackup& backup : backups) {
    if (backup.path == chosen.path) break;
    if (backup.manifest && backup.cluster_id == chosen.cluster_id) before.push_back(&backup);
  }
  std::ranges::reverse(before);
  return before;
}

BucketSources ChooseBucketSources(std::span<const FoundBackup> backups, const FoundBackup& chosen,
                                  const std::optional<std::string>& only) {
  BucketSources sources;
  for (const BucketGroup& group : GroupsToRestore(chosen.notes, only)) {
    const FoundBackup* const last = LastBackupOfGroup(backups, chosen, group);
    if (last == nullptr) {
      sources.uncovered.insert(sources.uncovered.end(), group.lacking.begin(), group.lacking.end());
      continue;
    }
    AddBucketSource(last, group, &sources.earlier);
    for (const FoundBackup* const partial : PartialBackupsAfter(backups, chosen, last))
      AddBucketSource(partial, group, &sources.partial);
  }
  return sources;
}

std::set<const FoundBackup*> BackupsNeededBy(std::span<const FoundBackup> backups,
                                             const FoundBackup& chosen) {
  std::set<const FoundBackup*> needed;
  for (const BucketGroup& group : GroupsToRestore(chosen.notes, std::nullopt)) {
    needed.insert(LastBackupOfGroup(backups, chosen, group));
    for (const std::string& name : group.lacking)
      needed.insert(LastBackupOfGroup(backups, chosen, {.buckets = {name}, .lacking = {name}}));
  }
  const BucketSources sources = ChooseBucketSources(backups, chosen);
  for (const BucketSources::Earlier& source : sources.partial) needed.insert(source.backup);
  needed.erase(nullptr);
  return needed;
}

}  // namespace eddy::tools
