// One record that two owners hold differently, on its way to being the same on both (Dynamo,
// section 4.7): begun for a SyncExchange.
//
//   we lack it, or both have one:   ask the peer ─▶ join its record ─┐
//   the peer lacks it, or both:     read ours ◀──────────────────────┘ (both)
//                                   └─▶ send it ─▶ the peer says durable: level
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/hash.h"
#include "node/anti_entropy/busy_pause.h"
#include "node/background/errand.h"

namespace eddy::node {

class Syncing;

class SyncRow final : public Errand {
 public:
  enum class Need : uint8_t { kPush, kPull, kBoth };

  struct Difference {
    std::string key;  // encoded
    Need need = Need::kPush;
    Digest theirs;     // of the peer's record, if it has one
    size_t bytes = 0;  // of both records: what the budget is charged
  };

  // `exchange`: the id of the one that it is begun for.
  SyncRow(Syncing& syncing, uint64_t exchange, PeerIndex peer, Difference difference)
      : syncing_(syncing), exchange_(exchange), peer_(peer), row_(std::move(difference)) {}

  void Begin(OpContext& context);
  Progress OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) override;
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply) override;
  Progress OnPeerDown(OpContext& context, PeerIndex down) override;
  Progress OnTick(OpContext& context) override;
  void Ended(OpContext& context, bool level) override;
  bool GoesOn() const override;
  void GivenUp(OpContext& context) override { context.budget.Return(row_.bytes); }
  bool CarriesRecords() const override { return true; }

 private:
  enum class Step : uint8_t { kAsking, kJoining, kReading, kSending, kPausing };
  static constexpr Duration kRowMax = std::chrono::seconds(10);

  Progress PauseOrFail(const OpContext& context, const Error& error);
  void ReadOurs(OpContext& context);
  bool AwaitsPeer() const { return step_ == Step::kAsking || step_ == Step::kSending; }

  Syncing& syncing_;
  const uint64_t exchange_;
  const PeerIndex peer_;
  Difference row_;
  Step step_ = Step::kAsking;
  BusyPause pause_;
  size_t pulled_bytes_ = 0;  // of the record that the peer sent
  MonotonicTime give_up_at_;
};

}  // namespace eddy::node
