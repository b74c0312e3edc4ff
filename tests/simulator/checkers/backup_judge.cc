#include "tests/simulator/checkers/backup_judge.h"

#include <set>
#include <string_view>
#include <utility>

#include "node/features/commands/transactions/transaction_pause.h"
#include "node/routing/bucket.h"
#include "ring/token.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"

namespace eddy::sim {

namespace {

std::string KeyOfVerdict(std::string_view transaction) {
  const std::string bucket = storage::BucketOfTransaction(transaction);
  return storage::EncodeKey({ring::TokenOf(bucket, transaction).value, bucket, transaction});
}

}  // namespace

std::string BackupJudge::Step(Nodes nodes, bool stable) {
  const Stage stage = std::exchange(stage_, Stage::kIdle);
  if (!stable || (stage == Stage::kIdle && !random_.Chance(1, 2))) return {};
  node::PauseState all{.paused = true};
  for (const auto& each : nodes) {
    if (stage == Stage::kIdle) each->PauseTransactions(node::TransactionPause::kLengthMax);
    const node::PauseState state = each->pause_state();
    all.paused = all.paused && state.paused;
    all.running += state.running;
    all.activity += state.activity;
  }
  if (stage == Stage::kCopying) {
    for (const size_t late : late_) Checkpoint(nodes, nodes[late].get());
    for (const auto& each : nodes) each->PauseTransactions({});
    return all.activity == activity_ ? CheckRestored() : std::string();
  }
  if (all.running > 0) {
    if (all.paused) stage_ = Stage::kDraining;
    return {};
  }
  stage_ = Stage::kCopying;
  activity_ = all.activity;
  rows_.clear();
  late_.clear();
  for (size_t i = 0; i < nodes.size(); ++i) {
    random_.Chance(1, 4) ? late_.push_back(i) : Checkpoint(nodes, nodes[i].get());
  }
  return {};
}

void BackupJudge::Checkpoint(Nodes nodes, SimNode* node) {
  std::set<std::string> keys(transactions_.keys().begin(), transactions_.keys().end());
  // Of the transactions' records, those that a restore may look for.
  for (const std::string& key : transactions_.keys()) {
    std::vector<std::string> copies = {rows_[key]};
    for (const auto& each : nodes) copies.push_back(each->RecordOf(key));
    for (const std::string& copy : copies) {
      const std::string_view holder = storage::HolderIn(copy);
      if (!holder.empty()) keys.insert(KeyOfVerdict(holder));
    }
  }
  for (const std::string& key : keys) {
    if (auto joined = storage::JoinVoted(rows_[key], node->RecordOf(key))) {
      rows_[key] = *std::move(joined);
    }
  }
}

std::string BackupJudge::CheckRestored() {
  std::vector<std::string> records;
  for (const std::string& key : transactions_.keys()) {
    const storage::Voted row = *storage::DecodeVoted(rows_[key]);
    const bool committed =
        !row.holder.empty() && storage::SaysCommitted(rows_[KeyOfVerdict(row.holder)]);
    records.emplace_back(committed ? row.held : row.record);
  }
  const std::string wrong = transactions_.CheckWhole(records);
  return wrong.empty() ? wrong : "in a backup, " + wrong;
}

}  // namespace eddy::sim
