// Opens a database whose files may have rotted, so that a node that has lost something is there for
// the rest. In this order:
//
//   the log     holes in it are mended (rocks_log_check.h), before recovery stops at them
//   the tables  are salvaged (rocks_salvage.h) where that was asked for, or where RocksDB
//               cannot open them or read the rows that say who the node is
//   the ranges  of which anything is lost are marked as damaged (storage/damage.h); all of them,
//               where the log has lost what had been synced, since that could be anywhere
//
// What was found before it could be marked stands in the file ROTTEN-LOG: the ranges, each as four
// hexadecimal digits and a line feed; empty, all of them.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"

namespace eddy::storage {

struct Mended {
  std::unique_ptr<Families> families;
  std::shared_ptr<TokenMemtables> memtables;
  std::string news;  // what was found and done, for people; empty: nothing
};

// `found`: there is a database. `make_options`: for each opening anew.
// Requires that no process has the directory open.
[[nodiscard]] Result<Mended> OpenMended(const std::string& path, bool found,
                                        const std::function<RocksOptions()>& make_options);

// The error as a person is told it who has to get this directory open.
std::unexpected<Error> CannotOpen(const std::string& path, Error error);

}  // namespace eddy::storage
