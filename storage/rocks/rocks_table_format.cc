#include "storage/rocks/rocks_table_format.h"

#include <array>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>
#include <system_error>

#include <fmt/core.h>
#include <rocksdb/version.h>

namespace eddy::storage {

namespace {

constexpr uint32_t kTableFormatReadableMax =
    (ROCKSDB_MAJOR * 100) + ROCKSDB_MINOR >= 806 ? 6 : kTableFormatVersion;

// From format 6 on (RocksDB's table/format.h), a table ends with
//
//   checksum_type(u8) extended_magic(4) ...(36) format_version(u32) magic(u64)
//
// One corrupt byte cannot make an older footer look like that, because it lacks the extended magic.
std::optional<uint32_t> NewTableFormatOf(const std::filesystem::path& table) {
  constexpr std::string_view kExtendedMagic("\x3e\x00\x7a\x00", 4);
  std::array<char, kTableFooterBytes> bytes{};
  std::ifstream file(table, std::ios::binary);
  file.seekg(-std::ssize(bytes), std::ios::end).read(bytes.data(), std::ssize(bytes));
  const std::string_view footer(bytes.data(), bytes.size());
  if (!footer.substr(1).starts_with(kExtendedMagic) || !footer.ends_with(kTableMagic))
    return std::nullopt;
  uint32_t version = 0;
  for (size_t i = sizeof(version); i-- > 0;) {
    version = version << 8 | static_cast<uint8_t>(footer[kTableFooterVersionAt + i]);
  }
  return version;
}

}  // namespace

Status CheckTableFormats(const std::string& path) {
  std::error_code failed;  // opening the database reports a directory that cannot be read
  for (std::filesystem::directory_iterator entry(path, failed), end; entry != end;
       entry.increment(failed)) {
    if (entry->path().extension() != ".sst") continue;
    const std::optional<uint32_t> version = NewTableFormatOf(entry->path());
    if (!version || *version <= kTableFormatReadableMax) continue;
    return Fail(
        Code::kUnsupported,
        fmt::format("{} has table format {}, which is too new for RocksDB {}.{}. Nothing is "
                    "corrupt, and nothing was changed: open it on the system that wrote it",
                    entry->path().filename().string(), *version, ROCKSDB_MAJOR, ROCKSDB_MINOR));
  }
  return {};
}

}  // namespace eddy::storage
