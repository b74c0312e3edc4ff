// Brings a database whose table files have rotted back to one that has none. RocksDB itself would
// go on until a compaction meets the bad block, and then take no more writes. Of each space that
// has bad tables a new column family is made:
//
//   the sound tables ──────── as they are, as links ──────────────▶ new family
//   the bad ones' rows ── what the old family still says of them ──▶    "
//   what it cannot say ── is gone, and its ranges of tokens damaged (storage/damage.h)
//
// so that the work is that of reading everything once and of writing a few tables, and files lie in
// their levels as before. The ranges are marked before anything is dropped: the node does not
// answer for them until the other owners have filled them again.
//
// A table that does not open is read through a new index (storage/rocks/salvage/rocks_reindex.h).
// If it has also lost data blocks, no filter says which rows they had. Their ranges count as
// damaged, and the older rows in them are kept, to be joined with what the other replicas have. If
// it still does not open, the bad tables of its space are dropped, and their ranges count as
// damaged.
//
// A file `SALVAGE` in the directory asks for it at the next opening; it goes when all is done, and
// a crash at any moment begins anew.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "storage/damage.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"

namespace eddy::storage {

// Durable on return.
[[nodiscard]] Status AskForSalvage(const std::string& directory);
bool SalvageIsAskedFor(const std::string& directory);

struct SalvageReport {
  size_t bad_tables = 0;
  std::vector<TokenRange> damaged;  // what was marked
  std::string kept;                 // as KeepCorruptFile says, for the first few tables
};
// Of a directory that nobody has open. Leaves it closed, and without `SALVAGE`.
[[nodiscard]] Result<SalvageReport> Salvage(const std::string& directory, RocksOptions options);

// Marks ranges as damaged, durably.
[[nodiscard]] Status MarkDamaged(const Families& families, const std::vector<TokenRange>& ranges);

}  // namespace eddy::storage
