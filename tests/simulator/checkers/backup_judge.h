// Backups that are taken while transactions run (tests/simulator/checkers/transaction_judge.h), as
// eddyctl takes them (tools/backup/create/backup_pause.h): all nodes pause transactions; each takes
// its checkpoint at another time. If no node reports a transaction meanwhile, a restore must find
// each transaction in all the keys that it writes, or in none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulator/checkers/transaction_judge.h"
#include "tests/simulator/node/sim_node.h"

namespace eddy::sim {

class BackupJudge {
 public:
  using Nodes = std::span<const std::unique_ptr<SimNode>>;

  // Borrows `transactions`.
  BackupJudge(uint64_t seed, const TransactionJudge* transactions)
      : random_(seed ^ 0x6261636b), transactions_(*transactions) {}

  // The next step of a backup, or the first of another one. `stable`: all nodes run, and no data
  // moves or was lost. What is wrong with a backup that has ended; empty: nothing.
  std::string Step(Nodes nodes, bool stable);

 private:
  enum class Stage : uint8_t { kIdle, kDraining, kCopying };

  void Checkpoint(Nodes nodes, SimNode* node);
  std::string CheckRestored();

  Random random_;
  const TransactionJudge& transactions_;

  Stage stage_ = Stage::kIdle;
  uint64_t activity_ = 0;                    // of all nodes, when none had a transaction running
  std::vector<size_t> late_;                 // nodes without a checkpoint
  std::map<std::string, std::string> rows_;  // by record key, joined over the checkpoints
};

}  // namespace eddy::sim
