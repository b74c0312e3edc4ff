#include "storage/rocks/wal/rocks_removals_copy.h"

#include <unistd.h>

#include <fstream>
#include <iterator>

#include "storage/identity.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/durable_file.h"

namespace eddy::storage {

namespace {

std::string RemovalsPathOf(const Families& families) {
  return families.db()->GetName() + "/REMOVALS";
}

std::string ReadRemovalsFile(const Families& families) {
  std::ifstream file(RemovalsPathOf(families), std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace

Status RemovalsCopy::Restore(const Families& families) {
  const std::string key = RemovalsRowKey();
  const std::string row = ReadRemovalsFile(families);
  if (std::string value = row; !UnsealRow(key, &value)) return {};
  return ToStatus(families.db()->Put(rocksdb::WriteOptions(), families.Of(Space::kMeta), key, row));
}

RemovalsCopy::RemovalsCopy(const Families* families)
    : families_(*families), key_(RemovalsRowKey()), flushed_at_(std::chrono::steady_clock::now()) {
  std::string row;
  const rocksdb::Status found =
      families_.db()->Get(rocksdb::ReadOptions(), families_.Of(Space::kMeta), key_, &row);
  if ((found.ok() || found.IsNotFound()) && row != ReadRemovalsFile(families_)) Save(row);
}

void RemovalsCopy::NoteWritten(const WriteBatch& batch) {
  for (const Write& write : batch) {
    if (write.space != Space::kMeta || write.key != key_) continue;
    const std::lock_guard lock(mutex_);
    changed_ = write.value.value_or("");
  }
}

std::optional<std::string> RemovalsCopy::Changed() const {
  const std::lock_guard lock(mutex_);
  return changed_;
}

void RemovalsCopy::NoteSynced(const std::string& row, std::chrono::steady_clock::time_point now) {
  const std::lock_guard file_lock(file_mutex_);
  // Another thread has saved this row or a later one.
  if (!Changed()) return;
  Save(row);
  {
    const std::lock_guard lock(mutex_);
    if (changed_ == row) changed_.reset();
  }
  if (now - flushed_at_ < kFlushEvery) return;
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;
  if (families_.db()->Flush(options, families_.all()).ok()) flushed_at_ = now;
}

void RemovalsCopy::Save(const std::string& row) const {
  const std::string path = RemovalsPathOf(families_);
  // On a full disk, no file is better than one that would turn the row back.
  if (!WriteFileDurably(path, row, 0600)) ::unlink(path.c_str());
}

}  // namespace eddy::storage
