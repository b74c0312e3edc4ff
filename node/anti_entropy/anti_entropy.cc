#include "node/anti_entropy/anti_entropy.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "node/leader_hooks.h"

namespace eddy::node {

namespace {

auto NameOfTask(const AntiEntropy::Task& task) {
  return std::tuple(task.partition, task.n, task.peer);
}

Duration Growing(Duration pause, uint32_t misses) { return pause * (1 << std::min(misses, 10u)); }

// A large collection, or a partition key of a table, lies in one leaf, which always differs while
// clients write to it. This keeps reading it in vain to 1,000 rows or 1 MB a second.
Duration PauseAfterReading(const SyncExchange& exchange) {
  const size_t ms = std::max(exchange.equal_rows(), exchange.equal_bytes() / 1000);
  return std::min<Duration>(std::chrono::milliseconds(ms), std::chrono::hours(4));
}

}  // namespace

std::vector<AntiEntropy::Task> AntiEntropy::TasksOf(const Topology& topology, const Peers& peers,
                                                    uint32_t partition, ReplicaCount n) {
  std::vector<Task> tasks;
  const auto owners = topology.Owners({partition}, n);
  const auto add = [&](PeerIndex peer, bool compares) -> Task& {
    const bool begins = compares && peers.IdOf(kSelf) < peers.IdOf(peer);
    return tasks.emplace_back(Task{.partition = partition, .n = n, .peer = peer, .begins = begins});
  };
  for (const PeerIndex peer : owners) {
    if (peer != kSelf && topology.IsMember(peer)) add(peer, true);
  }
  for (const std::vector<PeerIndex>& list : topology.FarOwners({partition}, n)) {
    for (const PeerIndex peer : list) {
      const bool are_first = owners.front() == kSelf && list.front() == peer;
      Task& task = add(peer, are_first && topology.IsSettled({partition}));
      task.far = topology.RegionOf(peer);
      // When a region catches up, the replicas here begin with different partitions.
      task.turn = static_cast<uint32_t>((std::ranges::find(owners, kSelf) - owners.begin()) *
                                            std::ssize(list) +
                                        (std::ranges::find(list, peer) - list.begin()));
    }
  }
  const auto sources = topology.Sources({partition}, n);
  bool has_far_source = false;
  for (size_t place = 0; place < sources.size(); ++place) {
    const auto known = std::ranges::find(tasks, sources[place], &Task::peer);
    const bool is_new = known == tasks.end();
    Task& task = is_new ? add(sources[place], true) : *known;
    if (is_new) task.far = topology.RegionOf(task.peer);
    task.begins = task.source = true;
    task.turn = static_cast<uint32_t>((place + partition) % sources.size());
    has_far_source |= task.far.has_value();
  }
  const auto is_member = [&](PeerIndex owner) { return topology.IsMember(owner); };
  if (has_far_source && *std::ranges::find_if(owners, is_member) != kSelf) {
    Task& first = tasks.front();
    first.begins = first.source = first.relays = true;
  }
  return tasks;
}

std::span<const AntiEntropy::Task> AntiEntropy::TasksOf(uint32_t partition, ReplicaCount n) const {
  return std::ranges::equal_range(tasks_, std::pair(partition, n), {}, [](const Task& task) {
    return std::pair(task.partition, task.n);
  });
}

void AntiEntropy::Follow(MonotonicTime now, const Topology& topology, const Peers& peers,
                         const std::vector<ReplicaCount>& counts, bool has_same_buckets) {
  const std::vector<Task> before = std::exchange(tasks_, {});
  partitions_.clear();
  queue_.clear();
  under_way_ = 0;
  if (fills_ == 0) {
    filling_since_.reset();
    finished_.clear();
    finished_partitions_ = 0;
  }
  fills_ = 0;
  const bool has_same_target = target_ == topology.newest().version();
  target_ = topology.newest().version();
  copying_.clear();
  for (uint32_t partition = 0; partition < topology.layout().partition_count(); ++partition) {
    bool owned = false;
    for (const ReplicaCount n : counts) {
      const auto owners = topology.Owners(ring::PartitionId{partition}, n);
      if (std::ranges::find(owners, kSelf) == owners.end()) continue;
      owned = true;
      for (Task task : TasksOf(topology, peers, partition, n)) {
        task.due = now;
        task.versions = topology.VersionsOf({partition});
        const auto known = std::ranges::lower_bound(before, NameOfTask(task), {}, NameOfTask);
        if (known != before.end() && NameOfTask(*known) == NameOfTask(task)) {
          task.equal_at = known->equal_at;
          task.levelled_at = known->levelled_at;
          task.was_damaged = known->was_damaged;
          task.asked = known->asked && (task.begins || !task.far);
          const bool is_due = task.far && !known->begins;
          if (!known->under_way && !is_due) task.due = known->due;
          if (task.source) {
            task.records = known->records;
            task.bytes = known->bytes;
            if (has_same_target) task.counts_from = known->counts_from;
          }
          // The copy of a large collection would begin again at each step of another partition.
          task.under_way = known->under_way && known->source && task.source && !task.far &&
                           has_same_buckets && has_same_target && known->versions == task.versions;
          task.again = task.under_way && known->again;
          under_way_ += task.under_way ? 1 : 0;
        }
        fills_ += task.source ? 1 : 0;
        if (IsNeeded(task)) task.due = now;
        tasks_.push_back(task);
      }
    }
    if (owned) partitions_.push_back(partition);
  }
  std::ranges::sort(tasks_, {}, NameOfTask);
  for (size_t index = 0; index < tasks_.size(); ++index) {
    const Task& task = tasks_[index];
    const bool goes_on = task.source || !IsMended(task) || (task.begins && enabled());
    if (goes_on && !task.under_way) queue_.insert(PlaceOf(index));
  }
  NoteFinishedFills(before);
  for (const uint32_t partition : partitions_) FinishFirst(partition);
}

std::optional<size_t> AntiEntropy::FindUnderWay(uint32_t partition, ReplicaCount n,
                                                PeerIndex peer) const {
  for (const Task& task : TasksOf(partition, n)) {
    if (task.peer == peer && task.under_way) return static_cast<size_t>(&task - tasks_.data());
  }
  return std::nullopt;
}

void AntiEntropy::NoteFinishedFills(std::span<const Task> before) {
  std::set<uint32_t> partitions;
  for (const Task& task : before) {
    const std::span<const Task> kept = TasksOf(task.partition, task.n);
    if (!task.source || kept.empty() || std::ranges::any_of(kept, &Task::source)) continue;
    partitions.insert(task.partition);
    FillSource& source = finished_[task.peer];
    source.checked = source.copied = ++source.comparisons;
    source.records += task.records;
    source.bytes += task.bytes;
  }
  finished_partitions_ += partitions.size();
}

void AntiEntropy::FinishFirst(uint32_t partition) {
  const auto tasks = std::ranges::equal_range(tasks_, partition, {}, &Task::partition);
  const auto has_begun = [](const Task& task) { return task.source && task.bytes > 0; };
  if (std::ranges::none_of(tasks, has_begun)) return;
  for (const Task& task : tasks) {
    if (task.is_filled() || !task.counts_from || task.under_way || task.misses > 0) continue;
    Postpone(static_cast<size_t>(&task - tasks_.data()), MonotonicTime());
  }
}

// Few enough that the first partitions switch early, and their old replicas get space back.
size_t AntiEntropy::FillingExchangesMax() const {
  constexpr size_t kFillsPerExchange = 48;
  size_t fills = fills_;
  for (const auto& [peer, source] : finished_) fills += source.comparisons;
  return std::clamp(fills / kFillsPerExchange, kExchangesMax, kFillingExchangesMax);
}

void AntiEntropy::Hasten(size_t index, MonotonicTime now) {
  Task& task = tasks_[index];
  task.misses = 0;
  if (task.under_way) {
    task.again = true;
  } else {
    Postpone(index, now);
  }
}

void AntiEntropy::BeginFill(MonotonicTime now, const std::function<bool(PeerIndex)>& is_fenced) {
  for (size_t index = 0; fills_ > 0 && index < tasks_.size(); ++index) {
    Task& task = tasks_[index];
    if (!task.source || task.counts_from || !is_fenced(task.peer)) continue;
    // An exchange may have begun at this very time, before the source's notice was read.
    task.counts_from = task.under_way || task.levelled_at >= now ? now + Duration(1) : now;
    // All are due at the same time, so that the sources take turns.
    Hasten(index, filling_since_.value_or(now));
    FinishFirst(task.partition);
  }
}

void AntiEntropy::ForgetFills(const std::function<bool(uint32_t)>& is_doubted) {
  for (size_t index = 0; fills_ > 0 && index < tasks_.size(); ++index) {
    if (is_doubted(tasks_[index].partition)) tasks_[index].counts_from.reset();
  }
}

void AntiEntropy::Mend(MonotonicTime now, uint32_t partition) {
  mending_[partition] = now;
  for (size_t index = 0; index < tasks_.size(); ++index) {
    if (tasks_[index].partition == partition && Mends(tasks_[index])) Hasten(index, now);
  }
}

AntiEntropy::Copied AntiEntropy::Copy(MonotonicTime now, uint32_t partition, MonotonicTime since) {
  const auto tasks = std::ranges::equal_range(tasks_, partition, {}, &Task::partition);
  const auto lacks = [&](const Task& task) { return !task.far && task.levelled_at < since; };
  if (std::ranges::none_of(tasks, lacks)) return Copied::kAll;
  const auto [wanted, is_new] = copying_.emplace(partition, since);
  if (!is_new && wanted->second >= since) return Copied::kNotYet;
  wanted->second = since;
  for (const Task& task : tasks) {
    if (lacks(task)) Hasten(static_cast<size_t>(&task - tasks_.data()), now);
  }
  return Copied::kBegun;
}

void AntiEntropy::CatchUp(MonotonicTime now, ring::RegionId region) {
  catching_up_[region.value] = now;
  for (size_t index = 0; index < tasks_.size(); ++index) {
    if (tasks_[index].far == region) Hasten(index, now);
  }
}

bool AntiEntropy::TakeCaughtUp(ring::RegionId region) {
  const auto is_behind = [&](const Task& task) { return task.far == region && !IsMended(task); };
  if (!catching_up_[region.value] || std::ranges::any_of(tasks_, is_behind)) return false;
  catching_up_[region.value].reset();
  return true;
}

bool AntiEntropy::AwaitsFarCopy(uint32_t partition, ReplicaCount n) const {
  bool awaits = false;
  for (const Task& task : fills_ > 0 ? TasksOf(partition, n) : std::span<const Task>()) {
    if (task.relays || (task.source && task.far && task.levelled_at)) return false;
    awaits |= task.source && task.far;
  }
  return awaits;
}

bool AntiEntropy::IsFilling(uint32_t partition, ReplicaCount n) const {
  const std::span<const Task> tasks = TasksOf(partition, n);
  return std::ranges::any_of(tasks, &Task::source) &&
         std::ranges::none_of(tasks,
                              [](const Task& task) { return task.source && task.levelled_at; });
}

bool AntiEntropy::AwaitsRelay(const OpContext& context, const Task& task) const {
  return task.far && std::ranges::any_of(TasksOf(task.partition, task.n), [&](const Task& other) {
           return other.relays && !other.levelled_at && context.peers.Reachable(other.peer);
         });
}

bool AntiEntropy::AwaitsCatchUp(const Task& task) const {
  return CatchesUp(task) &&
         std::ranges::any_of(TasksOf(task.partition, task.n), [&](const Task& other) {
           return other.under_way && other.far == task.far;
         });
}

AntiEntropy::Mended AntiEntropy::IsMended(uint32_t partition) const {
  // Of what is not this node's any more, nobody asks it.
  const bool owned = std::ranges::binary_search(partitions_, partition);
  Mended mended = owned ? Mended::kNobodyElse : Mended::kLevel;
  for (const Task& task : tasks_) {
    if (task.partition != partition || (task.far && !Mends(task))) continue;
    if (!IsMended(task)) return Mended::kNotYet;
    mended = Mended::kLevel;
  }
  return mended;
}

size_t AntiEntropy::filled() const {
  return static_cast<size_t>(std::ranges::count_if(
      tasks_, [&](const Task& task) { return task.source && task.is_filled(); }));
}

void AntiEntropy::Pulled(size_t task, size_t records, size_t bytes) {
  if (!tasks_[task].source) return;
  tasks_[task].records += records;
  tasks_[task].bytes += bytes;
}

NodeFilling AntiEntropy::Filling(const Peers& peers) const {
  NodeFilling filling;
  if (fills_ == 0 || !filling_since_) return filling;
  filling.since = filling_since_;
  std::map<PeerIndex, FillSource> sources = finished_;
  // By partition and n: whether one of its sources has given all that it had; the others are asked
  // for what is missing then.
  std::map<std::pair<uint32_t, ReplicaCount>, bool> copied_from_one;
  // By partition: the same for each n; and whether all have, once that counts.
  std::map<uint32_t, bool> copied;
  std::map<uint32_t, bool> checked;
  for (const Task& task : tasks_) {
    if (!task.source) continue;
    const bool is_copied = task.levelled_at && *task.levelled_at >= *filling_since_;
    FillSource& source = sources[task.peer];
    ++source.comparisons;
    source.copied += is_copied ? 1 : 0;
    source.checked += task.is_filled() ? 1 : 0;
    source.records += task.records;
    source.bytes += task.bytes;
    copied_from_one[{task.partition, task.n}] |= is_copied;
    checked.try_emplace(task.partition, true).first->second &= task.is_filled();
  }
  for (auto& [peer, source] : sources) {
    source.from = peers.IdOf(peer);
    filling.sources.push_back(source);
  }
  for (const auto& [which, is_copied] : copied_from_one) {
    copied.try_emplace(which.first, true).first->second &= is_copied;
  }
  const auto count = [](const std::map<uint32_t, bool>& done) {
    return static_cast<size_t>(
        std::ranges::count_if(done, [](const auto& entry) { return entry.second; }));
  };
  for (const auto& [partition, is_copied] : copied) {
    if (!is_copied) filling.missing.push_back(partition);
  }
  filling.partitions = finished_partitions_ + copied.size();
  filling.copied = finished_partitions_ + count(copied);
  filling.checked = finished_partitions_ + count(checked);
  return filling;
}

void AntiEntropy::Postpone(size_t index, MonotonicTime due) {
  queue_.erase(PlaceOf(index));
  tasks_[index].due = due;
  queue_.insert(PlaceOf(index));
}

bool AntiEntropy::IsBeingFilled(const Task& task) const {
  return task.source &&
         std::ranges::any_of(TasksOf(task.partition, task.n), [&](const Task& other) {
           return other.under_way && !other.is_filled();
         });
}

// A copy from that source would not count, and a source that hangs would occupy all exchanges.
bool AntiEntropy::AwaitsFence(const Task& task, MonotonicTime now) const {
  if (!task.source || task.relays || task.counts_from || !IsMended(task)) return false;
  // A gap in an outbox can delay all fences for days, and a lost replica must not wait for that.
  constexpr std::chrono::seconds kFenceWaitMax{10};
  const auto is_fenced = [](const Task& other) { return other.counts_from.has_value(); };
  return now < *filling_since_ + kFenceWaitMax ||
         std::ranges::any_of(TasksOf(task.partition, task.n), is_fenced);
}

// The hints of an overloaded replica may never end, so they delay its comparisons only once. One
// that has returned refuses comparisons itself for as long as its hints keep arriving.
bool AntiEntropy::AwaitsOwnHints(const OpContext& context, PeerIndex peer) {
  constexpr std::chrono::seconds kHintWaitMax{10};
  if (!context.hints.MayHold(context.peers.IdOf(peer))) {
    hinted_since_.erase(peer);
    return false;
  }
  const MonotonicTime now = context.now.monotonic;
  return now < hinted_since_.try_emplace(peer, now).first->second + kHintWaitMax;
}

void AntiEntropy::TreeBuilt(MonotonicTime now, uint32_t partition) {
  auto task = std::ranges::lower_bound(tasks_, partition, {}, &Task::partition);
  for (; task != tasks_.end() && task->partition == partition; ++task) {
    if (IsNeeded(*task) && !task->under_way && task->due > now) {
      Postpone(static_cast<size_t>(task - tasks_.begin()), now);
    }
  }
}

std::optional<size_t> AntiEntropy::Next(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  // Not when it was found to be needed, which may be before the node knows the time.
  if (fills_ > 0 && !filling_since_) filling_since_ = now;
  const size_t usual_max = fills_ > 0 ? FillingExchangesMax() : kExchangesMax;
  const bool catches_up =
      std::ranges::any_of(catching_up_, [](const auto& since) { return since.has_value(); });
  const size_t under_way_max = catches_up ? kCatchUpExchangesMax : usual_max;
  while (under_way_ < under_way_max && !queue_.empty() && std::get<0>(*queue_.begin()) <= now) {
    const size_t index = std::get<2>(*queue_.begin());
    Task& task = tasks_[index];
    if (!context.peers.Reachable(task.peer)) {
      const bool soon = IsNeeded(task) || task.source || task.asked || !enabled();
      Postpone(index, now + (soon ? kPause : PeriodOf(task)));
    } else if (task.far && !IsNeeded(task) && ring::HasRegion(paused_, *task.far)) {
      Postpone(index, now + kPause * 8);
    } else if ((awaits_hints_ && MayWait(task)) || AwaitsFence(task, now) ||
               (task.source && now < fills_resume_at_ && leaders::IsFull(context, kSelf)) ||
               (!task.source && IsMended(task) && AwaitsOwnHints(context, task.peer))) {
      Postpone(index, now + (enabled() ? std::min(kPause, period_) : kPause));
    } else if (IsBeingFilled(task) || AwaitsRelay(context, task) || AwaitsCatchUp(task) ||
               (under_way_ >= usual_max && !CatchesUp(task))) {
      Postpone(index, now + kSoon);
    } else {
      queue_.erase(queue_.begin());
      task.under_way = true;
      ++under_way_;
      return index;
    }
  }
  return std::nullopt;
}

void AntiEntropy::Ended(OpContext& context, const SyncExchange& exchange) {
  const size_t index = exchange.setting().task;
  Task& task = tasks_[index];
  --under_way_;
  task.under_way = false;
  // Every attempt would download records that cannot be stored.
  constexpr std::chrono::seconds kFullDiskPause{10};
  if (exchange.has_met_full_disk()) fills_resume_at_ = context.now.monotonic + kFullDiskPause;
  // Whoever waits to be filled tries on, whether it compares otherwise or not.
  const Duration period = IsNeeded(task) ? kPause * 8 : PeriodOf(task);
  Duration pause = period;
  switch (*exchange.outcome()) {
    case SyncExchange::Outcome::kEqual:
      context.counters.Add(Count::kSyncsEqual);
      break;
    case SyncExchange::Outcome::kUnknownHere:
    case SyncExchange::Outcome::kUnknownThere:
      pause = std::min(period, kPause);
      break;
    case SyncExchange::Outcome::kLevelled:
      context.counters.Add(Count::kSyncsLevelled);
      task.levelled_at = exchange.began_at();
      pause = std::min(period, Growing(kSoon, task.misses++));
      break;
    case SyncExchange::Outcome::kFruitless:
      context.counters.Add(Count::kSyncsFruitless);
      pause = std::min(period, Growing(kSoon, task.misses++));
      break;
    case SyncExchange::Outcome::kFailed:
      context.counters.Add(Count::kSyncsFailed);
      pause = std::min(period, Growing(kPause, task.misses++));
      break;
  }
  if (exchange.is_verified()) {
    task.equal_at = task.levelled_at = exchange.began_at();
    task.misses = 0;
    task.asked = task.asked && task.again;
    pause = period;
  }
  // Two regions are seldom equal while clients write, so levelling has to do.
  const bool is_level = exchange.outcome() == SyncExchange::Outcome::kLevelled ||
                        exchange.outcome() == SyncExchange::Outcome::kFruitless;
  if (task.far && is_level) task.levelled_at = exchange.began_at();
  if (task.levelled_at == exchange.began_at()) task.was_damaged = exchange.is_peer_damaged();
  if (task.has_damaged_source()) pause = std::min(pause, kPause * 8);
  if (task.far && is_level && !IsNeeded(task)) {
    pause = PeriodOf(task);
    task.asked = task.asked && task.again;
  }
  if (is_level || exchange.is_verified()) task.was_unequal = !exchange.had_equal_roots();
  if ((exchange.is_verified() || (task.far && is_level)) && !IsNeeded(task) && !task.asked) {
    pause = std::max(pause, PauseAfterReading(exchange));
  }
  const bool again = std::exchange(task.again, false);
  if (again) pause = {};
  if (!again && !IsNeeded(task) && (!enabled() || !task.begins)) {
    task.due = MonotonicTime::max();
  } else {
    task.due = context.now.monotonic + pause;
    queue_.insert(PlaceOf(index));
  }
  if (task.source && (is_level || exchange.is_verified())) FinishFirst(task.partition);
}

void AntiEntropy::FoundEqual(MonotonicTime at, uint32_t partition, ReplicaCount n, PeerIndex peer) {
  const auto found =
      std::ranges::lower_bound(tasks_, std::tuple(partition, n, peer), {}, NameOfTask);
  if (found != tasks_.end() && NameOfTask(*found) == std::tuple(partition, n, peer)) {
    found->equal_at = std::max(found->equal_at.value_or(at), at);
  }
}

size_t AntiEntropy::Start(MonotonicTime now, std::optional<uint32_t> partition) {
  size_t begun = 0;
  if (asked_left() == 0) asked_ = 0;
  for (size_t index = 0; index < tasks_.size() && enabled(); ++index) {
    Task& task = tasks_[index];
    if (!task.begins || (partition && task.partition != *partition)) continue;
    ++begun;
    if (!std::exchange(task.asked, true)) ++asked_;
    Hasten(index, now);
  }
  return begun;
}

size_t AntiEntropy::Stop(MonotonicTime now) {
  size_t stopped = 0;
  for (size_t index = 0; index < tasks_.size(); ++index) {
    Task& task = tasks_[index];
    if (!std::exchange(task.asked, false)) continue;
    ++stopped;
    if (!task.under_way && !IsNeeded(task)) Postpone(index, now + period_);
  }
  asked_ = 0;
  return stopped;
}

size_t AntiEntropy::asked_left() const {
  return static_cast<size_t>(std::ranges::count(tasks_, true, &Task::asked));
}

std::vector<SyncState> AntiEntropy::States() const {
  std::vector<SyncState> states;
  for (const Task& task : tasks_) {
    if (task.far) continue;
    if (states.empty() || states.back().partition != task.partition) {
      states.push_back({.partition = task.partition,
                        .equal_at = MonotonicTime::max(),
                        .begun_equal_at = MonotonicTime::max()});
    }
    SyncState& state = states.back();
    state.equal_at = std::min(state.equal_at, task.equal_at);
    if (task.begins) state.begun_equal_at = std::min(state.begun_equal_at, task.equal_at);
    state.under_way |= task.under_way;
  }
  return states;
}

std::optional<MonotonicTime> AntiEntropy::EqualSince() const {
  std::optional<MonotonicTime> oldest = MonotonicTime::max();
  for (const Task& task : tasks_) {
    if (!task.far) oldest = std::min(oldest, task.equal_at);
  }
  return oldest;
}

void AntiEntropy::PeerUp(MonotonicTime now, PeerIndex peer) {
  hinted_since_.erase(peer);
  if (period_ == Duration{}) return;
  // Long enough for hints to be found and sent.
  const MonotonicTime due = now + std::min(period_ / 8, kPause * 8);
  for (size_t index = 0; index < tasks_.size(); ++index) {
    const Task& task = tasks_[index];
    if (task.peer == peer && (task.begins || IsNeeded(task)) && !task.under_way && task.due > due) {
      Postpone(index, due);
    }
  }
}

}  // namespace eddy::node
