// How the reaper decides which records are dead, and when it takes them up.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"
#include "base/text/words.h"
#include "model/record/record.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/collection.h"
#include "model/types/elements.h"
#include "node/inbox.h"
#include "node/tombstones/reaper.h"
#include "ring/token.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

using storage::Garbage;
using storage::Lifetime;

// Whether each sibling expires by itself.
bool AllExpire(const lattice::Record& record, WallTime at) {
  return std::ranges::all_of(
      record.siblings(), [&](const lattice::Sibling& sibling) { return sibling.ExpiredAt(at); });
}

bool GoesAsItIs(std::string_view encoded) {
  const auto record = storage::DecodeOutline(encoded);
  // Of a moment so late that only what never expires is left.
  return record && AllExpire(*record, lattice::Sibling::kNever - std::chrono::milliseconds(1));
}

// Whether nothing in a record has been alive since `dead_since`. Clocks differ, so what has only
// just expired is alive.
bool IsDead(std::string_view encoded, WallTime dead_since, Conflict conflict) {
  const auto record = storage::DecodeRecord(encoded);
  if (!record) return false;
  if (storage::IsVoted(encoded)) {
    // Round numbers are times. Removing a row whose round lies ahead would make all rounds do so.
    const auto voted = storage::DecodeVoted(encoded);
    if (!voted->holder.empty()) return false;
    if (Timestamp{voted->promised.number}.wall() >= dead_since) return false;
  } else if (record->empty()) {
    return false;
  }
  if (!storage::HasFields(encoded)) return AllExpire(*record, dead_since);
  if (!types::HasParts(*record)) {
    const bool one_wins = conflict == Conflict::kLastWriter;
    return AllExpire(types::WithNotesApplied(*record, one_wins), dead_since);
  }
  return types::Elements(*record, dead_since).type() == types::Type::kNone;
}

// An SDK's write would take effect again if its outcome went with the tombstone.
bool HoldsInvocation(std::string_view encoded, WallTime now) {
  const auto voted = storage::DecodeVoted(encoded);
  if (!voted || voted->outcomes.empty()) return false;
  const auto outcomes = storage::Outcomes::Decode(voted->outcomes);
  return outcomes && outcomes->AwaitsInvocation(now);
}

WallTime WallTimeBefore(WallTime time, Duration by) {
  return time - std::chrono::ceil<std::chrono::milliseconds>(by);
}

}  // namespace

bool Reaper::AllAreHere(const OpContext& context) const {
  return std::ranges::all_of(setting_.topology.others(),
                             [&](PeerIndex other) { return context.peers.Reachable(other); });
}

std::vector<PeerIndex> Reaper::Absent(const OpContext& context) const {
  std::vector<PeerIndex> absent;
  for (const PeerIndex other : setting_.topology.others()) {
    if (!context.peers.Reachable(other)) absent.push_back(other);
  }
  return absent;
}

// Every acknowledged write must have a copy on some machine that can be asked.
bool Reaper::MayRelease(const OpContext& context, const BucketProperties& bucket) const {
  if (AllAreHere(context)) return true;
  const Topology& topology = setting_.topology;
  const auto w = topology.LeastWriteQuorum(bucket, topology.RegionsOf(bucket.replicas()));
  return w && topology.CountMachines(Absent(context)) < *w;
}

Reaper::Mode Reaper::ModeNow(const OpContext& context) const {
  if (clock_is_uncertain_) return Mode::kWaiting;
  if (!setting_.topology.settled()) return after_ == Duration{} ? Mode::kWaiting : Mode::kMoving;
  if (release_wanted_ && scrubber_.all_counted()) return Mode::kReleasingAtOnce;
  if (after_ == Duration{}) return Mode::kWaiting;
  if (!blocked_at_) return Mode::kReaping;
  return context.now.monotonic >= *blocked_at_ + kReleaseAfter ? Mode::kReleasing : Mode::kWaiting;
}

std::optional<Duration> Reaper::WaitOf(Garbage kind, size_t rank) const {
  const bool expired = kind == Garbage::kExpired || kind == Garbage::kCacheExpired;
  if (mode_ == Mode::kWaiting || (mode_ != Mode::kReaping && !expired)) return std::nullopt;
  if (mode_ == Mode::kMoving && kind != Garbage::kCacheExpired) return std::nullopt;
  if (mode_ == Mode::kReleasingAtOnce) return kReleaseAfter;
  const bool in_cache = kind == Garbage::kCacheTombstone || kind == Garbage::kCacheExpired;
  Duration age = in_cache ? std::min<Duration>(after_, kCacheAge) : after_;
  if (mode_ == Mode::kReleasing) age = std::max<Duration>(age, kReleaseAfter);
  return age * static_cast<Duration::rep>(1 + rank);
}

