#include "storage/rocks/space/rocks_obsolete_rows.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

#include <rocksdb/sst_file_reader.h>

#include "storage/engine.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_patches.h"

namespace eddy::storage {

namespace {

// 16 MiB of digests. The rest is found the next time.
constexpr size_t kObsoleteRowsMax = size_t{1} << 20;

Digest DigestOfTableRow(const rocksdb::Slice& key, const rocksdb::Slice& value) {
  const Digest digest = Hash128(value.ToStringView());
  return {.high = Hash64(key.ToStringView(), digest.high),
          .low = Hash64(key.ToStringView(), digest.low)};
}

// The rows of a snapshot, for ascending keys. Borrows its arguments.
class NewestRows {
 public:
  NewestRows(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
             const rocksdb::ReadOptions* options, RowsToCheck rows)
      : db_(db), family_(family), options_(options), rows_(rows) {}

  // Valid until the next call; nullopt: the key has none.
  Result<std::optional<rocksdb::Slice>> Find(const rocksdb::Slice& key) {
    if (rows_ == RowsToCheck::kLarge) {
      found_.Reset();
      const rocksdb::Status status = db_->Get(*options_, family_, key, &found_);
      if (status.IsNotFound()) return std::nullopt;
      if (!status.ok()) return std::unexpected(ToError(status));
      return rocksdb::Slice(found_.data(), found_.size());
    }
    if (row_ == nullptr) {
      row_.reset(db_->NewIterator(*options_, family_));
      row_->Seek(key);
    }
    // In the last level it is usually the next row.
    const auto is_behind = [&] { return row_->Valid() && row_->key().compare(key) < 0; };
    for (int step = 0; step < 2 && is_behind(); ++step) row_->Next();
    if (is_behind()) row_->Seek(key);
    if (!row_->status().ok()) return std::unexpected(ToError(row_->status()));
    if (!row_->Valid() || row_->key() != key) return std::nullopt;
    return row_->value();
  }

 private:
  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const rocksdb::ReadOptions* const options_;
  const RowsToCheck rows_;
  std::unique_ptr<rocksdb::Iterator> row_;
  rocksdb::PinnableSlice found_;
};

class ObsoleteRowFilter final : public rocksdb::CompactionFilter {
 public:
  explicit ObsoleteRowFilter(const ObsoleteRows* rows) : rows_(*rows) {}

  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*value_changed*/) const override {
    return std::ranges::binary_search(rows_.digests, DigestOfTableRow(key, value));
  }
  const char* Name() const override { return "eddy.ObsoleteRowFilter"; }

 private:
  const ObsoleteRows& rows_;
};

}  // namespace

Result<ObsoleteRows> FindObsoleteRows(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                      const rocksdb::SstFileMetaData& table,
                                      const rocksdb::Snapshot* snapshot, RowsToCheck rows,
                                      const std::atomic<bool>& stop) {
  rocksdb::Options reading;
  reading.merge_operator = MakePatchOperator();
  rocksdb::SstFileReader reader(reading);
  if (const auto opened = reader.Open(table.db_path + table.name); !opened.ok()) {
    return std::unexpected(ToError(opened));
  }
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  // Or an iterator that meets a bad first block of a table ends as if all were well (fixed in 8.7).
  options.ignore_range_deletions = true;
  const std::unique_ptr<rocksdb::Iterator> row(reader.NewIterator(options));
  options.snapshot = snapshot;
  NewestRows newest_rows(db, family, &options, rows);

  ObsoleteRows obsolete;
  uint64_t all_bytes = 0;
  uint64_t obsolete_bytes = 0;
  for (row->SeekToFirst(); row->Valid() && !stop; row->Next()) {
    const size_t bytes = row->key().size() + row->value().size();
    all_bytes += bytes;
    // A patch whose base is in another table is small, and the filter would not see it.
    const std::string_view value = row->value().ToStringView();
    if (obsolete.digests.size() == kObsoleteRowsMax || value == kUnpatchedRow) continue;
    if (rows == RowsToCheck::kLarge && value.size() < Engine::kLargeRowBytes) continue;
    const Result<std::optional<rocksdb::Slice>> newest = newest_rows.Find(row->key());
    if (!newest) return std::unexpected(newest.error());
    if (*newest &&
        (**newest == row->value() ||
         (HasFields(value) && IsBaseOfPatches(db, options, family, row->key(), row->value())))) {
      continue;
    }
    obsolete.digests.push_back(DigestOfTableRow(row->key(), row->value()));
    obsolete_bytes += bytes;
  }
  if (!row->status().ok()) return std::unexpected(ToError(row->status()));
  std::ranges::sort(obsolete.digests);
  constexpr uint64_t kShares = 1 << 16;
  if (all_bytes > 0) obsolete.bytes = table.size * (obsolete_bytes * kShares / all_bytes) / kShares;
  return obsolete;
}

rocksdb::Status TableRewriter::Rewrite(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                       const rocksdb::LiveFileMetaData& table,
                                       const ObsoleteRows& without,
                                       std::vector<std::string>* written) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // that of the level
  options.max_subcompactions = 1;                            // all on this thread
  without_ = &without;
  const rocksdb::Status status =
      db->CompactFiles(options, family, {table.name}, table.level, /*output_path_id=*/-1, written);
  without_ = nullptr;
  return status;
}

std::unique_ptr<rocksdb::CompactionFilter> TableRewriter::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  if (!context.is_manual_compaction || without_ == nullptr) return nullptr;
  return std::make_unique<ObsoleteRowFilter>(without_);
}

}  // namespace eddy::storage
