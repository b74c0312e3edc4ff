// The command line of `eddyctl backup restore`, and what all its steps share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ordered_bucket.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/restore/restore.h"
#include "tools/ctl/output.h"
#include "tools/ctl/verb.h"

namespace eddy::tools {

// Lines of one list, such as the keys that failed.
inline constexpr uint64_t kRestoreShownMax = 100;

struct RestoreFlags {
  BackupLocation location;
  std::string id;
  std::string up_to;           // the id of the last backup that may be used
  std::string cluster;         // see tools/ctl/backup/restore_choice.h
  std::optional<uint64_t> at;  // in Unix seconds
  bool at_latest = false;      // `at` has yet to be looked up
  std::string bucket;          // empty: all
  std::string table;           // not empty: nothing else
  std::string as;              // not empty: the name of that bucket or table in the cluster
  std::optional<std::string> continue_from;
  uint64_t rate = 0;  // records a second; 0: as fast as can be
  bool another_cluster = false;
  bool despite_damage = false;
  bool unverified = false;
  bool keep_settings = false;
  bool add_settings = false;
  bool keep_newer = false;
  bool plan = false;
  bool yes = false;
  RestoreOptions options;
  Verb verb;

  bool restores_all() const { return !at && bucket.empty() && table.empty() && !keep_settings; }
  bool rewinds_all() const { return at && bucket.empty() && table.empty(); }
  // Whether --at leaves out what has no history, because the flags do not name it.
  bool rewinds_some() const { return rewinds_all() || (at && bucket == kBuiltInParent); }
  bool copies_bucket() const { return !bucket.empty() && !as.empty() && as != bucket; }
};

inline bool RestoreShowsProgress(const Output& output) {
  return output.err_is_terminal() && !output.quiet() && !output.json();
}

inline ExitCode FailInterruptedRestore(const Output& output) {
  return output.Fail({Code::kUnavailable, "interrupted: nothing was restored"},
                     ExitCode::kInterrupted);
}

}  // namespace eddy::tools
