#include "node/tombstones/sweep.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "node/background/parcel.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

constexpr Duration kSweepMax = std::chrono::seconds(10);

// A key's token is a hash of its other parts, so it does not compress. It crosses as zero instead.
std::string WithToken(std::string key, uint64_t token) {
  std::string bytes;
  AppendBigEndian64(&bytes, token);
  return std::move(key.replace(0, bytes.size(), bytes));
}

std::string PackSweep(std::span<const Sweep::Entry> entries, bool for_region) {
  std::string plain;
  std::vector<wire::KeyedRecord> records;
  for (const Sweep::Entry& entry : entries) {
    if (!for_region) AppendBytes(&plain, entry.key);
    std::string& out = for_region ? records.emplace_back(WithToken(entry.key, 0)).record : plain;
    AppendU64(&out, entry.digest.high);
    AppendU64(&out, entry.digest.low);
  }
  return for_region ? ParcelCodec().Pack(records) : plain;
}

// Empty: the request is malformed.
std::vector<Sweep::Entry> UnpackSweep(const wire::SweepRequest& request) {
  std::vector<Sweep::Entry> entries;
  const auto add = [&](std::string_view key, ByteReader* reader) {
    entries.push_back({std::string(key), {.high = reader->U64(), .low = reader->U64()}});
    return reader->ok() && storage::DecodeKey(key) && entries.size() <= wire::kSweepKeysMax;
  };
  if (!request.for_region) {
    for (ByteReader reader(request.entries); !reader.AtEnd();) {
      if (!add(reader.Bytes(), &reader)) return {};
    }
  } else if (const auto records = ParcelCodec().Unpack(request.entries)) {
    for (const wire::KeyedRecord& each : *records) {
      ByteReader reader(each.record);
      const storage::RecordKey key = *storage::DecodeKey(each.key);
      if (!add(WithToken(each.key, ring::TokenOf(key.bucket, key.key).value), &reader)) return {};
    }
  }
  return entries;
}

// This node, and the replicas in its region of any of the keys.
std::vector<PeerIndex> ReplicasNearby(const Activity::Setting& setting,
                                      std::span<const Sweep::Entry> entries) {
  const Topology& topology = setting.topology;
  std::vector<PeerIndex> replicas = {kSelf};
  for (const Sweep::Entry& entry : entries) {
    const ring::PartitionId partition =
        topology.layout().PartitionOf({storage::TokenOfKey(entry.key)});
    const ReplicaCount n = setting.buckets.Find(storage::BucketIn(entry.key)).replicas();
    for (const PeerIndex replica : topology.AllOwners(partition, n)) {
      if (topology.RegionOf(replica) == topology.region() &&
          std::ranges::count(replicas, replica) == 0) {
        replicas.push_back(replica);
      }
    }
  }
  return replicas;
}

class ServedSweep final : public Sweep {
 public:
  ServedSweep(PeerIndex from, const wire::SweepRequest& request)
      : from_(from), op_(request.op), for_region_(request.for_region) {}

  void Ended(OpContext& context, bool all_answered) override {
    context.Send(from_, wire::SweepReply{.op = op_, .held = all_answered ? held() : std::string()});
  }
  bool GoesOn() const override { return !for_region_; }

 private:
  const PeerIndex from_;
  const uint64_t op_;
  const bool for_region_;
};

}  // namespace

void Sweep::Begin(OpContext& context, const Topology& topology, std::vector<Entry> entries,
                  bool removes, std::span<const PeerIndex> replicas) {
  entries_ = std::move(entries);
  removes_ = removes;
  window_ = entries_.size();
  held_here_.assign(entries_.size(), 0);
  held_.assign(entries_.size(), 1);
  give_up_at_ = context.now.monotonic + kSweepMax;
  AskStore(context);
  ring::RegionMask asked = 0;
  for (const PeerIndex replica : replicas) {
    const ring::RegionId region = topology.RegionOf(replica);
    const bool is_far = region != topology.region();
    if (is_far && ring::HasRegion(asked, region)) continue;
    asked |= ring::RegionBit(region);
    awaited_.push_back(replica);
    if (replica == kSelf) continue;
    context.Send(replica, wire::SweepRequest{.op = id(),
                                             .entries = PackSweep(entries_, is_far),
                                             .remove = removes,
                                             .for_region = is_far});
  }
}

void Sweep::AskStore(OpContext& context) {
  was_refused_ = false;
  for (asked_to_ = done_to_; asked_to_ < entries_.size() && verbs_left_ < window_; ++asked_to_) {
    if (held_here_[asked_to_] == 1) continue;
    const Entry& entry = entries_[asked_to_];
    ++verbs_left_;
    // What is confirmed is synced, whatever the bucket says: a crash must not bring back what came
    // before it.
    context.effects.verbs.push_back(
        {.id = id(),
         .key = entry.key,
         .durability = removes_ ? storage::Durability::kOs : storage::Durability::kSync,
         .action = storage::RemoveVerb{
             .digest = entry.digest, .dry_run = !removes_, .is_garbage = removes_}});
  }
}

Progress Sweep::OnStore(OpContext& context, storage::StoreResult result) {
  const auto entry =
      result.record ? std::ranges::find(entries_, *result.record, &Entry::key) : entries_.end();
  if (entry != entries_.end()) held_here_[static_cast<size_t>(entry - entries_.begin())] = 1;
  was_refused_ |= !result.record && result.record.error().code == Code::kBusy;
  if (--verbs_left_ > 0 || was_refused_) return Progress::kUnderWay;
  done_to_ = asked_to_;
  AskStore(context);
  return verbs_left_ == 0 ? Take(kSelf, held_here_) : Progress::kUnderWay;
}

Progress Sweep::OnSweepReply(OpContext& /*context*/, PeerIndex from,
                             const wire::SweepReply& reply) {
  return Take(from, reply.held);
}

Progress Sweep::OnPeerDown(OpContext& /*context*/, PeerIndex down) {
  return std::ranges::count(awaited_, down) > 0 ? Progress::kFailed : Progress::kUnderWay;
}

Progress Sweep::OnTick(OpContext& context) {
  if (context.now.monotonic >= give_up_at_) return Progress::kFailed;
  // A tombstone that one busy replica kept would be copied back to the others, again and again.
  if (was_refused_ && verbs_left_ == 0) {
    window_ = std::max<size_t>(window_ / 4, 1);
    AskStore(context);
  }
  return Progress::kUnderWay;
}

Progress Sweep::Take(PeerIndex replica, std::string_view held) {
  if (std::erase(awaited_, replica) == 0) return Progress::kUnderWay;
  if (held.size() != held_.size()) return Progress::kFailed;
  for (size_t i = 0; i < held.size(); ++i) {
    if (held[i] != 1) held_[i] = 0;
  }
  return awaited_.empty() ? Progress::kDone : Progress::kUnderWay;
}

void ServeSweep(OpContext& context, const Activity::Setting& setting, PeerIndex from,
                const wire::SweepRequest& request) {
  if (setting.errands.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return context.Send(from, wire::SweepReply{.op = request.op, .held = {}});
  }
  std::vector<Sweep::Entry> entries = UnpackSweep(request);
  if (entries.empty()) return context.counters.Add(Count::kRefusedMalformed);
  const std::vector<PeerIndex> replicas =
      request.for_region ? ReplicasNearby(setting, entries) : std::vector{kSelf};
  setting.errands.Begin<ServedSweep>(from, request)
      .Begin(context, setting.topology, std::move(entries), request.remove, replicas);
}

}  // namespace eddy::node
