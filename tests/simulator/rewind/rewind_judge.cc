#include "tests/simulator/rewind/rewind_judge.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "ring/coverage.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/rewind/rewind_plan.h"
#include "tools/backup/backup_reader.h"

namespace eddy::sim {

namespace {

constexpr size_t kStepsPerBackup = 6;
constexpr const char* kSimulatedBackupId = "backup";

}  // namespace

bool RewindJudge::IsAvailable(const SimNode& member) const {
  return member.running() && !member.stopping() && !member.paused(setting_.world->now);
}

uint64_t RewindJudge::GreatestTick() {
  for (const auto& each : nodes_) greatest_tick_ = std::max(greatest_tick_, each->history_tick());
  return greatest_tick_;
}

void RewindJudge::Applied(NodeIndex at, const AppliedWrite& write) {
  if (write.sibling == nullptr) return;
  keys_[std::string(write.key)].puts.push_back(
      {write.sibling->dot, nodes_[at.value]->history_tick()});
}

void RewindJudge::Acknowledged(const std::string& key, const lattice::CausalContext& context,
                               const std::vector<lattice::Dot>& own) {
  keys_[key].acknowledgements.push_back({context, own, GreatestTick()});
}

void RewindJudge::Reaped(std::string_view key, std::string_view tombstone) {
  keys_[std::string(key)].reaped.Join(storage::DecodeRecord(tombstone)->context());
}

void RewindJudge::Answered(NodeIndex at, uint64_t ticket, const wire::ClientReply& reply) {
  if (reply.error) return;
  ++counters_["ledger_entries"];
  ledger_.Acknowledged(ticket, nodes_[at.value]->history_tick());
}

void RewindJudge::Step() {
  ticks_.push_back(GreatestTick());
  if (setting_.plan->has_ledger) AskLedger();
  SimNode& full = *nodes_[random_.Below(nodes_.size())];
  if (random_.Chance(1, 12) && IsAvailable(full)) full.undo().log().Shorten();
  if (ticks_.size() > 1 && ticks_.size() % kStepsPerBackup == 1) return BeginBackup();
  if (checkpoints_.empty()) return;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    TakeCheckpoint(i);
    if (nodes_[i]->running()) nodes_[i]->undo().log().EndBackup(kSimulatedBackupId);
  }
  Restore(cut_, &Checkpoint::at_cut);
  Restore(earlier_, &Checkpoint::earlier);
  checkpoints_.clear();
}

void RewindJudge::AskLedger() {
  for (uint64_t left = random_.Below(5); left > 0; --left) {
    SimNode& asked = *nodes_[random_.Below(nodes_.size())];
    if (!IsAvailable(asked) || !asked.KnowsVersions()) continue;
    const uint64_t ticket = ledger_.next_ticket();
    asked.Submit(ticket, ledger_.Begin(asked.history_tick()));
  }
}

void RewindJudge::BeginBackup() {
  cut_ = 0;
  for (const auto& each : nodes_) {
    if (!IsAvailable(*each)) continue;
    CHECK(each->undo().log().BeginBackup(kSimulatedBackupId, MonotonicTime()).has_value());
    cut_ = std::max(cut_, each->history_tick());
  }
  if (cut_ == 0) return;
  // A write that saves no image stores no tick, so a restart may have gone back before it.
  for (auto& [key, history] : keys_) {
    if (storage::BucketIn(key) == kBucketWithHistory) continue;
    for (Put& put : history.puts) put.tick = std::min(put.tick, cut_);
  }
  earlier_ = std::min(cut_ - 1, ticks_[random_.Below(ticks_.size())]);
  setting_.world->trace.Tell(setting_.world->now, "a backup of tick {} begins", cut_);
  checkpoints_ = std::vector<Checkpoint>(nodes_.size());
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (random_.Chance(2, 3)) TakeCheckpoint(i);
  }
}

void RewindJudge::TakeCheckpoint(size_t index) {
  SimNode& member = *nodes_[index];
  Checkpoint& checkpoint = checkpoints_[index];
  if (checkpoint.life != 0 || !IsAvailable(member)) return;
  if (setting_.bug != PlantedBug::kCheckpointBeforeTick) member.ReachTick(cut_ + 1);
  SimUndo& undo = member.undo();
  checkpoint.life = member.life();
  checkpoint.at_cut = undo.Rewind(cut_, undo.log().CoversBackup(kSimulatedBackupId, cut_));
  checkpoint.earlier = undo.Rewind(earlier_, /*has_all_buckets=*/false);
  undo.log().EndBackup(kSimulatedBackupId);
}

