#include "storage/rocks/rocks_families.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "storage/rocks/rocks_warning_log.h"

namespace eddy::storage {

namespace {

// An empty family, because of which versions 0.1 and 0.2 refuse the directory at once, and print
// the name. They would cut off the log at its first patch before they read the format.
constexpr std::string_view kPatchesFamily = "needs Eddy 0.3 or later";

// Those that there are, RocksDB's own excepted; none where there is no database.
Result<std::vector<std::string>> ListFamilies(const std::string& path,
                                              const rocksdb::DBOptions& options) {
  std::vector<std::string> names;
  if (!options.env->FileExists(path + "/CURRENT").ok()) return names;
  if (const auto listed = rocksdb::DB::ListColumnFamilies(options, path, &names); !listed.ok()) {
    return std::unexpected(ToError(listed));
  }
  std::erase(names, rocksdb::kDefaultColumnFamilyName);
  const auto foreign = std::ranges::find_if_not(
      names, [](const std::string& name) { return SpaceOf(name) || name == kPatchesFamily; });
  if (foreign == names.end()) return names;
  return Fail(Code::kInvalidArgument,
              fmt::format("{} holds another program's RocksDB (with a column family '{}'): give "
                          "the data a directory of its own",
                          path, *foreign));
}

}  // namespace

std::string OtherFamilyName(std::string_view space) { return std::string(space) + ".b"; }

std::optional<Space> SpaceOf(std::string_view family) {
  for (size_t space = 0; space < kSpaces; ++space) {
    if (family == kSpaceNames[space] || family == OtherFamilyName(kSpaceNames[space])) {
      return static_cast<Space>(space);
    }
  }
  return std::nullopt;
}

Error ToError(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  // A file that RocksDB misses has been lost.
  if (status.IsCorruption() || status.IsPathNotFound()) return Error{Code::kCorruption, text};
  if (status.IsNoSpace()) {
    return Error{Code::kIo, fmt::format("the disk of the data directory is full: {}", text)};
  }
  return Error{Code::kIo, text};
}

Status ToStatus(const rocksdb::Status& status) {
  if (status.ok()) return {};
  return std::unexpected(ToError(status));
}

bool IsRot(const rocksdb::Status& status) {
  if (status.IsCorruption() || status.IsPathNotFound()) return true;
  return status.IsIOError() && status.ToString().find(std::strerror(EIO)) != std::string::npos;
}

Result<std::unique_ptr<Families>> Families::Open(const std::string& path,
                                                 const RocksOptions& options, Access access) {
  Result<std::vector<std::string>> names = ListFamilies(path, options.database);
  if (!names.has_value()) return std::unexpected(names.error());
  const bool has_patches_family =
      std::erase(*names, kPatchesFamily) > 0 || access == Access::kWrite;
  rocksdb::DBOptions database = options.database;
  if (access == Access::kWrite) {
    database.info_log = std::make_shared<RocksWarningLog>(path);
  } else {
    database.info_log = std::make_shared<RocksSilentLog>();
  }
  if (access == Access::kWrite) {
    // Made one after the other, so a crash in the first opening can leave some to be made.
    database.create_missing_column_families = true;
    for (const std::string_view name : kSpaceNames) {
      const bool exists = std::ranges::any_of(
          *names, [&](const std::string& known) { return SpaceOf(known) == SpaceOf(name); });
      if (!exists) names->emplace_back(name);
    }
  }
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const std::string& name : *names) {
    families.emplace_back(name, options.spaces[static_cast<size_t>(*SpaceOf(name))]);
  }
  families.emplace_back(rocksdb::kDefaultColumnFamilyName, rocksdb::ColumnFamilyOptions());
  if (has_patches_family) {
    families.emplace_back(std::string(kPatchesFamily), rocksdb::ColumnFamilyOptions());
  }

  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status =
      access == Access::kWrite
          ? rocksdb::DB::Open(database, path, families, &handles, &db)
          : rocksdb::DB::OpenForReadOnly(database, path, families, &handles, &db);
  if (!status.ok()) return std::unexpected(ToError(status));
  std::unique_ptr<Families> opened(new Families(std::unique_ptr<rocksdb::DB>(db)));
  for (; handles.size() > names->size(); handles.pop_back()) {
    CHECK(db->DestroyColumnFamilyHandle(handles.back()).ok());
  }
  // Of two for one space the younger was being made by a salvage.
  std::ranges::sort(handles, {}, [](const auto* handle) { return handle->GetID(); });
  for (rocksdb::ColumnFamilyHandle* handle : handles) {
    auto& space = opened->spaces_[static_cast<size_t>(*SpaceOf(handle->GetName()))];
    if (space.load() == nullptr) {
      space = handle;
    } else {
      opened->leftovers_.push_back(handle);
    }
  }
  const auto has = [&](Space space) { return opened->Of(space) != nullptr; };
  if (has(Space::kData) && has(Space::kHints) && has(Space::kMeta)) return opened;
  return Fail(Code::kInvalidArgument,
              fmt::format("no node has written to {}: check the path", path));
}

Families::~Families() {
  for (rocksdb::ColumnFamilyHandle* family : spaces_) {
    if (family != nullptr) CHECK(db_->DestroyColumnFamilyHandle(family).ok());
  }
  for (rocksdb::ColumnFamilyHandle* family : leftovers_) {
    CHECK(db_->DestroyColumnFamilyHandle(family).ok());
  }
}

std::vector<rocksdb::ColumnFamilyHandle*> Families::all() const {
  std::vector<rocksdb::ColumnFamilyHandle*> existing;
  for (rocksdb::ColumnFamilyHandle* family : spaces_) {
    if (family != nullptr) existing.push_back(family);
  }
  return existing;
}

Status Families::Drop(rocksdb::ColumnFamilyHandle* family) {
  const Status dropped = ToStatus(db_->DropColumnFamily(family));
  CHECK(db_->DestroyColumnFamilyHandle(family).ok());
  return dropped;
}

Status Families::DropLeftovers() {
  while (!leftovers_.empty()) {
    rocksdb::ColumnFamilyHandle* family = leftovers_.back();
    leftovers_.pop_back();
    if (Status dropped = Drop(family); !dropped.has_value()) return dropped;
  }
  return {};
}

Status Families::Replace(Space space, rocksdb::ColumnFamilyHandle* fresh) {
  return Drop(spaces_[static_cast<size_t>(space)].exchange(fresh));
}

}  // namespace eddy::storage
