// Ends a transaction (node/features/commands/transactions/transaction_op.h): its keys become what
// they were to, or are let go. Its coordinator does so when it knows the verdict; whoever else
// meets a key that is held looks at the record of the transaction:
//
//   committed ──────────────────────────────────────────────▶ all its keys become what they were to
//   pending, and for a second nobody has said that its        and then the record is forgotten
//     coordinator is there ── abort it ──┐
//   gone: was aborted ───────────────────┴──────────────────▶ the key is let go
//
// So nobody waits for the coordinator to come back. It says what to ask next: see TransactionOp.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "node/features/commands/transactions/ask.h"

namespace eddy::node {

class FinishOp {
 public:
  // How long the coordinator may say nothing; it says something three times as often.
  static constexpr Duration kPatience = std::chrono::seconds(1);
  static constexpr Duration kBeatEvery = kPatience / 3;
  // Then it gives up; whoever meets a key next begins anew.
  static constexpr Duration kTime = std::chrono::seconds(10);

  // Its coordinator knows the verdict. `keys`: encoded.
  FinishOp(MonotonicTime now, std::string record, bool committed, std::vector<std::string> keys);
  // Somebody has met it at this key.
  FinishOp(MonotonicTime now, std::string record, std::string key);

  const std::string& record() const { return record_; }
  const std::vector<std::string>& keys() const { return keys_; }
  // Likewise, at another one.
  void Meet(std::string key);
  // And then its coordinator has come to know the verdict.
  void Conclude(MonotonicTime now, bool committed, std::vector<std::string> keys);

  std::vector<Ask> TakeAsks(MonotonicTime now);
  void Answered(MonotonicTime now, const Ask& ask, const wire::ClientReply& reply);
  bool has_settled() const { return phase_ == Phase::kForgetting || ended(); }
  bool ended() const { return phase_ == Phase::kEnded; }

 private:
  enum class Phase : uint8_t { kLooking, kAborting, kSettling, kForgetting, kEnded };

  void AnsweredByRecord(MonotonicTime now, const wire::ClientReply& reply);
  void Settle(bool committed);
  // All keys were asked.
  void Settled();

  const std::string record_;
  const MonotonicTime until_;
  std::vector<std::string> keys_;
  std::set<std::string> known_;  // those
  Phase phase_;
  bool committed_ = false;
  bool asked_ = false;      // the record
  uint32_t questions_ = 0;  // to it; only the last one counts
  MonotonicTime ask_at_;    // not before
  // What it has said when it was looked at last, and since when.
  std::string said_;
  MonotonicTime said_since_;
  size_t next_ = 0;  // of the keys
  size_t open_ = 0;
  bool failed_ = false;  // one of them may be held still
};

}  // namespace eddy::node
