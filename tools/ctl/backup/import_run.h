// The course of an import: takes what a file or a server has, as fast as the cluster stores it, and
// tells of what failed. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/client.h"
#include "tools/backup/export/import.h"
#include "tools/backup/export/json_reader.h"
#include "tools/backup/restore/key_account.h"
#include "tools/ctl/output.h"
#include "tools/ctl/progress.h"
#include "tools/migrate/source.h"

namespace eddy::tools {

// Tells of each line, or key, that failed: the reason to people, the line to the errors file.
class FailureReport {
 public:
  // `of_lines`: their numbers say which they are; else their keys do.
  FailureReport(const Output& output, Progress* progress, bool of_lines)
      : output_(output), progress_(progress), of_lines_(of_lines) {}

  // `goes_on`: what an earlier run has written there is kept.
  [[nodiscard]] Status OpenFile(const std::string& path, bool goes_on);
  void Add(const LineReader::Line& line, const Error& error);
  void Close();
  const KeyAccount& account() const { return account_; }

 private:
  static constexpr uint64_t kShownMax = 100;

  const Output& output_;
  Progress* const progress_;
  const bool of_lines_;
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
  std::string path_;
  uint64_t shown_ = 0;
  KeyAccount account_;  // of the failures that were shown
};

// One of the two.
struct ImportFrom {
  std::optional<JsonReader> lines;
  std::unique_ptr<Source> keys;

  uint64_t done() const { return keys ? keys->done() : lines->bytes_taken(); }
  std::optional<uint64_t> total() const { return keys ? keys->total() : lines->bytes_total(); }
};

struct ImportEnd {
  ImportCounts counts;
  KeyAccount account;
  uint64_t deleted = 0;                         // of what the source has not
  std::map<std::string, uint64_t> unsupported;  // failed keys, by the type that Eddy lacks
  uint64_t libraries = 0;                       // function libraries that were loaded
  std::vector<std::string> left_out;            // besides keys
  std::vector<std::string> warnings;
  std::chrono::steady_clock::duration elapsed{};
  std::optional<Error> read_error;
  uint64_t next_line = 1;          // the first that was not taken
  bool complete = false;           // every line was taken
  std::optional<uint64_t> failed;  // the first line that failed
};

struct ImportPace {
  uint64_t rate = 0;           // lines a second; 0: as fast as can be
  uint64_t continue_from = 1;  // of keys: those before are read over
};

// Until the source is at its end, an interrupt, or the cluster does not answer any more.
ImportEnd RunImport(const ImportOptions& options, const ImportPace& pace, client::Client* client,
                    ImportFrom* from, FailureReport* report, Progress* progress);

// For a source: lets the client go on meanwhile, and ends with an interrupt.
Wait WaitBeside(client::Client* client);

}  // namespace eddy::tools
