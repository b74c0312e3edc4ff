// The entrance to node/features/commands: everything that depends on what a key holds, and
// therefore runs at the key's leader. It hands each request, and each result of a quorum operation,
// to the class that it is for. Part of the node, on its thread.
//
//   Commands ──▶ Executor ──▶ KeyReader, ChunkReader, KeyWriter ──▶ quorum operations
//      │            ▲ ▲
//      ├─▶ Transactions
//      └─▶ Blocking ──┘ (through the waiting room)
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "node/features/commands/blocking/blocking.h"
#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/executor.h"
#include "node/features/commands/reads/read_runs.h"
#include "node/features/commands/transactions/transactions.h"
#include "node/features/commands/transactions/unsettled_keys.h"
#include "node/features/log/clearing_sweeps.h"
#include "node/inbox.h"
#include "node/node_report.h"
#include "node/quorum/writes.h"
#include "node/services.h"

namespace eddy::node {

class Commands {
 public:
  explicit Commands(const Services& services)
      : node_(services),
        executor_(services, &room_),
        transactions_(services, &executor_),
        blocking_(services, &room_),
        unsettled_(services, &transactions_) {}

  // This node leads the key.
  void Begin(OpContext& context, Coordination&& coordination, wire::EditAction&& action);
  // A read of a database with a replicated log.
  void Begin(OpContext& context, Coordination&& coordination, wire::GetAction&& action);
  // A put, delete or restore in a linearizable bucket.
  void Begin(OpContext& context, Coordination&& coordination, Writes::Command&& command);

  // Passes on what is in the inbox, until nothing is left. Must follow every event.
  void Advance(OpContext& context) {
    if (HasWork(context)) TakeInbox(context);
  }
  bool HasWork(const OpContext& context) const {
    return context.inbox.HasResults() || executor_.HasHandovers() || executor_.HasUngrouped() ||
           room_.HasChanged();
  }
  void Tick(OpContext& context);
  // Must be called before the node's effects are taken.
  void EndTurn(const Peers& peers, Effects* effects) {
    executor_.SendReads(peers, effects);
    // What is about to be stored may be what somebody waits for.
    if (!room_.empty()) room_.Note(effects->verbs);
  }

  // The runs and transactions in progress.
  size_t size() const { return executor_.runs().size() + transactions_.size(); }
  std::vector<uint64_t> Ids() const;
  bool Has(uint64_t id) { return executor_.Has(id) || transactions_.Has(id); }

  Executor& executor() { return executor_; }
  const Executor& executor() const { return executor_; }
  ReadRuns& read_runs() { return read_runs_; }
  Transactions& transactions() { return transactions_; }
  Blocking& blocking() { return blocking_; }
  const Blocking& blocking() const { return blocking_; }
  WaitingRoom& room() { return room_; }
  const WaitingRoom& room() const { return room_; }
  UnsettledKeys& unsettled() { return unsettled_; }

 private:
  void TakeInbox(OpContext& context);

  const Services node_;
  WaitingRoom room_;
  Executor executor_;
  Transactions transactions_;
  Blocking blocking_;
  UnsettledKeys unsettled_;
  ClearingSweeps sweeps_{node_, &executor_.reader(), &room_};
  ReadRuns read_runs_{node_, &executor_};
};

}  // namespace eddy::node
