// The quorum operations in flight on this node, and what retries of recent writes are told. It
// passes events to the operations and erases those that end. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "node/features/commands/commit/elect_op.h"
#include "node/features/commands/digest_read.h"
#include "node/features/leaders/copy_count.h"
#include "node/features/leaders/outcome_op.h"
#include "node/features/listing/range_page.h"
#include "node/features/log/append_op.h"
#include "node/features/log/cold_read.h"
#include "node/operation.h"
#include "node/operation_table.h"
#include "node/quorum/get_op.h"
#include "node/quorum/put_op.h"
#include "node/quorum/quorum_services.h"
#include "node/quorum/recent_requests.h"
#include "node/quorum/served_op.h"
#include "node/routing/forward_op.h"
#include "storage/identity.h"

namespace eddy::node {

// A new block of this node's lease, or a new generation, on its way to the disk.
struct LeaseRow {
  storage::Lease lease;
};

inline Error TooManyOperations() {
  return {Code::kBusy, "too many operations are in flight on this node; slow down"};
}

class Operations final : public QuorumOperations {
 public:
  using Operation = std::variant<GetOp, PutOp, ElectOp, RangePage, ForwardOp, DigestRead,
                                 ServedRead, ServedDigests, ServedWrite, ServedLease, LeaseRow,
                                 OutcomeOp, ServedOutcome, AppendOp, ColdRead, CopyCount>;
  // Called with an encoded key as soon as every read finds a write of this node there. Not for
  // the batch of a run, which knows better which of its keys are worth a look.
  using WriteListener = std::function<void(const std::string&)>;

  Operations(const NodeOptions& options, uint32_t first_generation, WriteListener on_write)
      : table_(options.operations_max, first_generation),
        recent_(options.recent_requests_max),
        on_write_(std::move(on_write)) {}

  const OperationTable<Operation>& table() const { return table_; }
  bool full() const override { return table_.full(); }
  size_t size() const { return table_.size(); }
  uint64_t NextId() const { return table_.NextId(); }
  RecentRequests& recent() { return recent_; }
  const RecentRequests& recent() const { return recent_; }

  // Makes an operation under NextId. Other operations may move.
  template <class Op, class... Args>
  Op& Make(Args&&... args) {
    return table_.Emplace<Op>(std::forward<Args>(args)...);
  }
  void BeginWrite(OpContext& context, Coordination&& coordination,
                  PutOp::Payload&& payload) override {
    auto& made = Make<PutOp>(std::move(coordination));
    Settle(made.id(), made, made.Begin(context, std::move(payload)));
  }
  PutOp* FindWrite(uint64_t id) override { return Find<PutOp>(id); }
  uint64_t AddLeaseRow(const storage::Lease& lease) override;
  void ServeLease(OpContext& context, PeerIndex from, const wire::LeaseAnnouncement& announced,
                  uint64_t round_floor) override;
  // Null: it has ended.
  Operation* Find(uint64_t id) { return table_.Find(id); }
  // Likewise, or it is of another kind.
  template <class Op>
  Op* Find(uint64_t id) {
    return std::get_if<Op>(table_.Find(id));
  }
  // Must follow every call of an operation's handler. `ended`: what the handler returned.
  template <class Op>
  void Settle(uint64_t id, Op& op, bool ended) {
    Remember(op);
    if (ended) table_.Erase(id);
  }
  // Runs a handler and settles. False: there is no such operation.
  template <class Op, class Handler>
  bool With(uint64_t id, Handler handler) {
    Op* const op = Find<Op>(id);
    if (op != nullptr) Settle(id, *op, handler(*op));
    return op != nullptr;
  }

  // `operation`: the one that the result names.
  void OnStore(OpContext& context, Operation* operation, storage::StoreResult&& result);
  void OnPeerDown(OpContext& context, PeerIndex peer);
  void OnTick(OpContext& context);

  // Whether a read or write is in flight that an older topology has placed.
  bool AnyPlacedBefore(uint64_t epoch);

 private:
  // Keeps the table of recent requests up to date.
  void Remember(PutOp& op);
  template <class Op>
  void Remember(Op& /*op*/) {}

  OperationTable<Operation> table_;
  RecentRequests recent_;
  WriteListener on_write_;
};

}  // namespace eddy::node
