#include "node/tombstones/reaper.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "model/record/record.h"
#include "node/tombstones/sweep.h"
#include "storage/features/voted/voted.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

std::string TombstoneOf(std::string_view encoded) {
  lattice::Record record = *storage::DecodeRecord(encoded);
  record.Delete(record.context());
  return storage::EncodeRecord(record);
}

// Nobody waits for it: a replica that misses it gets it from anti-entropy, or from a later pass.
void SendTombstone(OpContext& context, PeerIndex to, const std::string& key,
                   const std::string& tombstone, std::optional<PeerIndex> hint_for = {}) {
  if (to != kSelf) {
    return context.Send(
        to, wire::WriteRequest{.op = 0,
                               .key = key,
                               .record = tombstone,
                               .durability = static_cast<uint8_t>(storage::Durability::kSync),
                               .budget = context.options.deadline_max,
                               .hint_for = hint_for ? context.peers.IdOf(*hint_for) : NodeId(),
                               .background = true});
  }
  storage::StoreVerb verb{
      .id = kNobodyWaits, .key = key, .action = storage::JoinVerb{tombstone}, .background = true};
  if (hint_for) context.HintHere(*hint_for, &verb);
  context.effects.verbs.push_back(std::move(verb));
}

}  // namespace

class Reaper::Batch final : public Sweep {
 public:
  // All keys have the same owners.
  Batch(Reaper& reaper, std::vector<Found> keys, bool removes)
      : reaper_(reaper), keys_(std::move(keys)), removes_(removes) {}

  void Start(OpContext& context) {
    std::vector<Entry> entries;
    entries.reserve(keys_.size());
    for (const Found& found : keys_) entries.push_back({found.key, found.digest});
    Begin(context, reaper_.setting_.topology, std::move(entries), removes_, keys_.front().owners);
  }

  void Ended(OpContext& /*context*/, bool all_answered) override {
    --reaper_.batches_;
    if (!all_answered || removes_) return;
    for (size_t i = 0; i < keys_.size(); ++i) {
      (held()[i] == 1 ? reaper_.level_ : reaper_.to_level_).push_back(std::move(keys_[i]));
    }
  }

 private:
  Reaper& reaper_;
  std::vector<Found> keys_;
  const bool removes_;
};

class Reaper::Row final : public Errand {
 public:
  Row(Reaper& reaper, Found found)
      : reaper_(reaper), found_(std::move(found)), steps_(found_.owners.size(), Step::kJoining) {}

  void Begin(OpContext& context) {
    give_up_at_ = context.now.monotonic + kRowMax;
    ReadOwn(context);
  }

