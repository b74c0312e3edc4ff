// A node's RocksDB, opened: the database and the column family of each space. RocksDB insists on a
// family of its own besides, which stays empty. A space's family is named as the space or, after an
// odd number of salvages that have written it anew (storage/rocks/salvage/rocks_salvage.h), with
// `.b` behind it.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/rocks/rocks_options.h"

namespace eddy::storage {

inline constexpr std::array<std::string_view, kSpaces> kSpaceNames = {"data", "hints", "meta",
                                                                      "undo"};
std::string OtherFamilyName(std::string_view space);

using SpaceHandles = std::array<std::atomic<rocksdb::ColumnFamilyHandle*>, kSpaces>;  // by Space

Error ToError(const rocksdb::Status& status);
[[nodiscard]] Status ToStatus(const rocksdb::Status& status);
// Whether the error says that bytes on the disk are wrong, missing or unreadable. Others, such as
// that no more files can be opened, say nothing of them.
bool IsRot(const rocksdb::Status& status);

// Of the column family with this name; nullopt: it holds no space.
std::optional<Space> SpaceOf(std::string_view family);

// Closes the database when it goes.
class Families {
 public:
  enum class Access { kRead, kWrite };

  // Makes what is missing where it may be written. kInvalidArgument: another program's database, or
  // one that no node has written to; kCorruption, kIo: as RocksDB says.
  [[nodiscard]] static Result<std::unique_ptr<Families>> Open(const std::string& path,
                                                              const RocksOptions& options,
                                                              Access access);
  ~Families();
  Families(const Families&) = delete;
  Families& operator=(const Families&) = delete;

  rocksdb::DB* db() const { return db_.get(); }
  // Null for Space::kUndo in a directory of an earlier release that is only read.
  rocksdb::ColumnFamilyHandle* Of(Space space) const { return spaces_[static_cast<size_t>(space)]; }
  std::vector<rocksdb::ColumnFamilyHandle*> all() const;
  // Those that a salvage was making when it was interrupted.
  [[nodiscard]] Status DropLeftovers();
  // Puts `fresh` in the place of the space's family, which is dropped.
  [[nodiscard]] Status Replace(Space space, rocksdb::ColumnFamilyHandle* fresh);

 private:
  explicit Families(std::unique_ptr<rocksdb::DB> db) : db_(std::move(db)) {}
  [[nodiscard]] Status Drop(rocksdb::ColumnFamilyHandle* family);

  const std::unique_ptr<rocksdb::DB> db_;
  SpaceHandles spaces_{};
  std::vector<rocksdb::ColumnFamilyHandle*> leftovers_;
};

}  // namespace eddy::storage
