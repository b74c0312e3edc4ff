// Two-phase commit over keys of linearizable buckets. It drives the transactions that this node
// coordinates (TransactionOp), and finishes those whose locks somebody has met here (FinishOp).
// Both work by ordinary requests to the executors of their keys. Part of the node, on its thread.
//
// Safety rules:
//   - The record is created before any lock, and deleted after the last lock is released. An
//     aborted record is never created again.
//   - A lock is tied to the version that was read, so a delayed lock request fails.
//   - A reader never returns the old value of a locked key, because the transaction may already be
//     committed.
//   - An abort is safe at any time, because it is a vote on the record too. A key's replicas also
//     resolve a lock that has been held for several seconds.
//
// A transaction takes four rounds, or three if it writes every key that it reads. Each new value is
// written twice. If the transaction record is on the other side of a network partition, its keys
// stay locked until the partition heals.
//
// Alternatives:
//   - Locks in the memory of the key leaders are lost when a leader crashes.
//   - Accord and Calvin save a round, but put all transactions into a global order that single-key
//     writes would also have to join.
//   - CockroachDB's parallel commits save a round, but recovery must then prevent a missing lock
//     from arriving late.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/key_steps.h"
#include "node/features/commands/executor.h"
#include "node/features/commands/transactions/finish_op.h"
#include "node/features/commands/transactions/transaction_op.h"
#include "node/features/commands/transactions/transaction_queues.h"
#include "node/operation_table.h"
#include "node/services.h"

namespace eddy::node {

class Transactions {
 public:
  Transactions(const Services& services, Executor* executor);

  void Begin(OpContext& context, Executor::Spread&& program);
  // `edit.words`: see model/types/key_steps.h.
  void BeginSteps(OpContext& context, EditQueue::Edit&& edit);
  // False: it is no answer to a request of this class.
  bool Take(OpContext& context, EndedPart* part);

  // A request waits for a key that the transaction `holder` holds.
  void NoteBlocker(OpContext& context, const std::string& key, std::string_view holder);
  // Another node has written to this replica. If that locks the key and nobody releases it, this
  // node finishes the transaction after a while.
  void NoteWrite(MonotonicTime now, const wire::WriteRequest& request);
  void Tick(OpContext& context);

  size_t size() const { return running_.size() + finishing_.size(); }
  std::vector<uint64_t> Ids() const;
  bool Has(uint64_t id) { return running_.Find(id) != nullptr || finishing_.Find(id) != nullptr; }

 private:
  // `steps` is empty for a program.
  void Begin(OpContext& context, EditQueue::Edit&& edit, const std::vector<std::string>& keys,
             std::span<const types::KeyStep> steps);
  Status AddKey(TransactionOp& transaction, std::string_view name) const;
  // Does nothing unless it is a transaction that waits in line.
  void BeginIfWaiting(OpContext& context, uint64_t id);
  void ReviewWaiting(OpContext& context, TransactionOp& transaction);
  void Try(OpContext& context, TransactionOp& transaction);
  void Advance(OpContext& context, TransactionOp& transaction);
  void RunProgram(OpContext& context, TransactionOp& transaction);
  // After the transaction's own program. Drops those for which there is no time. False: one of
  // them has undone the others.
  bool RunFollowers(TransactionOp& transaction, const ProgramOutput& own, types::Overlay* overlay);
  void End(OpContext& context, TransactionOp& transaction);
  void Answer(OpContext& context, TransactionOp& transaction, const wire::ClientReply& reply,
              bool committed);
  void Finish(OpContext& context, FinishOp&& finish);
  void AdvanceFinish(OpContext& context, uint64_t id);
  // Whether the process that began the transaction is none of those that this node can reach.
  bool IsOrphan(const OpContext& context, std::string_view record) const;
  void AbortOrphans(OpContext& context);
  // `is_timeout`: a client has set `left`.
  void Send(OpContext& context, uint64_t id, std::vector<Ask>&& asks, Duration left,
            bool is_timeout);

  const Services node_;
  Executor& executor_;
  OperationTable<TransactionOp> running_;
  OperationTable<FinishOp> finishing_;
  std::map<std::string, uint64_t, std::less<>> finishers_;  // in `finishing_`, by record
  std::map<uint64_t, MonotonicTime> blocked_at_;  // of those in `finishing_` that NoteBlocker began
  TransactionQueues queues_;
  uint64_t asked_ = 0;            // numbers the requests of this class
  std::map<uint64_t, Ask> asks_;  // by that number, without the request
  // Keys that were locked when this node last voted, and when it looks what became of them.
  std::map<std::string, MonotonicTime> resting_;
};

}  // namespace eddy::node