  Progress OnWriteReply(OpContext& context, PeerIndex from,
                        const wire::WriteReply& reply) override {
    const size_t owner = PlaceOf(from);
    if (owner == steps_.size() || steps_[owner] != Step::kJoining) return Progress::kUnderWay;
    if (reply.error) return Progress::kFailed;
    steps_[owner] = Step::kReading;
    context.Send(from, wire::ReadRequest{.op = id(),
                                         .key = found_.key,
                                         .have = found_.digest,
                                         .budget = kRowMax,
                                         .as_owner = true});
    return Progress::kUnderWay;
  }
  Progress OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) override {
    const size_t owner = PlaceOf(from);
    if (owner == steps_.size() || steps_[owner] != Step::kReading) return Progress::kUnderWay;
    if (reply.error || (!reply.same && reply.record.empty())) return Progress::kFailed;
    if (!reply.same) newer_ = std::move(reply.record);
    return Answered(context, owner);
  }
  Progress OnStore(OpContext& context, storage::StoreResult result) override {
    if (!result.record || repairs_) return Progress::kFailed;
    const size_t self = PlaceOf(kSelf);
    const bool same = storage::RecordDigest(*result.record) == found_.digest;
    if (tombstone_.empty()) {
      // It was written again meanwhile.
      if (!same) return Progress::kFailed;
      tombstone_ = *std::move(result.record);
      Join(context);
      return Progress::kUnderWay;
    }
    if (steps_[self] == Step::kJoining) {
      steps_[self] = Step::kReading;
      ReadOwn(context);
      return Progress::kUnderWay;
    }
    return same ? Answered(context, self) : Progress::kFailed;
  }
  Progress OnPeerDown(OpContext&, PeerIndex down) override {
    return PlaceOf(down) != steps_.size() ? Progress::kFailed : Progress::kUnderWay;
  }
  Progress OnTick(OpContext& context) override {
    return context.now.monotonic >= give_up_at_ ? Progress::kFailed : Progress::kUnderWay;
  }

  void Ended(OpContext& context, bool level) override {
    context.budget.Return(found_.charged());
    --reaper_.rows_;
    if (!level) return;
    if (!found_.goes_as_it_is) return reaper_.Empty(context, std::move(found_), tombstone_);
    reaper_.level_.push_back(std::move(found_));
  }
  void GivenUp(OpContext& context) override { context.budget.Return(found_.charged()); }
  bool CarriesRecords() const override { return true; }

 private:
  enum class Step : uint8_t { kJoining, kReading, kLevel };
  static constexpr Duration kRowMax = std::chrono::seconds(10);

  size_t PlaceOf(PeerIndex owner) const {
    return static_cast<size_t>(std::ranges::find(found_.owners, owner) - found_.owners.begin());
  }
  void ReadOwn(OpContext& context) {
    context.effects.verbs.push_back(storage::StoreVerb{
        .id = id(), .key = found_.key, .action = storage::ReadVerb{.despite_damage = true}});
  }
  void Join(OpContext& context) {
    for (const PeerIndex owner : found_.owners) {
      // Synced, whatever the bucket says: a crash must not bring back what came before it.
      if (owner == kSelf) {
        context.effects.verbs.push_back(storage::StoreVerb{.id = id(),
                                                           .key = found_.key,
                                                           .action = storage::JoinVerb{tombstone_},
                                                           .background = true});
      } else {
        context.Send(owner, wire::WriteRequest{
                                .op = id(),
                                .key = found_.key,
                                .record = tombstone_,
                                .durability = static_cast<uint8_t>(storage::Durability::kSync),
                                .budget = kRowMax,
                                .background = true});
      }
    }
  }
  Progress Answered(OpContext& context, size_t owner) {
    steps_[owner] = Step::kLevel;
    const bool all = std::ranges::all_of(steps_, [](Step step) { return step == Step::kLevel; });
    if (!all || newer_.empty()) return all ? Progress::kDone : Progress::kUnderWay;
    // This replica has missed a later write, and would find its tombstone again in every pass.
    repairs_ = true;
    context.effects.verbs.push_back({.id = id(),
                                     .key = found_.key,
                                     .action = storage::JoinVerb{std::move(newer_)},
                                     .background = true});
    return Progress::kUnderWay;
  }

  Reaper& reaper_;
  Found found_;
  std::string tombstone_;    // encoded; empty until it was read
  std::vector<Step> steps_;  // by owner
  std::string newer_;        // what a replica holds instead of it
  bool repairs_ = false;     // `newer_` is being stored here
  MonotonicTime give_up_at_;
};

// Reads the key from the reachable members that do not own it, and then from the reachable owners.
// In that order, because a hint is removed only after its owner has stored it, and so is seen in
// one of the two.
class Reaper::ExpiredRow final : public Errand {
 public:
  ExpiredRow(Reaper& reaper, Found found, std::vector<PeerIndex> absent)
      : reaper_(reaper), found_(std::move(found)), absent_(std::move(absent)) {}

  void Begin(OpContext& context) {
    give_up_at_ = context.now.monotonic + kRoundMax;
    for (const PeerIndex member : reaper_.setting_.topology.others()) {
      if (std::ranges::find(found_.owners, member) == found_.owners.end()) Ask(context, member);
    }
    if (awaited_.empty()) AskOwners(context);
  }

