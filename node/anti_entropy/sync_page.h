// One page of a segment in which two replicas differ, for a SyncExchange. It is charged to the
// background budget.
//
//   the peer's page ─▶ our rows in its range ─▶ compare ─┬▶ the exchange gets the differences
//                                                        └▶ join the records that came along
//
// What is being written goes on when the exchange, or the layout by which it belonged here, is no
// more: it must be known to be there before anybody looks for what is not this node's any more.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/anti_entropy/busy_pause.h"
#include "node/anti_entropy/segment.h"
#include "node/anti_entropy/sync_row.h"
#include "node/background/errand.h"

namespace eddy::node {

class Syncing;

class SyncPage final : public Errand {
 public:
  enum class Mode : uint8_t {
    kDigests,
    kRecords,  // the peer sends its records along, because most are missing here
    kCopy,     // likewise, and nothing is here to compare them with
  };
  struct Findings {
    std::vector<SyncRow::Difference> differences;  // that this page does not repair
    std::string next;                              // where the next page begins; empty: none does
    size_t equal_rows = 0;
    size_t equal_bytes = 0;
    bool is_mostly_missing = false;  // here
    bool is_peer_damaged = false;
  };

  // What a page takes from the budget while it is under way. Its real cost is settled at its end.
  static constexpr size_t BytesOf(Mode mode) {
    return mode == Mode::kDigests ? size_t{32} << 10 : wire::kSegmentPageBytes;
  }

  // `exchange`: the id of the one that it is begun for.
  SyncPage(Syncing& syncing, uint64_t exchange, PeerIndex peer, Segment segment, Mode mode)
      : syncing_(syncing),
        exchange_(exchange),
        peer_(peer),
        segment_(std::move(segment)),
        mode_(mode) {}

  void Begin(OpContext& context);
  Progress OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) override;
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnPeerDown(OpContext& context, PeerIndex down) override;
  Progress OnTick(OpContext& context) override;
  void Ended(OpContext& context, bool level) override;
  bool GoesOn() const override;
  void GivenUp(OpContext& context) override { context.budget.Return(BytesOf(mode_)); }
  bool CarriesRecords() const override { return mode_ != Mode::kDigests; }

  uint64_t exchange() const { return exchange_; }
  const Segment& segment() const { return segment_; }
  bool has_met_full_disk() const { return has_met_full_disk_; }
  bool is_compared() const { return step_ == Step::kJoining; }
  size_t records() const { return records_; }  // that it joins
  size_t bytes() const { return bytes_; }      // of their keys and records

 private:
  static constexpr Duration kAnswerMax = std::chrono::seconds(5);
  // Twice the peer's page, so that ours seldom ends first.
  static constexpr uint32_t kScanRows = 2 * wire::kSegmentRowsMax;
  static constexpr size_t kScanBytes = size_t{2} << 20;

  enum class Step : uint8_t { kAsking, kScanning, kJoining, kPausing };

  Progress PauseOrFail(const OpContext& context, const Error& error);
  Progress Compare(OpContext& context, storage::StoreResult ours);
  // A record that is larger than a page comes without it, and is left to a SyncRow.
  void TakeMissing(OpContext& context, wire::SegmentRow* row, Findings* findings);

  Syncing& syncing_;
  const uint64_t exchange_;
  const PeerIndex peer_;
  const Segment segment_;
  const Mode mode_;
  Step step_ = Step::kAsking;
  BusyPause pause_;
  MonotonicTime answer_by_;
  wire::SegmentReply theirs_;
  size_t read_bytes_ = 0;  // by the replica that has read more
  size_t records_ = 0;
  size_t bytes_ = 0;
  size_t left_ = 0;  // of them, not known to be durable yet
  bool failed_ = false;
  bool has_met_full_disk_ = false;
};

}  // namespace eddy::node
