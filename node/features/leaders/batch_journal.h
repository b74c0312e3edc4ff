// Keeps on disk the keys of the batches that a key leader has begun and that no other replica may
// have yet (storage/features/resend_rows.h). After a crash the node uses them to take back batches
// whose commands were run again elsewhere (node/features/leaders/crash_recovery.h).
//
// The keys of one event-loop iteration share a page, whose row precedes their batches in the log. A
// page is reused once all its writes have their outcome. A write is *stranded* if its connections
// broke before any other node had stored it; the others cannot tell that from a crash.
//
// The journal also names the buckets in which this node has lately acknowledged writes with w = 1.
// It may have their only copy, so their records are never taken back. Part of the node, on its
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "node/effects.h"

namespace eddy::node {

class BatchJournal {
 public:
  // `life` differs with each start of the process.
  BatchJournal(uint64_t life, std::span<const std::string> single_copy_buckets);

  // Call it before the write's verbs are added to the effects. Returns the page, for Close.
  uint32_t Open(Effects* effects);
  // A key of the write that was opened last.
  void Add(std::string_view key, Effects* effects) const;
  void Close(uint32_t page);
  // Before Close, for each key of the write.
  void Strand(uint32_t page, const std::string& key);
  // A later write of the key was acknowledged, so its record has to stay.
  void Unstrand(const std::string& key);
  const std::set<std::string>& stranded() const { return stranded_; }
  // The stranded writes are rolled back, or may stay.
  void ReleaseStranded();
  uint64_t life() const { return life_; }
  // Grows with each call of Strand.
  uint64_t strandings() const { return strandings_; }

  // No write is open or stranded.
  bool is_empty() const { return unused_.size() == pages_.size(); }
  // Pages are also counted in the order in which they were opened. All writes in those before the
  // first open one have their outcome.
  uint64_t pages_opened() const { return pages_opened_; }
  uint64_t FirstOpenPage() const;

  // Call it before the verbs of a write with w = 1 are added to the effects.
  void NoteSingleCopy(std::string_view bucket, MonotonicTime now, Effects* effects);
  bool MayHaveSingleCopy(std::string_view bucket) const { return single_copies_.contains(bucket); }

  // Must be called before the effects are taken.
  void EndTurn(Effects* effects);
  // Removes the rows of unused pages: now and then, or at once if the node is stopping.
  // `has_hints`: some writes have not reached their replicas yet.
  void Tick(MonotonicTime now, bool stopping, bool has_hints, Effects* effects);

 private:
  struct Page {
    uint32_t writes = 0;  // that are open
    bool on_disk = false;
    uint64_t serial = 0;
  };

  const uint64_t life_;
  std::vector<Page> pages_;  // at most one for each operation
  std::vector<uint32_t> unused_;
  std::set<std::string> stranded_;
  std::set<uint32_t> stranded_pages_;
  uint64_t strandings_ = 0;
  uint64_t pages_opened_ = 0;
  std::optional<uint32_t> current_;
  size_t verb_ = 0;  // of the current page, in the effects
  // By bucket, when its last such write began; nullopt: before this node started.
  std::map<std::string, std::optional<MonotonicTime>, std::less<>> single_copies_;
  MonotonicTime sweep_at_;
};

// Removes a row of the journal. Nobody waits for the result.
storage::StoreVerb RemovalOfJournalRow(std::string row);

}  // namespace eddy::node