  Progress OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) override {
    if (std::erase(awaited_, from) == 0) return Progress::kUnderWay;
    if (reply.error) return Progress::kFailed;
    if (asks_owners_) return reply.same ? Answered() : Progress::kFailed;
    const auto held = storage::DecodeRecord(reply.record);
    if (!held) return Progress::kFailed;
    if (!held->empty() || reply.same) hint_keepers_.push_back(from);
    elsewhere_.Join(*held);
    if (awaited_.empty()) AskOwners(context);
    return Progress::kUnderWay;
  }
  Progress OnStore(OpContext& /*context*/, storage::StoreResult result) override {
    std::erase(awaited_, kSelf);
    if (!result.record || storage::RecordDigest(*result.record) != found_.digest) {
      return Progress::kFailed;
    }
    record_ = *std::move(result.record);
    const auto record = storage::DecodeRecord(record_);
    return record && record->Includes(elsewhere_) ? Answered() : Progress::kFailed;
  }
  Progress OnPeerDown(OpContext& /*context*/, PeerIndex down) override {
    return std::ranges::count(awaited_, down) > 0 ? Progress::kFailed : Progress::kUnderWay;
  }
  Progress OnTick(OpContext& context) override {
    return context.now.monotonic >= give_up_at_ ? Progress::kFailed : Progress::kUnderWay;
  }

  void Ended(OpContext& context, bool all_agree) override {
    context.budget.Return(found_.charged(), found_.key.size());
    --reaper_.being_released_;
    if (!all_agree) return;
    if (!storage::IsVoted(record_)) EmptyHints(context);
    std::erase_if(found_.owners, [&](PeerIndex owner) { return IsAbsent(owner); });
    reaper_.Empty(context, std::move(found_), record_);
  }
  void GivenUp(OpContext& context) override { context.budget.Return(found_.charged()); }
  bool CarriesRecords() const override { return true; }

 private:
  bool IsAbsent(PeerIndex member) const { return std::ranges::count(absent_, member) > 0; }
  // The hints for absent owners hold the values too. Any other owner may have one, and a read does
  // not show that.
  void EmptyHints(OpContext& context) {
    std::vector<PeerIndex> keepers = hint_keepers_;
    keepers.insert(keepers.end(), found_.owners.begin(), found_.owners.end());
    for (const PeerIndex owner : found_.owners) {
      if (!IsAbsent(owner)) continue;
      const std::string tombstone = TombstoneOf(record_);
      for (const PeerIndex keeper : keepers) {
        if (!IsAbsent(keeper)) SendTombstone(context, keeper, found_.key, tombstone, owner);
      }
    }
  }
  void Ask(OpContext& context, PeerIndex member) {
    if (IsAbsent(member)) return;
    awaited_.push_back(member);
    if (member == kSelf) {
      return context.effects.verbs.push_back(
          storage::StoreVerb{.id = id(), .key = found_.key, .action = storage::ReadVerb{}});
    }
    context.Send(member, wire::ReadRequest{.op = id(),
                                           .key = found_.key,
                                           .have = found_.digest,
                                           .budget = kRoundMax,
                                           .as_owner = asks_owners_});
  }
  void AskOwners(OpContext& context) {
    asks_owners_ = true;
    for (const PeerIndex owner : found_.owners) Ask(context, owner);
  }
  Progress Answered() const { return awaited_.empty() ? Progress::kDone : Progress::kUnderWay; }

  Reaper& reaper_;
  Found found_;
  const std::vector<PeerIndex> absent_;
  std::vector<PeerIndex> hint_keepers_;  // that are no owners
  MonotonicTime give_up_at_;
  bool asks_owners_ = false;
  std::vector<PeerIndex> awaited_;
  lattice::Record elsewhere_;  // what the members that are not owners hold
  std::string record_;         // encoded; empty until it was read
};

Reaper::Reaper(const Setting& setting, const Scrubber& scrubber, Duration after)
    : setting_(setting),
      scrubber_(scrubber),
      after_(after),
      scan_(setting.errands,
            [this](OpContext& context, uint32_t partition, storage::StoreResult& page) {
              return OnPage(context, partition, page);
            }) {}

void Reaper::Empty(OpContext& context, Found found, std::string_view encoded) {
  if (clock_is_uncertain_) return;
  if (found.expired) context.counters.Add(Count::kKeysExpired);
  // A log may hold a later expiry than the records have.
  const bool is_logged = setting_.buckets.Find(storage::BucketIn(found.key)).log &&
                         storage::ChunkIn(found.key).empty();
  if (storage::IsVoted(encoded) || is_logged) return expired_.push_back(std::move(found.key));
  const std::string tombstone = TombstoneOf(encoded);
  for (const PeerIndex owner : found.owners) SendTombstone(context, owner, found.key, tombstone);
}

void Reaper::Start(OpContext& context) {
  BeginLevelling(context.now.monotonic);
  while (!setting_.errands.full() &&
         (StartBatch(context, &to_remove_, true) || StartBatch(context, &to_confirm_, false) ||
          StartRow(context) || StartExpiredRow(context))) {
  }
  Find(context);
}

