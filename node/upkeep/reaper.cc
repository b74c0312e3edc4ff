#include "node/upkeep/reaper.h"

#include <algorithm>
#include <utility>

#include "base/words.h"
#include "model/record/record.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/elements.h"
#include "node/requests/inbox.h"
#include "node/upkeep/partition_page.h"
#include "ring/partition.h"
#include "storage/key.h"
#include "storage/record_codec.h"
#include "storage/voted.h"

namespace eddy::node {

namespace {

// Whether each sibling expires by itself.
bool AllExpire(const lattice::Record& record, WallTime at) {
  return std::ranges::all_of(
      record.siblings(), [&](const lattice::Sibling& sibling) { return sibling.ExpiredAt(at); });
}

bool GoesAsItIs(std::string_view encoded) {
  const auto record = storage::DecodeRecord(encoded);
  // Of a moment so late that only what never expires is left.
  return record && AllExpire(*record, lattice::Sibling::kNever - std::chrono::milliseconds(1));
}

}  // namespace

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
  Progress OnReadReply(OpContext&, PeerIndex from, wire::ReadReply reply) override {
    const size_t owner = PlaceOf(from);
    if (owner == steps_.size() || steps_[owner] != Step::kReading) return Progress::kUnderWay;
    // Another record is one with something alive in it.
    return reply.same && !reply.error ? Holds(owner) : Progress::kFailed;
  }
  Progress OnStore(OpContext& context, storage::StoreResult result) override {
    if (!result.record) return Progress::kFailed;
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
    return same ? Holds(self) : Progress::kFailed;
  }
  Progress OnPeerDown(OpContext&, PeerIndex down) override {
    return PlaceOf(down) != steps_.size() ? Progress::kFailed : Progress::kUnderWay;
  }
  Progress OnTick(OpContext& context) override {
    return context.now.monotonic >= give_up_at_ ? Progress::kFailed : Progress::kUnderWay;
  }

  void Ended(OpContext& context, bool level) override {
    context.budget.Return(found_.charged());
    --reaper_.levelling_;
    if (!level) return;
    if (!GoesAsItIs(tombstone_)) return reaper_.Empty(context, std::move(found_), tombstone_);
    reaper_.level_.push_back(
        {std::move(found_.key), std::move(tombstone_), std::move(found_.owners)});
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
  Progress Holds(size_t owner) {
    steps_[owner] = Step::kLevel;
    const bool all = std::ranges::all_of(steps_, [](Step step) { return step == Step::kLevel; });
    return all ? Progress::kDone : Progress::kUnderWay;
  }

  Reaper& reaper_;
  Found found_;
  std::string tombstone_;    // encoded; empty until it was read
  std::vector<Step> steps_;  // by owner
  MonotonicTime give_up_at_;
};

// Reads the key from the members that do not own it, and then from the owners. In that order,
// because a hint is removed only after its owner has stored it, and so is seen in one of the two.
class Reaper::ExpiredRow final : public Errand {
 public:
  ExpiredRow(Reaper& reaper, Found found) : reaper_(reaper), found_(std::move(found)) {}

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
    context.budget.Return(found_.charged());
    --reaper_.being_released_;
    if (all_agree) reaper_.Empty(context, std::move(found_), record_);
  }
  void GivenUp(OpContext& context) override { context.budget.Return(found_.charged()); }
  bool CarriesRecords() const override { return true; }

