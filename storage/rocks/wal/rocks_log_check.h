// Makes a write-ahead log that a power cut or rot has left holes in one that recovery reads to its
// end. Recovery alone cannot: it keeps what lies before the first bad place and says nothing of the
// rest, or refuses to open. A hole is
//
//   put right   where one byte is wrong (storage/rocks/wal/rocks_log_mend.h);
//   the end     where no sync had come so far (rocks_synced_mark.h): a power cut leaves
//               what was on its way in any order, and what lies before the first gap is kept;
//   filled      where it was synced, and so has rotted: what follows is sound and goes on, but what
//               was lost could be anywhere, so all is damaged (storage/damage.h).
//
// Zeros at the end of a log are a hole too, rather than padding (rocks_log_padding.h), if the next
// row is in no log although it was synced or later rows follow. An older log that is shorter than
// it was synced, or missing, has lost rows as well (rocks_log_sizes.h).
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "storage/damage.h"

namespace eddy::storage {

// One change of a file.
struct LogChange {
  std::filesystem::path log;
  uint64_t at = 0;
  std::optional<std::string> bytes;  // from there on; nullopt: the file ends there
};

struct LogFindings {
  bool rotted = false;  // something that was on disk is wrong, put right or not
  bool lost = false;    // and something of it cannot be put right
  // Of what was put right, the ranges to be taken for damaged all the same.
  std::set<TokenRange> doubtful;
  std::vector<LogChange> changes;
};

// Looks through the logs of this directory. kIo: they cannot be read. Requires that no process has
// it open.
[[nodiscard]] Result<LogFindings> LookAtLogs(const std::string& directory);

// Makes the changes, durably. One that was interrupted is found again by LookAtLogs.
[[nodiscard]] Status MendLogs(const LogFindings& findings);

// Whether anything in the logs of this directory has rotted; changes nothing.
[[nodiscard]] Result<bool> LogsHaveRotted(const std::string& directory);

}  // namespace eddy::storage
