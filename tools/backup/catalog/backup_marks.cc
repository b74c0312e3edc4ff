#include "tools/backup/catalog/backup_marks.h"

namespace eddy::tools {

namespace {

constexpr const char* kMarksFolder = "marks/";

std::string ObjectOfMark(const std::string& id, BackupMark mark) {
  return kMarksFolder + id + (mark == BackupMark::kPin ? ".pin" : ".service");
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

void BackupMarks::Forget(ObjectStore* store, const std::string& id) const {
  if (Has(id, BackupMark::kService)) store->TryRemove(ObjectOfMark(id, BackupMark::kService));
}

Status SetBackupMark(ObjectStore* store, const std::string& id, BackupMark mark) {
  const auto writer = store->Write(ObjectOfMark(id, mark), 0);
  if (!writer) return std::unexpected(writer.error());
  return (*writer)->Commit();
}

Status ClearBackupMark(ObjectStore* store, const std::string& id, BackupMark mark) {
  return store->Remove(ObjectOfMark(id, mark));
}

}  // namespace eddy::tools
