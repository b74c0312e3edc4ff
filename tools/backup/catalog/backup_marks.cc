#include "tools/backup/catalog/backup_marks.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

namespace eddy::tools {

namespace {

constexpr const char* kMarksFolder = "marks/";

std::string ObjectOfMark(const std::string& id, BackupMark mark) {
  return kMarksFolder + id + (mark == BackupMark::kPin ? ".pin" : ".service");
}

std::string PrefixOfOrigin(const std::string& id) { return kMarksFolder + id + ".of-"; }

// Not by name, because the nodes of two clusters may share their names and those of their files.
std::string FolderOfDamage(NodeId node) {
  return fmt::format("{}damaged/{}/", kMarksFolder, node.ToHex());
}

Status WriteMark(ObjectStore* store, const std::string& name) {
  const auto writer = store->Write(name, 0);
  if (!writer) return std::unexpected(writer.error());
  return (*writer)->Commit();
}

}  // namespace

Result<BackupMarks> BackupMarks::List(ObjectStore* store) {
  const auto objects = store->List(kMarksFolder);
  if (!objects) return std::unexpected(objects.error());
  BackupMarks marks;
  for (const StoredObject& object : *objects) marks.names_.insert(object.name);
  return marks;
}

bool BackupMarks::Has(const std::string& id, BackupMark mark) const {
  return names_.contains(ObjectOfMark(id, mark));
}

std::set<std::string> BackupMarks::NamesAfter(const std::string& prefix) const {
  std::set<std::string> rests;
  for (auto name = names_.lower_bound(prefix); name != names_.end() && name->starts_with(prefix);
       ++name)
    rests.insert(name->substr(prefix.size()));
  return rests;
}

std::optional<BackupOrigin> BackupMarks::OriginOf(const std::string& id) const {
  const std::set<std::string> marks = NamesAfter(PrefixOfOrigin(id));
  if (marks.size() != 1) return std::nullopt;
  const std::string& mark = *marks.begin();
  const size_t dash = mark.find('-');
  BackupOrigin origin{.cluster_id = mark.substr(0, dash)};
  if (dash != std::string::npos)
    std::from_chars(mark.data() + dash + 1, mark.data() + mark.size(), origin.tick);
  return origin.tick > 0 && IsBackupName(origin.cluster_id) ? std::optional(origin) : std::nullopt;
}

std::set<std::string> BackupMarks::DamagedFilesOf(NodeId node) const {
  return NamesAfter(FolderOfDamage(node));
}

void BackupMarks::ForgetDamage(ObjectStore* store, const BackupManifest& backup) const {
  for (const BackupNode& node : backup.nodes) {
    for (const std::string& file : DamagedFilesOf(node.id))
      store->TryRemove(FolderOfDamage(node.id) + file);
  }
}

void BackupMarks::Forget(ObjectStore* store, const std::string& id) const {
  if (Has(id, BackupMark::kService)) store->TryRemove(ObjectOfMark(id, BackupMark::kService));
  if (const auto origin = OriginOf(id)) store->TryRemove(ObjectOfOrigin(id, *origin));
}

Status SetBackupMark(ObjectStore* store, const std::string& id, BackupMark mark) {
  return WriteMark(store, ObjectOfMark(id, mark));
}

Status ClearBackupMark(ObjectStore* store, const std::string& id, BackupMark mark) {
  return store->Remove(ObjectOfMark(id, mark));
}

std::string ObjectOfOrigin(const std::string& id, const BackupOrigin& origin) {
  return fmt::format("{}{}-{}", PrefixOfOrigin(id), origin.cluster_id, origin.tick);
}

Status MarkDamagedFiles(ObjectStore* store, const BackupManifest& backup,
                        const std::vector<BackupFlaw>& flaws) {
  for (const BackupNode& node : backup.nodes) {
    for (const BackupFile& file : node.files) {
      if (std::ranges::count(flaws, node.name + "/" + file.name, &BackupFlaw::where) == 0) continue;
      const Status marked = WriteMark(store, FolderOfDamage(node.id) + file.name);
      if (marked) continue;
      return Fail(marked.error().code,
                  "the damaged files could not be marked, so make the next backup with --full: " +
                      marked.error().text);
    }
  }
  return {};
}

}  // namespace eddy::tools
