#include "node/features/caches/caches.h"

#include <algorithm>
#include <span>
#include <variant>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/text/figures.h"
#include "base/text/words.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/commands/write_size.h"
#include "node/features/log/database_logs.h"
#include "node/operations.h"
#include "node/time_limit.h"
#include "ring/token.h"

namespace eddy::node {

namespace {

// What a record adds to its key and value, generously.
constexpr uint64_t kRecordOverheadBytes = 96;

// A script may write far more than it brings, so it is charged an average key. That has a bound,
// because scripts on a few large collections add little each, and must still run side by side.
uint64_t ScriptBytes(const storage::KeyTotals& counted, const WriteCredit& credit) {
  constexpr uint64_t kScriptsPerCredit = 16;
  constexpr uint64_t kAlwaysChargedBytes = 64 * 1024;
  const uint64_t part = credit.bytes_max() / kScriptsPerCredit;
  if (counted.keys == 0) return part;
  return std::min(counted.bytes / counted.keys, std::max(part, kAlwaysChargedBytes));
}

// `bytes`: its charge as a write of one key.
uint64_t ProgramBytes(const wire::ClientRequest& request, uint64_t bytes, uint64_t script_bytes) {
  const auto words = UnpackWords(std::get<wire::EditAction>(request.action).words);
  if (!words || words->size() < 3) return std::max(bytes, script_bytes);
  // Its further keys follow its name, its bytes and its first key. Each may become a record.
  bytes += (words->size() - 3) * kRecordOverheadBytes;
  const auto lists = UnpackWords((*words)[1]);
  const auto reserved = lists ? UnpackReservation(lists->back()) : std::nullopt;
  if (!reserved) return std::max(bytes, script_bytes);
  // Its last part may begin just below the limit. That is a script, or pads a string by no more
  // than the reserved bytes.
  return bytes + *reserved + std::max<uint64_t>(*reserved, script_bytes);
}

uint64_t ShareOf(uint64_t bytes, uint64_t part, uint64_t whole) {
  __extension__ using Wide = unsigned __int128;
  return static_cast<uint64_t>(Wide{bytes} * part / whole);
}

Error OverLimit(const std::string& bucket, uint64_t limit, EvictionPolicy policy) {
  return {Code::kTooLarge,
          fmt::format("nothing written: bucket {} has reached its limit of {}, and its policy {} "
                      "allows no key to be evicted: delete keys, or raise bytes_max",
                      bucket, FormatBytes(limit), NameOf(policy)),
          Reason::kOverLimit};
}

}  // namespace

Caches::Caches(const Activity::Setting& setting, const NodeOptions& options)
    : setting_(setting),
      patience_(TimeLimit::Patience(options.deadline_default)),
      credit_percent_(options.cache_credit_percent),
      uses_(options.key_uses_max),
      reports_(&setting.topology, &uses_),
      evictor_(setting, &uses_) {
  FollowBuckets();
}

void Caches::BeginStop() {
  is_running_ = false;
  for (auto& [name, bucket] : buckets_) watched_.insert(name);
}

void Caches::Suspect(Bucket* bucket) {
  bucket->may_be_over = bucket->bytes_max > 0 && bucket->policy != EvictionPolicy::kNoEviction;
  watched_.insert(bucket->name);
}

void Caches::FollowBuckets() {
  const std::vector<std::string> limited = setting_.buckets.Limited();
  // Writes may still wait for a limit that was lifted, and later ones must not overtake them.
  has_limits_ = !limited.empty() || waiting_ > 0;
  for (const std::string& name : limited) buckets_.try_emplace(name, Bucket{.name = name});
  for (auto& [name, bucket] : buckets_) {
    const BucketProperties& properties = setting_.buckets.Find(name);
    if (bucket.bytes_max == properties.bytes_max && bucket.policy == properties.eviction_policy()) {
      continue;
    }
    bucket.bytes_max = properties.bytes_max;
    bucket.policy = properties.eviction_policy();
    Suspect(&bucket);
  }
}

void Caches::NoRoom(bool no_room, bool shrink) {
  if (std::exchange(no_room_, no_room) != no_room) growth_at_ = {};
  shrinks_ = no_room && shrink;
  if (no_room_ && !shrinks_) return;
  for (auto& [name, bucket] : buckets_) bucket.full_disk_bytes_max.reset();
}

// --- Writes

void Caches::SetCredit(Bucket* bucket) const {
  // The next count fixes the limit on a full disk, so little may be written before it.
  const bool awaits_limit = no_room_ && !shrinks_ && !bucket->full_disk_bytes_max &&
                            bucket->policy != EvictionPolicy::kNoEviction;
  const uint64_t limit =
      awaits_limit ? std::min(bucket->limit(), kFullDiskGrowthBytes) : bucket->limit();
  bucket->credit.set_bytes_max(ShareOf(limit, credit_percent_, 100 * members()));
}

void Caches::NoteCharge(Bucket* bucket, const Origin& origin, uint64_t bytes) {
  if (bytes > 0) charges_.emplace(std::get<ToClient>(origin.to).ticket, Charge{bucket, bytes});
}

bool Caches::Admit(OpContext& context, const Origin& origin, wire::ClientRequest* request) {
  const auto found = buckets_.find(request->bucket);
  if (!is_running_ || found == buckets_.end()) return true;
  Bucket& bucket = found->second;
  // With a replicated log, a read does not overtake its connection's writes of other keys.
  if (!request->IsWrite() &&
      (!bucket.credit.HasWaiting(request->connection) || !setting_.buckets.Find(bucket.name).log)) {
    return true;
  }
  last_event_ = context.now;
  SetCredit(&bucket);
  uint64_t bytes = 0;
  if (bucket.bytes_max > 0 && MayGrow(*request)) {
    bytes = kRecordOverheadBytes + request->bucket.size() + request->key.size() +
            ValueBytesOf(*request) + PaddedBytesOf(*request);
  }
  if (bytes > 0 && RunsProgram(*request)) {
    bytes = ProgramBytes(*request, bytes,
                         ScriptBytes(bucket.counted.value_or(storage::KeyTotals()), bucket.credit));
  }
  // Only the writes of a connection have an order to keep, and evictions have no connection.
  if (bytes == 0 && request->connection == 0) return true;
  if (bucket.credit.Take(bytes)) {
    NoteCharge(&bucket, origin, bytes);
    return true;
  }
  if (waiting_ >= context.options.operations_max) {
    AnswerError(context, origin, TooManyOperations(), 0, 0);
    return false;
  }
  ++waiting_;
  context.counters.Add(Count::kWritesDelayedByLimit);
  bucket.credit.Wait({origin, std::move(*request), bytes});
  watched_.insert(bucket.name);
  CountIfDue(context, &bucket);
  return false;
}

void Caches::LetBegin(OpContext& context, WriteCredit::Write write) {
  const Duration waited = context.now.monotonic - write.origin.since;
  wire::ClientRequest& request = write.request;
  if (request.sent_ago > Duration{}) request.sent_ago += waited;
  if (request.deadline > Duration{}) {
    request.deadline = std::max<Duration>(request.deadline - waited, std::chrono::milliseconds(1));
  }
  // Background work would otherwise slow down for a wait that it has not caused.
  write.origin.since = context.now.monotonic;
  admitted_.push_back(std::move(write));
}

void Caches::Release(OpContext& context, Bucket* bucket, WriteCredit::Room room) {
  WriteCredit::Released released = bucket->credit.EndCount(room, context.now.monotonic);
  waiting_ -= released.admitted.size() + released.without_room.size();
  for (WriteCredit::Write& write : released.without_room) {
    // A backup of a full bucket must be restored whole, and a script may only want to delete.
    const bool is_exempt = write.bytes == 0 ||
                           std::holds_alternative<wire::RestoreAction>(write.request.action) ||
                           ForbidGrowth(&write.request);
    if (is_exempt) {
      LetBegin(context, std::move(write));
    } else {
      AnswerError(context, write.origin, OverLimit(bucket->name, bucket->limit(), bucket->policy),
                  0, 0);
    }
  }
  for (WriteCredit::Write& write : released.admitted) {
    NoteCharge(bucket, write.origin, write.bytes);
    LetBegin(context, std::move(write));
  }
}

void Caches::EndTurn(OpContext& context) {
  Bucket* last = nullptr;
  const auto settle = [&] {
    if (last == nullptr) return;
    watched_.insert(last->name);
    CountIfDue(context, last);
  };
  // By index, because a count that ends at once may add answers.
  for (size_t i = 0; i < context.effects.answers.size() && !charges_.empty(); ++i) {
    const auto ended = charges_.extract(context.effects.answers[i].ticket);
    if (!ended) continue;
    const auto [bucket, bytes] = ended.mapped();
    if (bucket != last) settle();
    last = bucket;
    bucket->credit.Ended(bytes);
  }
  settle();
  if (is_running_) evictor_.Advance(context);
}

// --- Counts

std::optional<MonotonicTime> Caches::CountDueAt(const Bucket& bucket) const {
  if (bucket.is_counting || bucket.bytes_max == 0) return std::nullopt;
  const WriteCredit& credit = bucket.credit;
  // A count asks every member, so large clusters count less often.
  const auto slowness = static_cast<Duration::rep>(1 + members() / 8);
  if (credit.NeedsCount()) {
    if (credit.room() != WriteCredit::Room::kAfterEviction) return MonotonicTime::min();
    if (credit.waiting() > 0) return bucket.counted_at + kRecountAfter * slowness;
  }
  // The other nodes may have written as much as this one.
  const bool is_near_limit =
      credit.uncounted_bytes() > 0 &&
      (!bucket.counted ||
       bucket.counted->bytes + credit.uncounted_bytes() * members() > bucket.limit());
  if (!bucket.may_be_over && !is_near_limit && credit.waiting() == 0) return std::nullopt;
  return bucket.counted_at + kCountEvery * slowness;
}

void Caches::CountIfDue(OpContext& context, Bucket* bucket) {
  const std::optional<MonotonicTime> due_at = CountDueAt(*bucket);
  if (!is_running_ || !due_at || context.now.monotonic < *due_at) return;
  if (setting_.errands.full() || (counts_ >= kCountsMax && !bucket->credit.NeedsCount())) return;
  ++counts_;
  bucket->is_counting = true;
  bucket->may_be_over = false;
  bucket->credit.BeginCount();
  if (bucket->credit.uncounted_bytes() == 0 || !setting_.buckets.Find(bucket->name).log) {
    return BeginCount(context, bucket);
  }
  // The count returns the credit of acknowledged writes, which a log may not have applied yet.
  logs_->AwaitApply(context, bucket->name, {},
                    [this, bucket](OpContext& later, const wire::ClientReply& /*applied*/) {
                      if (is_running_ && !setting_.errands.full()) return BeginCount(later, bucket);
                      --counts_;
                      bucket->is_counting = false;
                      Suspect(bucket);
                    });
}

void Caches::BeginCount(OpContext& context, Bucket* bucket) {
  auto& count = setting_.errands.Begin<KeyCount>(
      setting_, bucket->name, KeyCount::Aim::kSize,
      context.now.monotonic + context.options.deadline_default / 2,
      [this, bucket](OpContext& later, const CountedBucket& counted) {
        OnCounted(later, bucket, counted);
      });
  setting_.errands.Settle(context, count, count.Begin(context));
}

// A count that is incomplete is too low. Writes go on then, and too little is evicted.
void Caches::OnCounted(OpContext& context, Bucket* bucket, const CountedBucket& counted) {
  --counts_;
  last_event_ = context.now;
  bucket->is_counting = false;
  bucket->counted_at = context.now.monotonic;
  bucket->counted = counted.Totals();
  watched_.insert(bucket->name);
  if (bucket->bytes_max == 0) return;
  const uint64_t bytes = bucket->counted->bytes;
  const bool evicts = bucket->policy != EvictionPolicy::kNoEviction;
  if (evicts && no_room_ && !shrinks_ && !counted.incomplete && !bucket->full_disk_bytes_max) {
    bucket->full_disk_bytes_max = bytes + kFullDiskGrowthBytes;
  }
  SetCredit(bucket);
  const uint64_t limit = bucket->limit();
  // Making room for a value of over half the limit would only empty the cache twice.
  const uint64_t oversize = bucket->credit.oversize() <= limit / 2 ? bucket->credit.oversize() : 0;
  const bool must_wait = bytes + oversize > ShareOf(limit, kWaitAbovePercent, 100);
  uint64_t target = bytes;
  if (bytes > limit || must_wait) target = ShareOf(limit, kTargetPercent, 100) - oversize;
  if (std::exchange(bucket->must_shrink, false)) {
    target = std::min(target, ShareOf(bytes, 100 - kShrinkPercent, 100));
  }
  if (evicts && target < bytes && OrderEvictions(context, *bucket, counted, bytes - target)) {
    bucket->may_be_over = true;
    Release(context, bucket,
            must_wait ? WriteCredit::Room::kAfterEviction : WriteCredit::Room::kEnough);
  } else {
    // Where any key may go, only the chunks of ended collections are left, and those go soon.
    const bool is_full = bytes > limit && (!evicts || EvictsOnlyExpiring(bucket->policy));
    Release(context, bucket, is_full ? WriteCredit::Room::kNone : WriteCredit::Room::kEnough);
  }
  // One that no replica has answered ends at once, and would be repeated without end.
  if (!counted.partitions.empty()) CountIfDue(context, bucket);
}

bool Caches::OrderEvictions(OpContext& context, const Bucket& bucket, const CountedBucket& counted,
                            uint64_t excess_bytes) {
  std::map<PeerIndex, wire::EvictionOrder> orders;
  uint64_t evictable_bytes = 0;
  for (size_t i = 0; i < counted.partitions.size(); ++i) {
    const storage::KeyTotals& totals = counted.partitions[i].totals;
    if ((EvictsOnlyExpiring(bucket.policy) ? totals.expiring_keys : totals.keys) == 0) continue;
    wire::EvictionOrder& order = orders[counted.replicas[i]];
    order.partitions.push_back(counted.partitions[i].partition);
    order.keep_bytes += totals.bytes;
    evictable_bytes += totals.bytes;
  }
  // The replicas must know of the latest uses before they choose.
  reports_.Send(context);
  for (auto& [replica, order] : orders) {
    order.bucket = bucket.name;
    order.excess_bytes =
        std::min(order.keep_bytes, ShareOf(excess_bytes, order.keep_bytes, evictable_bytes) + 1);
    order.keep_bytes -= order.excess_bytes;
    wire::CacheNotice notice{.order = std::move(order)};
    replica == kSelf ? Receive(context, std::move(notice))
                     : context.Send(replica, std::move(notice));
  }
  return !orders.empty();
}

void Caches::AskForGrowth(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  growth_at_ = now + (no_room_ ? kCountEvery : kGrowthEvery);
  const bool shrinks = shrinks_ && now >= shrink_at_;
  if (shrinks) shrink_at_ = now + kShrinkEvery;
  if (no_room_) {
    for (auto& [name, bucket] : buckets_) {
      bucket.must_shrink = bucket.must_shrink || shrinks;
      if (shrinks || (!shrinks_ && !bucket.full_disk_bytes_max)) Suspect(&bucket);
    }
  }
  setting_.errands.Ask(
      context, {.key = {}, .action = storage::CensusVerb{storage::GrownCachesTake{}}},
      [this](OpContext& /*later*/, const storage::StoreResult& grown) {
        for (ByteReader names(grown.reply); names.ok() && !names.AtEnd();) {
          const auto found = buckets_.find(names.Bytes());
          if (found != buckets_.end()) Suspect(&found->second);
        }
      },
      Errands::Lasts::kForAny);
}

// --- Uses and time

void Caches::NoteUse(OpContext& context, const wire::ClientRequest& request, ring::Token token,
                     const Placement& placement, const BucketProperties& bucket) {
  if (std::holds_alternative<wire::DeleteAction>(request.action)) return;
  reports_.Note(context.now.wall, token, placement, bucket.replicas());
  if (IsReadRun(request)) {
    for (const KeyOfReadRun& each : KeysOfReadRun(request)) {
      const ring::Token other = ring::TokenOf(request.bucket, each.key);
      if (ring::SlotOf(other) == ring::SlotOf(token)) {
        reports_.Note(context.now.wall, other, placement, bucket.replicas());
      } else if (const auto placed = setting_.topology.Place(other, bucket, {})) {
        reports_.Note(context.now.wall, other, placed->placement, bucket.replicas());
      }
    }
  }
  if (!RunsProgram(request)) return;
  const auto words = UnpackWords(std::get<wire::EditAction>(request.action).words);
  if (!words || words->size() < 2) return;
  for (const std::string_view key : std::span(*words).subspan(2)) {
    const ring::Token other = ring::TokenOf(request.bucket, key);
    if (other != token && ring::SlotOf(other) == ring::SlotOf(token)) {
      reports_.Note(context.now.wall, other, placement, bucket.replicas());
    }
  }
}

void Caches::Receive(OpContext& context, wire::CacheNotice notice) {
  last_event_ = context.now;
  for (const uint64_t token : notice.used) uses_.Note(token, context.now.wall);
  if (!notice.order || !is_running_ || !buckets_.contains(notice.order->bucket)) return;
  // The count includes flushed keys, which the sweep frees. Its sender counts again.
  if (logs_ != nullptr && logs_->IsBeingSwept(notice.order->bucket)) return;
  evictor_.Order(*std::move(notice.order));
  evictor_.Advance(context);
}

void Caches::Tick(OpContext& context) {
  last_event_ = context.now;
  const MonotonicTime now = context.now.monotonic;
  reports_.Send(context);
  if (is_running_ && has_limits_ && now >= growth_at_ && !setting_.errands.full()) {
    AskForGrowth(context);
  }
  for (auto name = watched_.begin(); name != watched_.end();) {
    Bucket& bucket = buckets_.at(*name);
    WriteCredit& credit = bucket.credit;
    const bool is_lifted = bucket.bytes_max == 0 || !is_running_;
    for (WriteCredit::Write& write :
         is_lifted ? credit.TakeAll() : credit.TakeExpired(now, patience_)) {
      --waiting_;
      if (is_lifted) {
        LetBegin(context, std::move(write));
        continue;
      }
      AnswerError(context, write.origin,
                  {Code::kBusy, fmt::format("nothing written: bucket {} is full, and eviction has "
                                            "not made room in time; try again, or run 'eddyctl "
                                            "status'",
                                            bucket.name)},
                  0, 0);
    }
    CountIfDue(context, &bucket);
    if (CountDueAt(bucket) || credit.waiting() > 0) {
      ++name;
      continue;
    }
    if (bucket.bytes_max == 0 && !bucket.is_counting && credit.running_bytes() == 0) {
      buckets_.erase(*name);
    }
    name = watched_.erase(name);
  }
}

}  // namespace eddy::node
