// The nodes of a backup at an earlier tick. Decides from their own files which of them can be read
// for some buckets, and whether those are enough (ring/coverage.h). One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout_history.h"
#include "storage/features/undo/rewound_engine.h"
#include "storage/features/undo/undo_state.h"
#include "tools/backup/backup_reader.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/restore/restore_settings.h"

namespace eddy::tools {

class RewoundNodes {
 public:
  // `members` applies if no node had stored a layout.
  RewoundNodes(storage::RewindOptions options, std::vector<ring::Member> members)
      : options_(std::move(options)), members_(std::move(members)) {}

  // Rewinds the checkpoint, unless none of its buckets reaches the tick. After an error, the node
  // counts as missing.
  [[nodiscard]] Status Add(BackupReader::Directory checkpoint);
  // The newest that any node had at the tick.
  const StoredSettings& settings() const { return settings_; }

  // Not empty. A node is missing unless it has the history of all, and the least quorum applies.
  using Buckets = std::span<const std::string>;
  // The tick itself if it is covered, and otherwise the next one that is, if any.
  std::optional<uint64_t> FirstCoveredTick(Buckets buckets, const BucketSettings& properties) const;
  // The members of that time, in the buckets' regions, that cannot be read.
  std::vector<std::string> Missing(Buckets buckets, const BucketSettings& properties) const;
  std::vector<BackupReader::Directory> TakeReadable(Buckets buckets) &&;

 private:
  struct Checkpoint {
    BackupReader::Directory directory;
    storage::UndoState state;
    std::string last_layouts;  // encoded, as they were before the rewind
  };

  std::optional<uint64_t> Since(NodeId node, Buckets buckets) const;
  // For each live layout, the members of the regions that hold data.
  std::vector<std::vector<ring::Member>> MembersIn(const std::string& layouts) const;
  // UINT64_MAX if no tick is covered under these encoded layouts.
  uint64_t EarliestUnder(const std::string& layouts, Buckets buckets,
                         const BucketSettings& properties) const;

  const storage::RewindOptions options_;
  const std::vector<ring::Member> members_;
  std::map<NodeId, Checkpoint> nodes_;
  StoredSettings settings_;
  // The newest that any node had at the tick, their newest and oldest version, and that node.
  std::string layouts_;
  std::pair<uint64_t, uint64_t> layout_versions_;
  NodeId layouts_from_;
};

}  // namespace eddy::tools
