// What a replica remembers of the commands whose results have reached it, so that a client's node
// can learn their outcome after the key leader has failed. A receipt is a command's id and reply.
// It travels in the message that carries the command's batch, and stays in memory for a few
// seconds. Part of the node, on its thread.
//
//   receipts = (client(u64) sequence(varint) has-reply(1 byte) reply(bytes))*
//
// A replica keeps receipts for up to ten seconds and 4 MiB. Storing receipts in the records would
// survive restarts of the replicas, but makes every record of a busy queue larger.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "wire/peer_message.h"

namespace eddy::node {

// Does nothing for a command without an id. `reply`: nullopt if the batch is only a part of the
// command's result. A reply that is too long is left out too.
void AppendReceipt(std::string* receipts, const wire::CommandId& command,
                   std::optional<std::string_view> reply);
std::string WithoutReplies(std::string_view receipts);

class Receipts {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;
  static constexpr size_t kReplyBytesMax = size_t{256} << 10;
  static constexpr Duration kKeptFor = std::chrono::seconds(10);

  struct Found {
    wire::OutcomeReply::Finding finding = wire::OutcomeReply::Finding::kUnknown;
    std::string reply = {};
    std::vector<std::string> keys = {};  // of the batch, ascending
  };

  explicit Receipts(std::map<NodeId, uint64_t> revoked) : revoked_(std::move(revoked)) {}

  // A write with receipts has arrived; takes them. Returns its number for Settle. The
  // batch of a leader that `is_replaced` (node/health/peers.h) proves no outcome.
  uint64_t Note(MonotonicTime now, bool is_replaced, wire::WriteRequest* write);
  // Ignores the number 0.
  void Settle(uint64_t number, bool stored);
  // nullopt: there is no receipt. Otherwise kStored, kStoring or kUnknown.
  std::optional<Found> Find(RequestId command);

  // For how long every receipt has been kept that a connection of that age has brought.
  Duration CompleteFor(MonotonicTime now, MonotonicTime connected_at) const {
    return now - std::max(connected_at, forgotten_at_);
  }

  // This node may get the effect of a command from the leader without its receipt.
  void NoteGap(MonotonicTime now, NodeId leader) { gap_at_[leader] = now; }
  MonotonicTime LastGap(NodeId leader) const;

  void Revoke(NodeId leader, uint64_t life) { revoked_[leader] = life; }
  // 0: none.
  uint64_t RevokedLife(NodeId leader) const;

  void Tick(MonotonicTime now);
  size_t bytes() const { return bytes_; }

 private:
  enum class State : uint8_t { kStoring, kStored, kUseless };
  struct Batch {
    std::string receipts;
    std::string keys;  // each with its length
    MonotonicTime at;
    State state = State::kStoring;

    size_t bytes() const { return sizeof(Batch) + receipts.size() + keys.size(); }
  };

  void ForgetOldest();

  std::deque<Batch> batches_;
  uint64_t first_ = 1;  // the number of the oldest
  size_t bytes_ = 0;
  MonotonicTime forgotten_at_ = MonotonicTime::min();  // when the last forgotten batch arrived
  // Of the batches below `indexed_`. Only Find adds to it, so it costs nothing without a failure.
  std::multimap<RequestId, uint64_t> index_;
  uint64_t indexed_ = 0;
  std::map<NodeId, MonotonicTime> gap_at_;
  std::map<NodeId, uint64_t> revoked_;
};

}  // namespace eddy::node
