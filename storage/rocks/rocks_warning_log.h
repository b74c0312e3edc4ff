// RocksDB's warnings and errors, in the file LOG of the data directory. RocksDB's own logger aborts
// the process when it writes again after a failed write, which a full disk causes. This one drops
// the lines that do not fit. Any thread.
#pragma once

#include <cstdarg>
#include <cstdint>
#include <mutex>
#include <string>

#include <rocksdb/env.h>

namespace eddy::storage {

class RocksWarningLog final : public rocksdb::Logger {
 public:
  // A file of this size becomes LOG.old.0, which replaces the one before it.
  static constexpr uintmax_t kFileBytesMax = uintmax_t{4} << 20;

  // The file is created with its first line.
  explicit RocksWarningLog(const std::string& directory);

  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list arguments) override;
  // Drops the list of options that RocksDB writes at each start; its OPTIONS file has them too.
  void LogHeader(const char* /*format*/, va_list /*arguments*/) override {}

 private:
  const std::string path_;
  std::mutex mutex_;
};

// For a directory that is only read, such as a backup.
class RocksSilentLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
};

}  // namespace eddy::storage
