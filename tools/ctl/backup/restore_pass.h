// One pass of a restore over its source: chooses the records, and feeds them to
// tools/backup/restore.h at the permitted rate. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/client.h"
#include "tools/backup/restore.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_plan.h"
#include "tools/ctl/backup/restore_source.h"
#include "tools/ctl/progress.h"

namespace eddy::tools {

struct RestoredKeys {
  bool complete = false;  // every record was taken
  RestoreCounts counts;
  KeyAccount account;
  UnfilledKeys unfilled;
  uint64_t withheld = 0;                    // because of their regions
  uint64_t refused_items = 0;               // of tables that are not restored
  std::set<std::string> equal_collections;  // found by a dry run
  std::optional<uint64_t> continue_from;    // the first token with work left
  std::chrono::steady_clock::duration elapsed{};
};

class RestorePass {
 public:
  // Borrows its arguments. Skips the keys before the token `from`, except those of lost partitions:
  // a complete pass reopens their buckets, and a token does not prove that they were restored.
  RestorePass(const Output& output, const RestoreFlags& flags, const RestorePlan& plan,
              RestoreSource* source, uint64_t from);

  // Adds to `options` what follows from the plan. Shows failures as they happen.
  RestoredKeys Run(client::Client* client, RestoreOptions options) &&;

 private:
  void Send(client::Client* client, Restore* restore);
  std::optional<BackupRecord> NextWanted(client::Client* client);
  std::string_view TargetOf(std::string_view bucket) const;
  bool IsLost(const std::string& key) const;
  void ShowFailed(const std::string& key, const Error& error);
  std::string NameOf(const std::string& key) const;

  const Output& output_;
  const RestoreFlags& flags_;
  const RestorePlan& plan_;
  const RestoreTime& time_;
  const uint64_t from_;
  const std::optional<uint64_t> rows_;
  BackupReader& reader_;
  Progress progress_;
  uint64_t last_taken_;  // its token
  uint64_t shown_ = 0;
  RestoredKeys keys_;
};

}  // namespace eddy::tools
