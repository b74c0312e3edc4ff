// Takes backups as eddyctl does, while clients and faults go on, and restores each to its own tick
// and to a random earlier one. Some nodes are left out, and some have shortened their history.
// Besides the rules of tests/simulator/rewind/sim_undo.h, each restore that the coverage rule
// accepts must obey these:
//
//   kept        it has every write and delete that was acknowledged by its tick
//   no-future   it has no write whose coordinator made it in a later tick
//   whole       it has all of a transaction or nothing, with or without a replicated log
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/simulator/checkers/transaction_judge.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/rewind/ledger.h"
#include "tests/simulator/rewind/sim_undo.h"

namespace eddy::sim {

class RewindJudge {
 public:
  // All is borrowed.
  struct Setting {
    World* world = nullptr;
    const Plan* plan = nullptr;
    const std::vector<std::unique_ptr<SimNode>>* nodes = nullptr;
    const TransactionJudge* transactions = nullptr;
    PlantedBug bug = PlantedBug::kNone;
    std::function<void(std::string)> fail;
  };

  explicit RewindJudge(const Setting& setting)
      : setting_(setting), nodes_(*setting.nodes), random_(setting.plan->seed ^ 0x756e646f) {}

  // Four times a second.
  void Step();

  void Applied(NodeIndex at, const AppliedWrite& write);
  // The write has replaced all of `context` but its `own` dots.
  void Acknowledged(const std::string& key, const lattice::CausalContext& context,
                    const std::vector<lattice::Dot>& own);
  void Reaped(std::string_view key, std::string_view tombstone);
  // Requires Ledger::IsMine.
  void Answered(NodeIndex at, uint64_t ticket, const wire::ClientReply& reply);

  std::map<std::string, uint64_t> Counters() const { return counters_; }

 private:
  struct Put {
    lattice::Dot dot;
    uint64_t tick = 0;
  };
  struct Acknowledgement {
    lattice::CausalContext context;
    std::vector<lattice::Dot> own;
    uint64_t tick = 0;
  };
  struct KeyHistory {
    std::vector<Put> puts;
    std::vector<Acknowledgement> acknowledgements;
    lattice::CausalContext reaped;
  };
  struct Checkpoint {
    uint64_t life = 0;  // 0: none was taken
    RewoundNode at_cut;
    RewoundNode earlier;
  };

  bool IsAvailable(const SimNode& member) const;
  uint64_t GreatestTick();
  void AskLedger();
  void BeginBackup();
  void TakeCheckpoint(size_t index);
  void Restore(uint64_t tick, RewoundNode Checkpoint::* which);
  // What is wrong; empty: nothing.
  std::string CheckRestored(RestoredRecords* records, uint64_t tick,
                            const std::set<std::string>& uncovered_buckets) const;
  static std::string CheckKey(const KeyHistory& history, const lattice::Record& record,
                              uint64_t tick);

  const Setting setting_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  Random random_;
  Ledger ledger_;
  std::map<std::string, KeyHistory> keys_;
  uint64_t greatest_tick_ = 0;
  std::vector<uint64_t> ticks_;  // by step
  std::map<std::string, uint64_t> counters_;

  // The backup in progress.
  uint64_t cut_ = 0;
  uint64_t earlier_ = 0;
  std::vector<Checkpoint> checkpoints_;  // by node
};

}  // namespace eddy::sim
