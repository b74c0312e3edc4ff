#include "storage/rocks/rocks_warning_log.h"

#include <array>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fmt/chrono.h>

namespace eddy::storage {

RocksWarningLog::RocksWarningLog(const std::string& directory)
    : rocksdb::Logger(rocksdb::InfoLogLevel::WARN_LEVEL), path_(directory + "/LOG") {}

void RocksWarningLog::Logv(const char* format, va_list arguments) {
  constexpr size_t kLineBytesMax = 4096;
  std::array<char, kLineBytesMax> text{};
  if (std::vsnprintf(text.data(), text.size(), format, arguments) < 0) return;
  const std::string line =
      fmt::format("{:%FT%TZ} {}\n", fmt::gmtime(std::time(nullptr)), text.data());

  const std::lock_guard lock(mutex_);
  std::error_code failed;
  if (const uintmax_t bytes = std::filesystem::file_size(path_, failed);
      !failed && bytes >= kFileBytesMax) {
    std::filesystem::rename(path_, path_ + ".old.0", failed);
  }
  std::ofstream(path_, std::ios::app) << line;
}

}  // namespace eddy::storage
