#include "node/upkeep/evictor.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "node/upkeep/partition_page.h"
#include "storage/key.h"
#include "storage/lifetime.h"

namespace eddy::node {

void Evictor::NoteUse(OpContext& context, ring::Token token, const Placement& placement) {
  const auto first = std::ranges::find_if(placement.replicas, [&](PeerIndex replica) {
    return replica == kSelf || context.peers.Reachable(replica);
  });
  if (first == placement.replicas.end()) return;
  if (*first == kSelf) return uses_.Note(token.value, context.now.wall);
  std::vector<uint64_t>& tokens = used_elsewhere_[*first];
  if (tokens.size() < wire::kKeysUsedMax) tokens.push_back(token.value);
}

void Evictor::Receive(OpContext& context, const wire::KeysUsed& used) {
  for (const uint64_t token : used.tokens) uses_.Note(token, context.now.wall);
}

void Evictor::NoRoom(bool no_room, bool shrink) {
  no_room_ = no_room;
  shrinks_ = no_room && shrink;
  if (!no_room_ || shrinks_) full_disk_limits_.clear();
}

void Evictor::Tick(OpContext& context) {
  for (auto& [peer, tokens] : used_elsewhere_) {
    context.Send(peer, wire::KeysUsed{.op = 0, .tokens = std::move(tokens)});
  }
  used_elsewhere_.clear();
}

void Evictor::Start(OpContext& context) {
  if (awaits_ || setting_.errands.full()) return;
  if (round_) {
    if (victims_.size() < kSampleKeys) ScanPage(context);
  } else if (victims_.empty() && deleting_ == 0) {
    CountNext(context);
  }
}

void Evictor::CountNext(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (caches_.empty()) {
    if (now < count_at_) return;
    // Each member asks all others, so large clusters count less often.
    const auto members = static_cast<Duration::rep>(setting_.topology.others().size());
    count_at_ = now + kCountEvery * (1 + members / 8);
    shrinking_ = shrinks_ && now >= shrink_at_;
    if (shrinking_) shrink_at_ = now + kShrinkEvery;
    caches_ = setting_.buckets.Caches();
    const auto is_gone = [&](const auto& each) {
      return std::ranges::count(caches_, each.first) == 0;
    };
    std::erase_if(resume_at_, is_gone);
    std::erase_if(full_disk_limits_, is_gone);
    if (caches_.empty()) return;
  }
  const std::string bucket = std::move(caches_.back());
  caches_.pop_back();
  awaits_ = true;
  auto& count = setting_.errands.Begin<KeyCount>(
      setting_, bucket, now + kCountEvery,
      [this, bucket](OpContext& later, const CountedBucket& counted) {
        OnCounted(later, bucket, counted);
      });
  setting_.errands.Settle(context, count, count.Begin(context));
}

bool Evictor::Leads(const OpContext& context, uint32_t partition,
                    const BucketProperties& bucket) const {
  for (const PeerIndex replica : setting_.topology.Readers({partition}, bucket.replicas())) {
    if (replica == kSelf || context.peers.Reachable(replica)) return replica == kSelf;
  }
  return false;
}

uint64_t Evictor::LimitOf(const std::string& bucket, const CountedBucket& counted) {
  if (no_room_ && !shrinks_ && !counted.incomplete) {
    full_disk_limits_.emplace(bucket, counted.Totals().bytes + kFullDiskGrowthBytes);
  }
  const uint64_t limit = setting_.buckets.Find(bucket).bytes_max;
  const auto lower = full_disk_limits_.find(bucket);
  return lower == full_disk_limits_.end() ? limit : std::min(limit, lower->second);
}

// A count that is incomplete is too low, so it evicts too little and never too much.
void Evictor::OnCounted(OpContext& context, const std::string& bucket,
                        const CountedBucket& counted) {
  awaits_ = false;
  const BucketProperties& properties = setting_.buckets.Find(bucket);
  const uint64_t bytes = counted.Totals().bytes;
  if (!properties.is_cache()) return;
  const uint64_t limit = LimitOf(bucket, counted);
  if (bytes <= limit && !shrinking_) return;
  const uint64_t excess = bytes - std::min(bytes, limit) * kTargetPercent / 100;
  Round round{.bucket = bucket};
  uint64_t led_bytes = 0;
  for (const storage::PartitionCount& count : counted.partitions) {
    if (!Leads(context, count.partition, properties)) continue;
    round.partitions.push_back(count.partition);
    led_bytes += count.totals.bytes;
  }
  if (led_bytes == 0) return;
  __extension__ using Wide = unsigned __int128;
  round.excess_bytes = static_cast<uint64_t>(Wide{excess} * led_bytes / bytes) + 1;
  if (const std::string& resume_at = resume_at_[bucket]; !resume_at.empty()) {
    const uint32_t partition =
        setting_.topology.layout().PartitionOf({storage::TokenOfKey(resume_at)}).value;
    std::ranges::rotate(round.partitions, std::ranges::lower_bound(round.partitions, partition));
    if (round.partitions.front() == partition) {
      round.from = resume_at;
      // For the keys before that one.
      round.partitions.push_back(partition);
    }
  }
  round_ = std::move(round);
}

// Outside the background budget, because eviction has to be as fast as the writes.
void Evictor::ScanPage(OpContext& context) {
  awaits_ = true;
  setting_.errands.Ask(
      context,
      PartitionPage(round_->partitions.front(), setting_.topology.layout().partition_bits(),
                    round_->from, kPageRows, kPageBytes),
      [this](OpContext& later, storage::StoreResult page) { OnScanned(later, std::move(page)); },
      Errands::Lasts::kForAny);
}

void Evictor::OnScanned(OpContext& context, storage::StoreResult page) {
  awaits_ = false;
  Round& round = *round_;
  for (storage::ScannedRow& row : page.rows) AddToSample(&row, context.now.wall);
  round.from = std::move(page.next);
  if (round.from.empty()) round.partitions.pop_front();
  // A collection is weighed with all its chunks.
  const bool is_full = (round.sample.size() >= kSampleKeys || round.sample_bytes >= kSampleBytes) &&
                       storage::ChunkIn(round.from).empty();
  if (!is_full && !round.partitions.empty()) return;
  round.sampled = round.sampled || !round.partitions.empty();
  ChooseVictims();
  if (round.excess_bytes > 0 && !round.partitions.empty()) return;
  std::string& resume_at = resume_at_[round.bucket];
  resume_at = std::move(round.from);
  if (resume_at.empty() && !round.partitions.empty()) {
    const unsigned bits = setting_.topology.layout().partition_bits();
    resume_at = storage::FirstKeyOf(ring::TokensOf({round.partitions.front()}, bits).first.value);
  }
  round_.reset();
  // Writes may be outrunning it.
  count_at_ = std::min(count_at_, context.now.monotonic + kCountEvery / 10);
}

void Evictor::AddToSample(storage::ScannedRow* row, WallTime now) {
  Round& round = *round_;
  if (!row->record || storage::BucketIn(row->key) != round.bucket) return;
  const bool is_chunk = !storage::ChunkIn(row->key).empty();
  const storage::Lifetime lifetime = storage::LifetimeOf(*row->record, is_chunk);
  if (lifetime.visible_until <= now) return;
  const uint64_t bytes = row->key.size() + row->bytes;
  if (!is_chunk) {
    const WallTime used_at = uses_.LastUse(storage::TokenOfKey(row->key));
    round.sample.push_back({std::move(row->key), 0, lifetime.visible_until, used_at});
  } else if (round.sample.empty() || !storage::IsChunkOf(row->key, round.sample.back().key)) {
    return;
  }
  Candidate& candidate = round.sample.back();
  candidate.used_at = std::max(candidate.used_at, lifetime.written_at);
  candidate.bytes += bytes;
  round.sample_bytes += bytes;
}

void Evictor::ChooseVictims() {
  Round& round = *round_;
  std::ranges::sort(round.sample, {}, [](const Candidate& candidate) {
    return std::tie(candidate.expires_at, candidate.used_at, candidate.key);
  });
  // The partition in which the round began is read twice.
  round.sample.erase(std::ranges::unique(round.sample, {}, &Candidate::key).begin(),
                     round.sample.end());
  const uint64_t quota = round.sampled
                             ? std::min(round.excess_bytes, round.sample_bytes / kSampleParts + 1)
                             : round.excess_bytes;
  uint64_t freed = 0;
  for (Candidate& candidate : round.sample) {
    if (freed >= quota) break;
    freed += candidate.bytes;
    victims_.push_back(std::move(candidate.key));
  }
  round.excess_bytes -= std::min(round.excess_bytes, freed);
  round.sample.clear();
  round.sample_bytes = 0;
}

std::vector<wire::ListedKey> Evictor::TakeVictims() {
  std::vector<wire::ListedKey> keys;
  for (; !victims_.empty() && deleting_ < kDeletesMax; victims_.pop_front()) {
    const storage::RecordKey key = *storage::DecodeKey(victims_.front());
    // Its limit may have been lifted meanwhile.
    if (!setting_.buckets.Find(key.bucket).is_cache()) continue;
    keys.push_back({.bucket = std::string(key.bucket), .key = std::string(key.key)});
    ++deleting_;
  }
  return keys;
}

}  // namespace eddy::node