void RewindJudge::Restore(uint64_t tick, RewoundNode Checkpoint::* which) {
  std::vector<ring::MemberHistory> members;
  std::vector<tools::BackupReader::Directory> directories;
  std::set<std::string> uncovered_buckets;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    members.push_back({.machine = nodes_[i]->name()});
    RewoundNode& rewound = checkpoints_[i].*which;
    // A restart discards a checkpoint that has not been fetched.
    if (checkpoints_[i].life != nodes_[i]->life() || random_.Chance(1, 6)) continue;
    members.back().since = rewound.Since(kBucketWithHistory);
    if (!rewound.Covers(kBucketWithHistory)) continue;
    for (const BucketPlan& bucket : setting_.plan->buckets) {
      if (!rewound.Covers(bucket.name)) uncovered_buckets.insert(bucket.name);
    }
    directories.push_back({.name = nodes_[i]->name(), .engine = std::move(rewound.engine)});
  }
  const auto quorum_of = [this](const std::string& /*region*/, size_t /*machines*/) {
    return setting_.bug == PlantedBug::kTwoMembersMissing ? size_t{3} : size_t{2};
  };
  if (ring::EarliestCoveredTick(members, quorum_of).value_or(UINT64_MAX) > tick) {
    ++counters_["restores_refused"];
    return;
  }
  ++counters_["restores_checked"];
  const size_t sources = directories.size();
  auto reader = tools::BackupReader::Open(std::move(directories), storage::FirstKeyOf(0));
  CHECK(reader.has_value());
  RestoredRecords records;
  while (auto next = reader->Next()) records[next->key] = std::move(next->record);
  const std::string wrong = reader->flaws().empty()
                                ? CheckRestored(&records, tick, uncovered_buckets)
                                : "whole: " + reader->flaws().front().what;
  if (wrong.empty()) return;
  setting_.fail(fmt::format("{}, in a restore of tick {} from {} nodes", wrong, tick, sources));
}

std::string RewindJudge::CheckRestored(RestoredRecords* records, uint64_t tick,
                                       const std::set<std::string>& uncovered_buckets) const {
  for (const auto& [key, history] : keys_) {
    const storage::RecordKey name = *storage::DecodeKey(key);
    if (uncovered_buckets.contains(std::string(name.bucket))) continue;
    const std::string wrong = CheckKey(history, (*records)[key], tick);
    if (!wrong.empty()) return fmt::format("{} ({}/{})", wrong, name.bucket, name.key);
  }
  std::vector<std::string> lists;
  for (const std::string& key : setting_.transactions->keys()) {
    lists.push_back(storage::EncodeRecord((*records)[key]));
  }
  const std::string torn = setting_.transactions->CheckWhole(lists);
  if (!torn.empty()) return "whole: " + torn;
  return setting_.plan->has_ledger ? ledger_.Check(*records, tick) : std::string();
}

std::string RewindJudge::CheckKey(const KeyHistory& history, const lattice::Record& record,
                                  uint64_t tick) {
  for (const Put& put : history.puts) {
    const bool is_shown =
        std::ranges::count(record.siblings(), put.dot, &lattice::Sibling::dot) > 0;
    if (is_shown && put.tick > tick) {
      return fmt::format("no-future: {} was written in tick {}", Describe(put.dot), put.tick);
    }
    const bool is_known = record.context().Covers(put.dot) || history.reaped.Covers(put.dot);
    for (const Acknowledgement& told : history.acknowledgements) {
      if (told.tick > tick || !told.context.Covers(put.dot)) continue;
      const bool is_own = std::ranges::count(told.own, put.dot) > 0;
      if (is_own && !is_known) return fmt::format("kept: {} is missing", Describe(put.dot));
      if (!is_own && is_shown) return fmt::format("kept: {} has returned", Describe(put.dot));
    }
  }
  return {};
}

}  // namespace eddy::sim