void Reaper::Follow() {
  batches_ = 0;
  rows_ = 0;
  GiveUp();
  to_remove_.clear();
  release_wanted_ = release_wanted_ || (mode_ == Mode::kReleasingAtOnce && !to_release_.empty());
  to_release_.clear();
  being_released_ = 0;
}

bool Reaper::releases_expired() const {
  const bool under_way = !scan_.done() || !to_release_.empty() || being_released_ > 0;
  return setting_.topology.settled() &&
         (release_wanted_ || (mode_ == Mode::kReleasingAtOnce && under_way));
}

bool Reaper::StartExpiredRow(OpContext& context) {
  if (to_release_.empty() || being_released_ == kRowsMax) return false;
  if (!context.budget.Take(context.now.monotonic, to_release_.front().charged())) return false;
  Found next = std::move(to_release_.front());
  to_release_.pop_front();
  if (!MayRelease(context, setting_.buckets.Find(storage::BucketIn(next.key)))) {
    context.budget.Return(next.charged(), 0);
    return true;
  }
  ++being_released_;
  setting_.errands.Begin<ExpiredRow>(*this, std::move(next), Absent(context)).Begin(context);
  return true;
}

// --- The rounds

void Reaper::BeginLevelling(MonotonicTime now) {
  if (step_ != Step::kIdle || !to_remove_.empty()) return;
  if (batches_ == 0 && !of_this_round_.empty()) of_this_round_ = {};
  if (found_.empty()) return;
  const bool is_full = found_.size() >= kRoundKeysMax || found_bytes_ >= kRoundKeyBytesMax;
  if (!is_full && !scan_.done() && now < found_at_ + std::chrono::seconds(1)) return;
  // Every round asks every member, so a larger ring takes fewer and larger ones. The pause stays
  // below the time after which a key would be found a second time.
  const Duration pause =
      std::min<Duration>(std::chrono::milliseconds(250) * std::ssize(setting_.topology.others()),
                         std::min<Duration>(after_, kCacheAge) / 2);
  if (!is_full && began_at_ && now < *began_at_ + pause) return;
  began_at_ = now;
  is_full_ = is_full;
  step_ = Step::kLevelling;
  of_this_round_ = std::exchange(of_next_round_, {});
  std::ranges::stable_sort(found_, {}, &Found::owners);
  for (Found& found : std::exchange(found_, {})) {
    (found.goes_as_it_is ? to_confirm_ : to_level_).push_back(std::move(found));
  }
  found_bytes_ = 0;
}

bool Reaper::StartBatch(OpContext& context, std::deque<Found>* keys, bool removes) {
  if (keys->empty() || batches_ == kBatchesMax) return false;
  std::vector<Found> batch;
  size_t bytes = 0;
  do {
    bytes += keys->front().charged();
    batch.push_back(std::move(keys->front()));
    keys->pop_front();
  } while (!keys->empty() && keys->front().owners == batch.front().owners &&
           batch.size() < wire::kSweepKeysMax && bytes < kBatchBytesMax);
  ++batches_;
  setting_.errands.Begin<Batch>(*this, std::move(batch), removes).Start(context);
  return true;
}

bool Reaper::StartRow(OpContext& context) {
  if (to_level_.empty() || rows_ == kRowsMax) return false;
  if (!context.budget.Take(context.now.monotonic, to_level_.front().charged())) return false;
  Found next = std::move(to_level_.front());
  to_level_.pop_front();
  ++rows_;
  setting_.errands.Begin<Row>(*this, std::move(next)).Begin(context);
  return true;
}

void Reaper::DoubtClock(bool doubts) {
  if (std::exchange(clock_is_uncertain_, doubts) || !doubts) return;
  GiveUp();
  to_release_.clear();
  mode_ = Mode::kWaiting;
}

void Reaper::OnPeerDown(PeerIndex peer) {
  if ((step_ == Step::kAsking || step_ == Step::kFencing) && setting_.topology.IsMember(peer)) {
    GiveUp();
  }
}

uint32_t Reaper::PartitionOf(const Found& found) const {
  return setting_.topology.layout().PartitionOf({storage::TokenOfKey(found.key)}).value;
}