// The list for fewer replicas begins the list for more, so the rank is the same for all buckets.
size_t Reaper::RankIn(const OpContext& context, uint32_t partition) const {
  // One region begins, or each would send the same keys to the others.
  const Topology& topology = setting_.topology;
  size_t rank = topology.region() == topology.newest().first_region().id() ? 0 : 1;
  for (const PeerIndex owner :
       setting_.topology.Owners({partition}, {ring::kWalkMax, ring::kWalkMax})) {
    if (owner == kSelf) break;
    if (context.peers.Reachable(owner)) ++rank;
  }
  return rank;
}

bool Reaper::HoldsLog(uint32_t partition) const {
  for (uint32_t database = 1; database <= BucketTable::kStandaloneDatabase; ++database) {
    const std::string name = BucketTable::RedisBucket(database);
    if (setting_.buckets.Find(name).log &&
        setting_.topology.layout().PartitionOf(ring::TokenOf(name, "")).value == partition) {
      return true;
    }
  }
  return false;
}

void Reaper::Find(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (now < scan_at_) return;
  if (!setting_.topology.settled()) {
    release_wanted_ |= mode_ == Mode::kReleasingAtOnce && !scan_.done();
    mode_ = ModeNow(context);
  }
  if (to_release_.size() >= kReleasesMax || found_.size() >= kRoundKeysMax ||
      found_bytes_ >= kRoundKeyBytesMax) {
    return;
  }
  const bool release_is_ending =
      mode_ == Mode::kReleasingAtOnce && (!to_release_.empty() || being_released_ > 0);
  // A large database can take half an hour, for which the other partitions must not wait.
  const bool is_long =
      now >= planned_at_ + kCacheAge && !release_wanted_ && mode_ != Mode::kReleasingAtOnce;
  if ((scan_.done() || is_long) && !release_is_ending && planned_survey_ != scrubber_.surveys()) {
    PlanPass(context);
  }
  scan_.Continue(context);
}

uint64_t Reaper::CountOverdueBytes(WallTime now) const {
  uint64_t bytes = 0;
  bool is_overdue = false;
  for (const storage::PartitionSurvey& survey : scrubber_.survey()) {
    bytes += survey.tombstone_bytes;
    for (const Garbage kind : {Garbage::kTombstone, Garbage::kCacheTombstone}) {
      is_overdue |= survey.first_garbage[static_cast<size_t>(kind)] <= WallTimeBefore(now, after_);
    }
  }
  return is_overdue && after_ != Duration{} ? bytes : 0;
}

void Reaper::PlanPass(OpContext& context) {
  planned_survey_ = scrubber_.surveys();
  planned_at_ = context.now.monotonic;
  held_up_bytes_ = AllAreHere(context) ? 0 : CountOverdueBytes(context.now.wall);
  if (may_reap_ && scrubber_.undated_until() && AllAreHere(context)) {
    blocked_at_.reset();
  } else if (!blocked_at_) {
    blocked_at_ = context.now.monotonic;
  }
  mode_ = ModeNow(context);
  // Garbage of a bucket that keeps it longer is scheduled as if it had died later.
  Duration delay_max{};
  if (mode_ == Mode::kReleasingAtOnce) {
    release_wanted_ = false;
    delay_max = setting_.buckets.defaults().reap_age;
    for (const auto& [name, bucket] : setting_.buckets.named()) {
      delay_max = std::max<Duration>(delay_max, bucket.reap_age);
    }
  }
  const auto times_for = [&](size_t rank) {
    storage::GarbageTimes since;
    for (size_t kind = 0; kind < since.size(); ++kind) {
      const std::optional<Duration> wait = WaitOf(static_cast<Garbage>(kind), rank);
      since[kind] = wait ? WallTimeBefore(context.now.wall, *wait - delay_max) : WallTime::min();
    }
    // A cache has so many tombstones that reading a range of them is cheaper than seeking each.
    WallTime& in_cache = since[static_cast<size_t>(Garbage::kCacheTombstone)];
    if (in_cache != WallTime::min() && after_ >= kCacheAge) {
      in_cache -= in_cache.time_since_epoch() % (kCacheAge / 2);
    }
    return since;
  };
  const storage::GarbageTimes of_first_owner = times_for(0);
  uint64_t rows = 1;
  for (uint32_t partition = 0; partition < scrubber_.survey().size(); ++partition) {
    const storage::PartitionSurvey& survey = scrubber_.survey()[partition];
    rows += survey.rows;
    const auto is_due = [&](const storage::GarbageTimes& since) {
      return !std::ranges::equal(survey.first_garbage, since, std::ranges::greater());
    };
    if (!is_due(of_first_owner) || (mode_ == Mode::kMoving && !HoldsLog(partition))) continue;
    const storage::GarbageTimes since = times_for(RankIn(context, partition));
    if (is_due(since)) scan_.Plan(partition, since);
  }
  if (mode_ != Mode::kWaiting) scan_.PlanRetries();
  // Where the schedule has become coarse, much is read in vain. That is spread over time: to 10,000
  // rows a second, or more if a pass would otherwise take longer than half of `after_`.
  constexpr Duration kPausePerRowMax = std::chrono::microseconds(100);
  pause_per_row_ = mode_ == Mode::kReleasingAtOnce
                       ? Duration{}
                       : std::min(kPausePerRowMax, after_ / 2 / static_cast<Duration::rep>(rows));
}

