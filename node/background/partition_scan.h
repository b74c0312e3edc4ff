// Reads one partition after the other, a page at a time and within the background budget, for
// whoever needs all of its rows. Consumers that need the same partition share one pass, so after a
// crash the hash trees and the census cost one reading of the disk. Part of the node, on its
// thread.
//
//   a consumer is due ─▶ others join ─▶ their verbs ─┬▶ the last page was fed: they end
//                                           ▲        └▶ scan a page ─┐
//                                           └──────── feed it ───────┘
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/background/errand.h"

namespace eddy::node {

class ScanConsumer {
 public:
  using Verbs = std::vector<storage::StoreVerb>;
  // What its pages must show. Only consumers of the first two share a pass.
  enum class Rows : uint8_t { kDigests, kRecords, kDigestsAndSummaries };

  virtual Rows rows() const = 0;
  // The partition that it wants next; nullopt: none now.
  virtual std::optional<uint32_t> Due(MonotonicTime now) = 0;
  // A pass over this partition begins. Returns the verbs to run first; nullopt: it takes no part.
  virtual std::optional<Verbs> Join(MonotonicTime now, uint32_t partition) = 0;
  // Returns the verbs that take in a page. `next` is empty after the last one. If a verb's result
  // has a `next`, the scan goes back to that key for all consumers (storage/scan_cursor.h).
  virtual Verbs Feed(OpContext& context, std::vector<storage::ScannedRow> rows,
                     const std::string& next) = 0;
  // One of its verbs has succeeded. False: it needs no more of this pass.
  virtual bool Continues(const storage::StoreResult& /*result*/) { return true; }
  // The tokens that its next page must cover, ascending; empty: all.
  virtual std::vector<storage::TokenSpan> spans() const { return {}; }
  // `is_complete`: every page was fed, and all its verbs have succeeded.
  virtual void End(OpContext& context, bool is_complete) = 0;

 protected:
  ~ScanConsumer() = default;
};

class PartitionScan final : public Activity {
 public:
  // The consumers outlive it, and take turns in choosing the partition.
  PartitionScan(const Setting& setting, unsigned partition_bits,
                std::vector<ScanConsumer*> consumers)
      : setting_(setting), partition_bits_(partition_bits), consumers_(std::move(consumers)) {}

  void Start(OpContext& context) override;

 private:
  static constexpr uint32_t kPageRows = 1024;
  static constexpr size_t kPageBytes = size_t{256} << 10;
  static constexpr Duration kBusyPause = std::chrono::milliseconds(50);

  void BeginPass(MonotonicTime now);
  void Enqueue(ScanConsumer* consumer, ScanConsumer::Verbs verbs);
  void RunVerb(OpContext& context);
  void EndPage(OpContext& context);
  void ScanPage(OpContext& context);
  void FeedPage(OpContext& context, storage::StoreResult page);
  void EndPass(OpContext& context, bool is_complete);

  const Setting setting_;
  const unsigned partition_bits_;
  const std::vector<ScanConsumer*> consumers_;
  size_t turn_ = 0;

  std::vector<ScanConsumer*> joined_;  // empty: no pass is under way
  uint32_t partition_ = 0;
  std::optional<std::string> from_;  // where the next page begins; nullopt: the last was read
  std::deque<std::pair<ScanConsumer*, storage::StoreVerb>> verbs_;
  // The consumers that took only a part of the last page, and where that ended.
  std::vector<std::pair<ScanConsumer*, std::string>> cuts_;
  MonotonicTime scan_at_;
  bool awaits_store_ = false;
};

}  // namespace eddy::node
