#include "node/features/commands/programs/slot_snapshot.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "node/features/log/database_logs.h"
#include "ring/token.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

bool MayShowSeveralMoments(const Run& run) {
  const Coordination& read = run.coordination();
  // Every write to such a bucket waits for the keys that the run holds.
  if (read.linearizable() || read.bucket.starts_with(ring::kTogetherPrefix)) return false;
  const auto has_other_read = [&](const Run::Key& key) {
    return key.opened.op != run.keys().front().opened.op;
  };
  return read.placement.IsReplica(kSelf) && std::ranges::any_of(run.keys(), has_other_read);
}

}  // namespace

bool SlotSnapshot::Take(OpContext& context, Run& run) const {
  if (std::exchange(run.snapshot, Run::Snapshot::kTaken) == Run::Snapshot::kTaken ||
      !MayShowSeveralMoments(run)) {
    return false;
  }
  for (Run::Key& key : run.keys()) {
    if (key.large || !JoinOwnReplica(&key)) continue;
    run.snapshot = Run::Snapshot::kUnconfirmed;
    ++run.reads.awaited;
    reader_.ReadAlone(context, run.For(key), run.id());
  }
  return run.snapshot == Run::Snapshot::kUnconfirmed;
}

bool SlotSnapshot::Confirm(Run& run, const OpenedKey& opened) const {
  node_.fences.Succeed(opened.op, run.id());
  if (opened.error) run.reads.error = NothingWritten(*opened.error);
  if (--run.reads.awaited > 0) return false;
  run.snapshot = Run::Snapshot::kTaken;
  return true;
}

bool SlotSnapshot::JoinOwnReplica(Run::Key* key) const {
  // A record that has just been written is in memory.
  const std::optional<std::string> own = node_.logs.ReadReplica(key->key, storage::Tier::kCache);
  if (!own || own->empty() || *own == key->opened.record) return false;
  auto record = storage::DecodeRecord(key->opened.record);
  const auto received = storage::DecodeRecord(*own);
  if (!record || !received) return false;
  record->Join(*received);
  std::string joined = storage::EncodeRecord(*record);
  if (joined == key->opened.record) return false;
  key->opened.record = std::move(joined);
  return true;
}

}  // namespace eddy::node