 private:
  void Ask(OpContext& context, PeerIndex member) {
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
  MonotonicTime give_up_at_;
  bool asks_owners_ = false;
  std::vector<PeerIndex> awaited_;
  lattice::Record elsewhere_;  // what the members that are not owners hold
  std::string record_;         // encoded; empty until it was read
};

void Reaper::Empty(OpContext& context, Found found, std::string_view encoded) {
  if (storage::IsVoted(encoded)) return expired_.push_back(std::move(found.key));
  lattice::Record record = *storage::DecodeRecord(encoded);
  record.Delete(record.context());
  const std::string empty = storage::EncodeRecord(record);
  for (const PeerIndex owner : found.owners) {
    if (owner == kSelf) {
      context.effects.verbs.push_back(storage::StoreVerb{.id = kNobodyWaits,
                                                         .key = found.key,
                                                         .action = storage::JoinVerb{empty},
                                                         .background = true});
    } else {
      context.Send(
          owner, wire::WriteRequest{.op = 0,
                                    .key = found.key,
                                    .record = empty,
                                    .durability = static_cast<uint8_t>(storage::Durability::kSync),
                                    .budget = kRoundMax,
                                    .background = true});
    }
  }
}

// --- What is dead

namespace {

// Whether nothing in a record has been alive since `dead_since`. Clocks differ, so what has only
// just expired is alive.
bool IsDead(std::string_view encoded, WallTime dead_since) {
  const auto record = storage::DecodeRecord(encoded);
  if (!record) return false;
  if (storage::IsVoted(encoded)) {
    // When its row is gone, the next round must have a greater number, which is a time.
    const auto voted = storage::DecodeVoted(encoded);
    if (!voted->holder.empty()) return false;
    if (Timestamp{voted->promised.number}.wall() >= dead_since) return false;
  } else if (record->empty()) {
    return false;
  }
  if (!storage::HasFields(encoded)) return AllExpire(*record, dead_since);
  return types::Elements(*record, dead_since).type() == types::Type::kNone;
}

uint64_t NoteOf(std::string_view key, const Digest& digest) { return Hash64(key, digest.low); }

}  // namespace

void Reaper::Start(OpContext& context) {
  Errands& errands = setting_.errands;
  while (!errands.full() && StartRow(context)) {
  }
  while (!errands.full() && StartExpiredRow(context)) {
  }
  if (errands.full()) return;
  if (auto verb = NextScan(context)) {
    errands.Ask(
        context, *std::move(verb),
        [this](OpContext& now, storage::StoreResult result) { OnScanned(now, std::move(result)); },
        Errands::Lasts::kForAny);
  }
}

void Reaper::Follow() {
  GiveUp();
  found_.clear();
  levelling_ = 0;
  to_release_.clear();
  being_released_ = 0;
  release_wanted_ = release_wanted_ || (passing_ && releasing_);
  passing_ = false;
  outdated_ = scanning_;
}

bool Reaper::AllAreHere(const OpContext& context) const {
  return std::ranges::all_of(setting_.topology.others(),
                             [&](PeerIndex other) { return context.peers.Reachable(other); });
}

std::optional<storage::StoreVerb> Reaper::NextScan(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (step_ != Step::kReading || scanning_ || !setting_.topology.settled() ||
      to_release_.size() >= kBatchMax || (!passing_ && !PassIsDue(now))) {
    return std::nullopt;
  }
  if (!std::exchange(passing_, true)) {
    noting_dead_ = after_ > Duration{} && now >= reap_at_;
    releasing_ = !noting_dead_ && std::exchange(release_wanted_, false);
    noting_.clear();
    shown_.clear();
    tended_.clear();
    partition_ = 0;
    from_.clear();
  }
  if (!context.budget.Take(now, kPageBytes)) return std::nullopt;
  scanning_ = true;
  return PartitionPage(partition_, partition_bits_, from_, kPageRows, kPageBytes);
}

bool Reaper::MayGo(OpContext& context, const std::string& key, const std::string& record,
                   const std::string& next, WallTime dead_since) {
  const bool dead = IsDead(record, dead_since);
  if (!storage::DecodeKey(key)->IsChunk()) {
    if (!storage::HasChunks(record)) return dead;
    const auto root = storage::DecodeRecord(record);
    const bool shows = root && types::ChunkedKey::ShowsChunks(*root, dead_since);
    if (shows) shown_ = key;
    // Without it nobody would find them.
    return dead && !shows && !storage::IsChunkOf(next, key);
  }
  std::string own = storage::KeyWithoutChunk(key);
  if (!dead && own != shown_ && own != tended_) {
    tended_ = std::move(own);
    context.inbox.large.push_back(
        {.coordination = {.key = tended_}, .words = PackWords({&types::kTend, 1})});
  }
  return dead;
}

void Reaper::OnScanned(OpContext& context, storage::StoreResult result) {
  scanning_ = false;
  size_t used = 0;
  if (std::exchange(outdated_, false)) return context.budget.Return(kPageBytes, used);
  const bool all_are_here = AllAreHere(context);
  for (size_t at = 0; at < result.rows.size(); ++at) {
    storage::ScannedRow& row = result.rows[at];
    const std::string& next = at + 1 < result.rows.size() ? result.rows[at + 1].key : result.next;
    used += row.key.size() + row.bytes;
    const auto key = storage::DecodeKey(row.key);
    if (!key) continue;
    if (!row.record) {
      context.Check(std::move(row.key));
      continue;
    }
    if (releasing_ && all_are_here) NoteIfExpired(context, &row, next);
    if (!noting_dead_) continue;
    const BucketProperties& bucket = setting_.buckets.Find(key->bucket);
    const Duration age = std::max<Duration>(after_, bucket.reap_age);
    if (!MayGo(context, row.key, *row.record, next,
               context.now.wall - std::chrono::duration_cast<std::chrono::milliseconds>(age))) {
      continue;
    }
    std::vector<PeerIndex> owners =
        setting_.topology.Owners(ring::PartitionId{partition_}, bucket.replicas());
    if (std::ranges::find(owners, kSelf) == owners.end()) continue;
    const auto before = std::ranges::count_if(owners, [&](PeerIndex owner) {
      return context.peers.IdOf(owner) < context.peers.IdOf(kSelf);
    });
    const uint64_t note = NoteOf(row.key, row.digest);
    const auto known = std::ranges::lower_bound(noted_, note, {}, &Note::of);
    const bool seen = known != noted_.end() && known->of == note;
    // It stays noted, since this may come to nothing.
    if (noting_.size() < kNotedMax) noting_.push_back({note, seen ? known->passes + 1 : 1});
    // A pass begins `after_` behind the one before.
    const auto ages = (age + after_ - Duration(1)) / after_;
    if (!all_are_here || !seen || std::cmp_less(known->passes, before + ages)) continue;
    found_.push_back({std::move(row.key), row.digest, row.bytes, std::move(owners)});
  }
  context.budget.Return(kPageBytes, std::min(used, kPageBytes));
  from_ = std::move(result.next);
  if (from_.empty()) ++partition_;
  if (partition_ == ring::PartitionCount(partition_bits_)) EndPass(context.now.monotonic);
  if (found_.size() >= kBatchMax || (!passing_ && !found_.empty())) step_ = Step::kLevelling;
}

void Reaper::NoteIfExpired(OpContext& context, storage::ScannedRow* row, const std::string& next) {
  if (!MayGo(context, row->key, *row->record, next, context.now.wall - kReleaseAfter)) return;
  if (storage::DecodeOutline(*row->record)->siblings().empty()) return;
  const BucketProperties& bucket = setting_.buckets.Find(storage::DecodeKey(row->key)->bucket);
  std::vector<PeerIndex> owners =
      setting_.topology.Owners(ring::PartitionId{partition_}, bucket.replicas());
  if (std::ranges::find(owners, kSelf) == owners.end()) return;
  to_release_.push_back({std::move(row->key), row->digest, row->bytes, std::move(owners)});
}

bool Reaper::StartExpiredRow(OpContext& context) {
  if (to_release_.empty() || being_released_ == kRowsMax) return false;
  if (!context.budget.Take(context.now.monotonic, to_release_.front().charged())) return false;
  Found next = std::move(to_release_.front());
  to_release_.pop_front();
  ++being_released_;
  setting_.errands.Begin<ExpiredRow>(*this, std::move(next)).Begin(context);
  return true;
}

bool Reaper::releases_expired() const {
  return setting_.topology.settled() && (release_wanted_ || (passing_ && releasing_) ||
                                         !to_release_.empty() || being_released_ > 0);
}

bool Reaper::PassIsDue(MonotonicTime now) const {
  return release_wanted_ || (after_ > Duration{} && now >= reap_at_) ||
         (scrub_period_ > Duration{} && now >= scrub_at_);
}

void Reaper::EndPass(MonotonicTime now) {
  passing_ = false;
  scrub_at_ = now + scrub_period_;
  if (!noting_dead_) return;
  reap_at_ = now + after_;
  noted_ = std::exchange(noting_, {});
  std::ranges::sort(noted_, {}, &Note::of);
}

// --- The rounds

bool Reaper::StartRow(OpContext& context) {
  if (step_ != Step::kLevelling || found_.empty() || levelling_ == kRowsMax) return false;
  if (!context.budget.Take(context.now.monotonic, found_.front().charged())) return false;
  Found next = std::move(found_.front());
  found_.pop_front();
  ++levelling_;
  setting_.errands.Begin<Row>(*this, std::move(next)).Begin(context);
  return true;
}

void Reaper::OnPeerDown(PeerIndex peer) {
  if ((step_ == Step::kAsking || step_ == Step::kFencing) && epochs_.contains(peer)) GiveUp();
}

void Reaper::OnQuietReply(PeerIndex from, uint64_t id, std::optional<uint64_t> epoch) {
  if (id != round_ || (step_ != Step::kAsking && step_ != Step::kFencing)) return;
  const auto asked = epochs_.find(from);
  if (asked == epochs_.end()) return;
  asked->second = epoch;
  const bool changed = step_ == Step::kFencing && epoch && *epoch != epochs_before_[from];
  refused_ |= !epoch || changed;
}

void Reaper::BeginRound(OpContext& context, Step step) {
  const Topology& topology = setting_.topology;
  step_ = step;
  const int64_t wall = context.now.wall.time_since_epoch().count();
  round_ = std::max(round_ + 1, static_cast<uint64_t>(std::max<int64_t>(wall, 1)));
  give_up_at_ = context.now.monotonic + kRoundMax;
  refused_ = false;
  epochs_.clear();
  epochs_[kSelf];
  for (const PeerIndex other : topology.others()) {
    epochs_[other];
    context.Send(other, wire::QuietRequest{.op = round_,
                                           .version = topology.newest().version(),
                                           .fence = step == Step::kFencing});
  }
}

std::optional<Reaper::Begun> Reaper::Tick(OpContext& context, std::optional<uint64_t> epoch) {
  if (step_ == Step::kReading) return std::nullopt;
  if (!epoch || !AllAreHere(context)) {
    GiveUp();
    return std::nullopt;
  }
  if (step_ == Step::kLevelling) {
    if (!found_.empty() || levelling_ > 0) return std::nullopt;
    if (level_.empty()) {
      step_ = Step::kReading;
      return std::nullopt;
    }
    BeginRound(context, Step::kAsking);
    OnQuietReply(kSelf, round_, epoch);
    return std::nullopt;
  }
  if (refused_ || context.now.monotonic >= give_up_at_) {
    GiveUp();
    return std::nullopt;
  }
  const bool all =
      std::ranges::all_of(epochs_, [](const auto& said) { return said.second.has_value(); });
  if (!all) return std::nullopt;
  if (step_ == Step::kFencing) {
    Remove(context);
    return std::nullopt;
  }
  epochs_before_.clear();
  for (const auto& [member, said] : epochs_) epochs_before_[member] = *said;
  BeginRound(context, Step::kFencing);
  return Begun{round_, setting_.topology.newest().version()};
}

void Reaper::Remove(OpContext& context) {
  for (const Level& row : level_) {
    context.counters.Add(Count::kReaped);
    for (const PeerIndex owner : row.owners) {
      if (owner == kSelf) {
        context.effects.verbs.push_back(storage::StoreVerb{
            .id = kNobodyWaits,
            .key = row.key,
            .durability = storage::Durability::kOs,
            .action = storage::RemoveVerb{storage::RecordDigest(row.tombstone)}});
      } else {
        context.Send(owner, wire::ReapRequest{.key = row.key, .tombstone = row.tombstone});
      }
    }
  }
  level_.clear();
  step_ = Step::kReading;
}

// Whatever was found is found again in the next pass.
void Reaper::GiveUp() {
  level_.clear();
  found_.clear();
  if (levelling_ == 0) step_ = Step::kReading;
}

}  // namespace eddy::node