size_t Reaper::OnPage(OpContext& context, uint32_t partition, storage::StoreResult& page) {
  const size_t rank = RankIn(context, partition);
  Duration::rep rows_in_vain = 0;
  size_t bytes_in_vain = 0;
  for (size_t at = 0; at < page.rows.size(); ++at) {
    storage::ScannedRow& row = page.rows[at];
    if (Examine(context, rank, &row,
                at + 1 < page.rows.size() ? page.rows[at + 1].key : page.next)) {
      continue;
    }
    ++rows_in_vain;
    bytes_in_vain += row.key.size() + row.bytes;
  }
  if (page.next.empty()) {
    shown_.clear();
    tended_.clear();
  }
  context.counters.Add(Count::kReapLiveBytes, bytes_in_vain);
  // Short pauses add up until they are worth waiting for a tick.
  scan_at_ =
      std::max(scan_at_, context.now.monotonic - kIdleTickPeriod) + pause_per_row_ * rows_in_vain;
  return bytes_in_vain;
}

bool Reaper::Examine(OpContext& context, size_t rank, storage::ScannedRow* row,
                     const std::string& next) {
  const auto key = storage::DecodeKey(row->key);
  if (!key) return false;
  if (!row->record) {
    context.Check(row->key);
    return false;
  }
  const WallTime now = context.now.wall;
  const BucketProperties& bucket = setting_.buckets.Find(key->bucket);
  const Lifetime lifetime = storage::LifetimeOf(*row->record, key->IsChunk());
  if (lifetime.trim_at != Lifetime::kNever) {
    return ExamineReceipts(context, rank, row->key, lifetime.trim_at);
  }
  const WallTime garbage_at = lifetime.garbage_at;
  const bool expires = garbage_at != Lifetime::kEnded;
  const bool is_of_table = IsOrderedBucket(key->bucket);
  const bool expires_by_log = bucket.log && expires && !key->IsChunk();
  // An index entry that returns does no harm, because a look-up reads its key.
  const bool goes_soon =
      bucket.is_cache() || is_of_table || expires_by_log || IsIndexEntry(key->key);
  const Garbage kind = storage::GarbageOf(expires, goes_soon);
  const Duration age = goes_soon ? std::min<Duration>(after_, kCacheAge) : after_;
  const Duration least_age = is_of_table ? std::min<Duration>(after_, kItemAge) : age;
  const Duration delay = IsIndexBucket(key->bucket) || expires_by_log
                             ? Duration{}
                             : std::max<Duration>(bucket.reap_age, least_age) - age;
  // A time of death that lies far ahead is from a clock that was wrong.
  const bool is_dated = row->died_at && *row->died_at <= now + std::chrono::minutes(1);
  const WallTime died_at = expires    ? garbage_at
                           : is_dated ? *row->died_at
                                      : scrubber_.undated_until().value_or(now);
  const std::optional<Duration> wait = WaitOf(kind, rank);
  const WallTime dead_since = WallTimeBefore(
      now, wait.value_or(age) + (mode_ == Mode::kReleasingAtOnce ? Duration{} : delay));
  const bool is_due = wait && died_at <= dead_since;
  const bool in_chunks =
      key->IsChunk() || storage::HasChunks(*row->record) || storage::HasVotedChunks(*row->record);
  const bool must_stay =
      (mode_ == Mode::kMoving || !setting_.topology.settled()) && !expires_by_log;
  const bool may_go = !must_stay && (is_due || in_chunks) &&
                      MayGo(context, row->key, *row->record, next, dead_since);
  // A visit that is due may come to nothing, so there is always another one.
  if (garbage_at != Lifetime::kNever) {
    const bool is_far = died_at > Lifetime::kNever - std::chrono::years(100);
    scan_.Note({key->token, kind,
                is_due   ? now
                : is_far ? died_at
                         : WallTimeBefore(died_at, -delay)});
  }
  if (!is_due || !may_go) return false;
  const ring::PartitionId partition = setting_.topology.layout().PartitionOf({key->token});
  Found found{.key = {},
              .digest = row->digest,
              .bytes = row->bytes,
              .owners = setting_.topology.AllOwners(partition, bucket.replicas()),
              .expired = expires && !key->IsChunk(),
              .goes_as_it_is = GoesAsItIs(*row->record),
              .kind = kind};
  if (std::ranges::count(found.owners, kSelf) == 0) return false;
  if (expires_by_log) {
    // Each is a command for the leader, whose clients must not be crowded out.
    constexpr Duration kPausePerKey = std::chrono::microseconds(40);
    constexpr Duration kPageTimeMax = std::chrono::milliseconds(10);  // which counts as pause
    scan_at_ = std::max(scan_at_, context.now.monotonic - kPageTimeMax) + kPausePerKey;
    expired_.push_back(std::move(row->key));
    return true;
  }
  bool releases = mode_ != Mode::kReaping;
  const auto hold_up = hold_ups_.find(partition.value);
  if (!releases && hold_up != hold_ups_.end() && context.now.monotonic < hold_up->second.retry_at) {
    // The hints may wait for disk space, which the expired values take.
    releases = expires && died_at <= now - kReleaseAfter &&
               context.now.monotonic >= hold_up->second.since + kReleaseAfter &&
               context.hints.MayHoldIn(partition.value);
    if (!releases) {
      scan_.Note({key->token, kind, WallTimeBefore(now, *wait - RetryPause())});
      return false;
    }
  }
  if (releases && !MayRelease(context, bucket)) return false;
  if (const auto voted = storage::DecodeVoted(*row->record)) {
    round_floor_ = std::max(round_floor_, voted->promised.number);
  }
  found.key = std::move(row->key);
  std::ranges::sort(found.owners);
  if (releases) {
    to_release_.push_back(std::move(found));
    return true;
  }
  const uint64_t hash = Hash64(found.key, found.digest.low);
  if (of_this_round_.contains(hash) || !of_next_round_.insert(hash).second) return true;
  if (found_.empty()) found_at_ = context.now.monotonic;
  found_bytes_ += found.key.size();
  found_.push_back(std::move(found));
  return true;
}