void Reaper::OnQuietReply(PeerIndex from, const wire::QuietReply& reply) {
  if (reply.op != round_ || (step_ != Step::kAsking && step_ != Step::kFencing)) return;
  if (awaited_.erase(from) == 0) return;
  std::vector<uint64_t> epochs = reply.epochs;
  epochs.resize(partitions_.size());
  const std::vector<uint64_t>& before = epochs_.try_emplace(from, epochs).first->second;
  for (size_t i = 0; i < epochs.size(); ++i) {
    if (epochs[i] == 0 || epochs[i] != before[i]) refused_.insert(partitions_[i]);
  }
  last_confirmed_ = std::max(last_confirmed_, reply.removal_round);
}

wire::QuietRequest Reaper::Ask(OpContext& context, Step step, uint64_t removal_round) {
  const Topology& topology = setting_.topology;
  step_ = step;
  const int64_t wall = context.now.wall.time_since_epoch().count();
  round_ = std::max(round_ + 1, static_cast<uint64_t>(std::max<int64_t>(wall, 1)));
  give_up_at_ = context.now.monotonic + kRoundMax;
  const wire::QuietRequest request{.op = round_,
                                   .version = topology.newest().version(),
                                   .fence = step == Step::kFencing,
                                   .round_floor = round_floor_,
                                   .partitions = partitions_,
                                   .removal_round = removal_round,
                                   .urgent = is_full_};
  awaited_ = {kSelf};
  for (const PeerIndex other : topology.others()) {
    awaited_.insert(other);
    context.Send(other, request);
  }
  return request;
}

void Reaper::HoldUpRefused(MonotonicTime now) {
  if (refused_.empty()) return;
  for (const uint32_t partition : refused_) {
    hold_ups_.try_emplace(partition, HoldUp{now, now}).first->second.retry_at = now + RetryPause();
  }
  for (Found& found : std::exchange(level_, {})) {
    refused_.contains(PartitionOf(found)) ? FindAgain(found) : level_.push_back(std::move(found));
  }
  refused_.clear();
}

std::optional<wire::QuietRequest> Reaper::Tick(OpContext& context, bool may_reap) {
  may_reap_ = may_reap;
  if (step_ == Step::kIdle) return std::nullopt;
  if (!may_reap || !AllAreHere(context) || clock_is_uncertain_) {
    GiveUp();
    return std::nullopt;
  }
  if (step_ != Step::kLevelling) {
    HoldUpRefused(context.now.monotonic);
  } else if (!to_confirm_.empty() || !to_level_.empty() || batches_ + rows_ > 0) {
    return std::nullopt;
  }
  if (level_.empty()) {
    step_ = Step::kIdle;
    return std::nullopt;
  }
  if (step_ == Step::kLevelling) {
    std::set<uint32_t> partitions;
    for (const Found& found : level_) partitions.insert(PartitionOf(found));
    partitions_.assign(partitions.begin(), partitions.end());
    epochs_.clear();
    refused_.clear();
    return Ask(context, Step::kAsking, 0);
  }
  if (context.now.monotonic >= give_up_at_) {
    GiveUp();
    // Or all that is due would be found in vain while some member does not answer.
    scan_at_ = context.now.monotonic + RetryPause();
  } else if (awaited_.empty() && step_ == Step::kFencing) {
    Remove(context);
  } else if (awaited_.empty()) {
    // Every member has answered with the tombstones on its disk, so any older disk has less.
    // The id of the question is the time, which tells that disk what was written after the round.
    const uint64_t number = std::max(last_confirmed_ + 1, round_);
    return Ask(context, Step::kFencing, number);
  }
  return std::nullopt;
}

void Reaper::Remove(OpContext& context) {
  for (const Found& found : level_) {
    hold_ups_.erase(PartitionOf(found));
    context.counters.Add(Count::kReaped);
    if (found.expired) context.counters.Add(Count::kKeysExpired);
  }
  to_remove_ = std::exchange(level_, {});
  step_ = Step::kIdle;
}

// Rounds fail for passing reasons, so the key does not wait for its next regular visit.
void Reaper::FindAgain(const Found& found) {
  scan_.Note({storage::TokenOfKey(found.key), found.kind, WallTime()});
}

void Reaper::GiveUp() {
  for (std::deque<Found>* keys : {&found_, &to_confirm_, &to_level_, &level_}) {
    for (const Found& found : std::exchange(*keys, {})) FindAgain(found);
  }
  found_bytes_ = 0;
  of_next_round_.clear();
  // What is under way adds to `level_`, which no round that has begun may see.
  step_ = batches_ + rows_ == 0 ? Step::kIdle : Step::kLevelling;
}

}  // namespace eddy::node
