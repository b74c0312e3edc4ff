// Discards the records and hints of a disk that is behind a removal of tombstones
// (node/tombstones/removal_rounds.h), because merging them would bring deleted keys back. All hash
// slots are marked as damaged first, so the node refills them as it would after corruption.
//
// A record stays if no other replica of its key, in any region, has a more recent disk. So the only
// copy is never discarded, nor all copies when a whole cluster starts from snapshots of different
// times. Until the other replicas have said how recent they are, the record waits, and the node
// with it. A record also stays if a client may have written it since the node started from the old
// disk.
//
// A crash repeats the pass. Lives for one pass; part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/background/errand.h"
#include "node/tombstones/removal_rounds.h"

namespace eddy::node {

class OutdatedCopy {
 public:
  // `rounds` outlives this.
  OutdatedCopy(const Activity::Setting& setting, const RemovalRounds* rounds)
      : setting_(setting), rounds_(*rounds), round_(rounds->marks().completed) {}

  // Requires that no operation is under way that has read the outdated records.
  void Continue(OpContext& context);
  bool done() const { return step_ == Step::kDone; }
  // The last round that was known at the start. A later one needs another pass, because this one
  // keeps the records that are newer than its round.
  uint64_t round() const { return round_; }
  // The other regions that have records which no replica in this one can refill.
  ring::RegionMask far_sources() const { return far_sources_; }

 private:
  enum class Step : uint8_t { kMarking, kDiscarding, kDone };
  enum class Verdict : uint8_t { kDiscard, kKeep, kUnknown };

  // Adds to `far_sources_`.
  Verdict Judge(std::string_view key);
  void MarkAsDamaged(OpContext& context);
  void Discard(OpContext& context, storage::StoreResult page);
  // One verb of the page has ended. After the last, the next page begins.
  void Settle(OpContext& context, bool succeeded);

  const Activity::Setting setting_;
  const RemovalRounds& rounds_;
  const uint64_t round_;
  Step step_ = Step::kMarking;
  // The owners whose hints are still to be read, from the back; nullopt stands for the records.
  std::vector<std::optional<NodeId>> spaces_;
  ring::RegionMask far_sources_ = 0;
  std::string from_;  // where the page begins
  std::string next_;
  size_t awaited_ = 0;
  bool has_failed_ = false;  // the page is read again
  MonotonicTime retry_at_;
};

}  // namespace eddy::node
