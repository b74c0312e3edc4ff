// The one virtual seam of the store: an ordered map of byte strings per space, with atomic batches
// and explicit durability. RocksDB is behind it in eddyd, a memory twin (which loses what was not
// synced when it crashes) in tests and in the simulator.
//
// Threads: one thread owns an engine and calls everything; Get with Tier::kDisk, Scan, Browse,
// BrowseEach and Sync may also be called from other threads at the same time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace eddy::storage {

struct UndoImage;
// Chooses among the images in the undo pages of a tick (storage/features/undo/undo_page.h).
using UndoImageFilter = std::function<bool(uint64_t tick, const UndoImage&)>;

// Column families.
enum class Space : uint8_t { kData = 0, kHints = 1, kMeta = 2, kUndo = 3 };
inline constexpr int kSpaces = 4;

// How far a read may go: kCache answers from memory alone, which can include the kernel's page
// cache, or says kNotCached.
enum class Tier { kCache, kDisk };
enum class Presence { kFound, kAbsent, kNotCached };

// Whether a batch is written to the log at all. What is not logged is lost in a crash, whatever is
// synced later.
enum class Logging { kLogged, kUnlogged };

struct Write {
  Space space = Space::kData;
  std::string key;
  std::optional<std::string> value;  // nullopt removes the key
  // The value is a stored patch (storage/records/record_patch.h) of the row that is there. Only in
  // Space::kData, and only if this write and the last one of the key are logged: otherwise a crash
  // could keep the patch and lose its base.
  bool is_patch = false;
};
using WriteBatch = std::vector<Write>;

struct EngineEstimate {
  uint64_t data_keys = 0;   // records in Space::kData, tombstones of deleted keys included
  uint64_t data_bytes = 0;  // on disk, or in memory where there is no disk
};

// Whether the engine can take writes now.
struct EngineHealth {
  // Set while the engine refuses writes, until it has recovered or the node is started anew.
  std::optional<Error> refuses_writes;
  // A write would wait for flushes or compactions: hold writes back rather than the calling thread.
  bool stalled = false;
  // Set for good once something that was written has been found to be unreadable: see
  // AskForSalvage.
  std::optional<Error> damaged;
};

// What an engine takes now of memory and disk, and what it has still to do, in bytes where nothing
// else is said.
struct EngineUsage {
  uint64_t cache_bytes = 0;  // of blocks, and of memtables where those are charged to it
  uint64_t cache_bytes_max = 0;
  uint64_t memtable_bytes = 0;  // not yet flushed, and being flushed
  uint64_t index_bytes = 0;     // indexes and filters that are not in the cache
  uint64_t files_bytes = 0;
  uint64_t compaction_bytes = 0;  // that have to be rewritten before the files are in order
  uint64_t compactions = 0;       // under way
  uint64_t flushes = 0;           // under way
  uint64_t deleted_bytes = 0;     // of deleted files, and not free yet
  uint64_t deletion_overflows = 0;
  uint64_t page_cache_read_bytes = 0;  // by reads with Tier::kCache, since it was opened
};

class Engine {
 public:
  virtual ~Engine() = default;

  // On kFound `*value` holds the bytes; null: they are only brought to memory. An error is never
  // "absent".
  [[nodiscard]] virtual Result<Presence> Get(Space space, std::string_view key, Tier tier,
                                             std::string* value) = 0;

  // Lets some more reads with Tier::kCache use the kernel's page cache. The event loop calls it
  // once in each iteration, which bounds the time that they take from its other work.
  virtual void RenewPageCacheReads() {}

  // All of the batch or nothing. Visible to Get at once; durable only after a Sync that began
  // later.
  [[nodiscard]] virtual Status Write(const WriteBatch& batch, Logging logging) = 0;

  // Everything logged before this call began is on disk when it returns, also what an earlier Sync
  // failed to bring there. Any thread.
  [[nodiscard]] virtual Status Sync() = 0;

  // Everything written, logged or not, is on disk when it returns. Slow: for a clean stop.
  [[nodiscard]] virtual Status Flush() = 0;

  // Visits [from, to) in key order (an empty `to` means the end) until `visit` returns false. Sees
  // one consistent moment; `visit` must not write.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;
  [[nodiscard]] virtual Status Scan(Space space, std::string_view from, std::string_view to,
                                    const Visitor& visit) = 0;

  // Likewise in Space::kData, for a client that waits: what it reads is cached, and it can go from
  // `to` down to `from`, which requires a `to`.
  enum class Direction : uint8_t { kAscending, kDescending };
  [[nodiscard]] virtual Status Browse(std::string_view from, std::string_view to,
                                      Direction direction, const Visitor& visit) {
    if (direction == Direction::kAscending) return Scan(Space::kData, from, to, visit);
    return Fail(Code::kUnsupported, "this engine cannot read in descending order");
  }

  // As an ascending Browse of each range that `next_range` gives, until it gives none. An engine
  // can keep its place in its files from one to the next. Rows other than the wanted ones
  // may be missing or outdated.
  struct BucketRows {
    std::string_view bucket;
    uint64_t first_token = 0;
    uint64_t last_token = 0;
  };
  struct Range {
    std::string from;
    std::string to;
  };
  using NextRange = std::function<std::optional<Range>()>;
  [[nodiscard]] virtual Status BrowseEach(const BucketRows& /*wanted*/, const NextRange& next_range,
                                          const Visitor& visit) {
    while (const std::optional<Range> range = next_range()) {
      if (Status read = Browse(range->from, range->to, Direction::kAscending, visit); !read)
        return read;
    }
    return {};
  }

  // Removes the undo pages up to this tick (storage/features/undo/undo_page.h), after a Sync.
  // Unless `exactly`, those may stay that share a file with later ones. Slow. Any thread.
  [[nodiscard]] virtual Status DropUndoPages(uint64_t /*last_tick*/, bool /*exactly*/) {
    return {};
  }
  // Rewrites the files of undo pages without these images, after a Sync. Slow. Any one thread.
  [[nodiscard]] virtual Status EraseUndoImages(const UndoImageFilter& /*erases*/) { return {}; }
  // The disk space that Space::kUndo takes.
  virtual uint64_t UndoBytes() { return 0; }

  virtual EngineEstimate Estimate() = 0;

  // Grows by one with each row that is written or removed, and with nothing else: the same after an
  // opening as before it, unless somebody has written in between. Whoever writes asks.
  virtual uint64_t Revision() = 0;
  virtual EngineUsage Usage() { return {}; }

  // Cheap. Any thread.
  virtual EngineHealth Health() { return {}; }
  // Flushes or compactions are so far behind that more writes would soon stall.
  virtual bool NearsStall() { return false; }

  // From the next opening on there is only what can be read, and the rest is known to be damaged
  // (storage/damage.h). Durable on return.
  [[nodiscard]] virtual Status AskForSalvage() {
    return Fail(Code::kUnsupported, "this engine has no files");
  }

  // The next Write replaces or removes a row of Space::kData that has at least kLargeRowBytes. It
  // is only advice, for an engine whose scans still pay for such a row.
  static constexpr size_t kLargeRowBytes = size_t{1} << 20;
  virtual void NoteReplaced(std::string_view /*key*/, size_t /*bytes*/) {}
};

}  // namespace eddy::storage
