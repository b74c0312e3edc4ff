#include "node/features/leaders/crash_recovery.h"

#include <algorithm>
#include <utility>

#include "node/features/leaders/batch_journal.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

constexpr size_t kRollbacksMax = 256;  // at a time

Duration RecoveryWait(const NodeOptions& options) { return 3 * options.lease_wait; }

}  // namespace

void CrashRecovery::PeerUp(const OpContext& context, PeerIndex peer) {
  const auto is_shared = [&](const std::string& key) {
    return std::ranges::count(OtherReplicasOf(key), peer) > 0;
  };
  if (active_ || std::ranges::none_of(context.journal.stranded(), is_shared)) return;
  active_ = true;
  epoch_ = context.ring_epoch;
  keys_ = context.journal.stranded();
  lives_ = {context.journal.life()};
}

void CrashRecovery::Receive(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer) {
  if (!active() || !answer.granted) return;
  answered_.insert(from);
  if (!revoked_ && lives_.contains(answer.revoked_life)) {
    revoked_ = true;
    deadline_.reset();
    // Later writes must not claim to have seen the dots that are taken back.
    node_.lease.BeginHistory();
  }
  Tick(context);
}

std::vector<PeerIndex> CrashRecovery::OtherReplicasOf(const std::string& key) const {
  const auto placed = node_.topology.Place({storage::TokenOfKey(key)},
                                           node_.buckets.Find(storage::BucketIn(key)), {});
  std::vector<PeerIndex> others;
  if (placed) others.assign(placed->placement.replicas.begin(), placed->placement.replicas.end());
  std::erase(others, kSelf);
  return others;
}

void CrashRecovery::Tick(OpContext& context) {
  if (!active()) return;
  if (!deadline_) deadline_ = context.now.monotonic + RecoveryWait(node_.options);
  const auto has_answered = [&](PeerIndex peer) { return answered_.contains(peer); };
  const auto is_cleared = [&](const std::string& key) {
    // A replica that has gained the key since does not know what the former ones have revoked.
    if (epoch_ != context.ring_epoch) {
      return std::ranges::all_of(node_.topology.neighbours(), has_answered);
    }
    const std::vector<PeerIndex> others = OtherReplicasOf(key);
    return others.empty() || std::ranges::any_of(others, has_answered);
  };
  const bool done =
      revoked_ ? RollBack(context)
               : context.now.monotonic >= *deadline_ || std::ranges::all_of(keys_, is_cleared);
  if (!done) return;
  active_ = revoked_ = false;
  keys_.clear();
  answered_.clear();
  deadline_.reset();
  context.journal.ReleaseStranded();
  for (std::string& row : std::exchange(rows_, {})) {
    context.effects.verbs.push_back(RemovalOfJournalRow(std::move(row)));
  }
}

bool CrashRecovery::RollBack(OpContext& context) {
  Operations& operations = node_.operations;
  const MonotonicTime now = context.now.monotonic;
  bool has_advanced = false;
  std::erase_if(rollbacks_, [&](const Rollback& rollback) {
    if (operations.Find(rollback.op) != nullptr) return false;
    // A starting node often hears only now that partitions have moved while it was down.
    if (rollback.epoch != context.ring_epoch) keys_.insert(rollback.key);
    has_advanced |= rollback.epoch == context.ring_epoch;
    return true;
  });
  if (now >= *deadline_) keys_.clear();
  if (has_advanced && !keys_.empty()) deadline_ = now + RecoveryWait(node_.options);
  while (!keys_.empty() && rollbacks_.size() < kRollbacksMax && !operations.full()) {
    std::string key = std::move(keys_.extract(keys_.begin()).value());
    std::vector<PeerIndex> others = OtherReplicasOf(key);
    if (others.empty() || context.journal.MayHaveSingleCopy(storage::BucketIn(key))) continue;
    const uint64_t op = operations.NextId();
    rollbacks_.push_back({.op = op, .epoch = context.ring_epoch, .key = key});
    auto& made = operations.Make<RollbackOp>(op, std::move(key), std::move(others), *deadline_);
    operations.Settle(op, made, made.OnTick(context));
  }
  return keys_.empty() && rollbacks_.empty();
}

}  // namespace eddy::node