bool Reaper::ExamineReceipts(const OpContext& context, size_t rank, const std::string& key,
                             WallTime trim_at) {
  constexpr Duration kPausePerVote = std::chrono::milliseconds(1);
  const WallTime now = context.now.wall;
  const std::optional<Duration> wait = WaitOf(Garbage::kCacheExpired, rank);
  const bool is_due = wait && trim_at <= WallTimeBefore(now, *wait);
  // The vote may fail, so there is always another visit.
  scan_.Note({storage::TokenOfKey(key), Garbage::kCacheExpired, is_due ? now : trim_at});
  if (!is_due) return false;
  scan_at_ = std::max(scan_at_, context.now.monotonic) + kPausePerVote;
  expired_.push_back(key);
  return true;
}

bool Reaper::MayGo(OpContext& context, const std::string& key, const std::string& record,
                   const std::string& next, WallTime dead_since) {
  if (IsOrderedBucket(storage::BucketIn(key)) && HoldsInvocation(record, context.now.wall))
    return false;
  const BucketProperties& bucket = setting_.buckets.Find(storage::BucketIn(key));
  const bool dead = IsDead(record, dead_since, bucket.conflict);
  const auto tend = [&](std::string own) {
    // A region that is away may have extended the key's life.
    if (setting_.topology.spans_regions() && !AllAreHere(context)) return;
    tended_ = std::move(own);
    scan_.Note({storage::TokenOfKey(key), Garbage::kTombstone, context.now.wall});
    context.inbox.large.push_back(
        {.coordination = {.key = tended_}, .words = PackWords({&types::kTend, 1})});
  };
  if (!storage::DecodeKey(key)->IsChunk()) {
    const bool is_voted = storage::IsVoted(record) && storage::HasVotedChunks(record);
    if (!storage::HasChunks(record) && !is_voted) return dead;
    const auto root = storage::DecodeRecord(record);
    const bool shows = root && types::ChunkedKey::ShowsChunks(*root, dead_since);
    if (shows) shown_ = key;
    // Its leader empties the chunks and flushes the log, which leaves an ordinary tombstone.
    if (is_voted && dead && !shows) tend(key);
    // Without it nobody would find them.
    return dead && !shows && !is_voted && !storage::IsChunkOf(next, key);
  }
  std::string own = storage::KeyWithoutChunk(key);
  if (dead && !bucket.one_order() && storage::SiblingsIn(record) > 0) {
    // An expired field may hide parts of itself in other records, so its leader has to remove it.
    // An absent node may have extended its life.
    if (own != tended_ && (mode_ != Mode::kReaping || AllAreHere(context))) tend(std::move(own));
    return false;
  }
  if (!dead && own != shown_ && own != tended_) tend(std::move(own));
  return dead;
}

}  // namespace eddy::node
