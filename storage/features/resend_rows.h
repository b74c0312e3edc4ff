// The rows of Space::kMeta that let a crashed key leader take back the batches which only it has
// stored (node/features/leaders/crash_recovery.h). All are sealed like the other rows.
//
//   journal/<page>   life(u64) key(bytes)*   record keys of batches that no other replica may have
//   revoked/<node>   life(u64)               that life's unreplicated batches must not count
//   single/<bucket>  (empty)                 this node may have the only copy of a write there
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "storage/engine.h"

namespace eddy::storage {

struct ResendRows {
  std::vector<std::string> journal_rows;
  std::set<uint64_t> journal_lives;
  std::set<std::string> journal_keys;
  std::map<NodeId, uint64_t> revoked;
  std::vector<std::string> single_copy_buckets;
};

// Skips the contents of a damaged row: without it a node only keeps a batch that it could drop.
[[nodiscard]] Result<ResendRows> ReadResendRows(Engine* engine);

std::string JournalRowKey(uint32_t page);
std::string SingleCopyRowKey(std::string_view bucket);
std::string RevokedRowKey(NodeId node);
std::string RevokedRowValue(NodeId node, uint64_t life);

}  // namespace eddy::storage
