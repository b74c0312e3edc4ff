#include "node/upkeep/sweep.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "storage/key.h"

namespace eddy::node {

namespace {

class ServedSweep final : public Errand {
 public:
  ServedSweep(PeerIndex from, uint64_t op) : from_(from), op_(op) {}

  Progress Begin(OpContext& context, const wire::SweepRequest& request) {
    if (sweep_.Begin(context, id(), request)) return Progress::kUnderWay;
    context.counters.Add(Count::kRefusedMalformed);
    return Progress::kFailed;
  }
  Progress OnStore(OpContext& context, storage::StoreResult result) override {
    if (!sweep_.OnStore(result)) return Progress::kUnderWay;
    context.Send(from_, wire::SweepReply{.op = op_, .held = sweep_.held()});
    return Progress::kDone;
  }
  bool GoesOn() const override { return true; }

 private:
  const PeerIndex from_;
  const uint64_t op_;
  Sweep sweep_;
};

}  // namespace

void Sweep::AppendEntry(std::string* entries, std::string_view key, const Digest& digest) {
  AppendBytes(entries, key);
  AppendU64(entries, digest.high);
  AppendU64(entries, digest.low);
}

bool Sweep::Begin(OpContext& context, uint64_t op, const wire::SweepRequest& request) {
  std::vector<storage::StoreVerb> verbs;
  for (ByteReader reader(request.entries); !reader.AtEnd();) {
    const std::string_view key = reader.Bytes();
    const Digest digest{.high = reader.U64(), .low = reader.U64()};
    if (!reader.ok() || !storage::DecodeKey(key) || verbs.size() == wire::kSweepKeysMax) {
      return false;
    }
    keys_.emplace_back(key);
    // What is confirmed is synced, whatever the bucket says: a crash must not bring back what came
    // before it.
    verbs.push_back(
        {.id = op,
         .key = std::string(key),
         .durability = request.remove ? storage::Durability::kOs : storage::Durability::kSync,
         .action = storage::RemoveVerb{
             .digest = digest, .dry_run = !request.remove, .is_garbage = request.remove}});
  }
  awaited_ = verbs.size();
  held_.assign(verbs.size(), '\0');
  std::ranges::move(verbs, std::back_inserter(context.effects.verbs));
  return awaited_ > 0;
}

bool Sweep::OnStore(const storage::StoreResult& result) {
  const auto key = result.record ? std::ranges::find(keys_, *result.record) : keys_.end();
  if (key != keys_.end()) held_[static_cast<size_t>(key - keys_.begin())] = 1;
  return --awaited_ == 0;
}

void ServeSweep(OpContext& context, Errands& errands, PeerIndex from,
                const wire::SweepRequest& request) {
  if (errands.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return context.Send(from, wire::SweepReply{.op = request.op, .held = {}});
  }
  auto& served = errands.Begin<ServedSweep>(from, request.op);
  errands.Settle(context, served, served.Begin(context, request));
}

}  // namespace eddy::node
