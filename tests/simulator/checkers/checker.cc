#include "tests/simulator/checkers/checker.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/numbered_value.h"
#include "node/cluster/cluster_clock.h"
#include "node/routing/bucket.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;

// Where a code says that nothing was done. The others leave it open.
bool SaysNotDone(Code code) { return code != Code::kUnknownOutcome && code != Code::kTimeout; }

// The store stamps a put later than the values that it finds.
Timestamp StoredTimestamp(const AppliedWrite& applied) {
  const auto record = storage::DecodeOutline(applied.record);
  CHECK(record.has_value());
  const auto stored =
      std::ranges::find(record->siblings(), applied.sibling->dot, &lattice::Sibling::dot);
  return stored == record->siblings().end() ? applied.sibling->timestamp : stored->timestamp;
}

}  // namespace

Checker::Checker(World* world, const Plan& plan, const std::vector<SimKey>& keys)
    : world_(world), plan_(plan), sim_keys_(keys), operations_(1), keys_(keys.size()) {
  for (uint32_t i = 0; i < keys.size(); ++i) key_by_encoded_.emplace(keys[i].encoded, i);
}

void Checker::Fail(std::string what) {
  if (violation_.empty()) {
    world_->trace.Tell(world_->now, "BROKEN: {}", what);
    violation_ = std::move(what);
  }
}

std::string Checker::Name(uint64_t number) const {
  const Operation& operation = operations_[number];
  static constexpr std::array<std::string_view, 3> kKindNames = {"get", "put", "delete"};
  const SimKey& key = sim_keys_[operation.key.value];
  return fmt::format("{} #{} of {}/{}", kKindNames[static_cast<size_t>(operation.kind)], number,
                     plan_.buckets[key.bucket].name, key.key);
}

milliseconds Checker::WrongAtMost(VirtualTime at) const {
  const Duration drift = at.time_since_epoch() * plan_.drift_ppm_max / 1'000'000;
  return plan_.clock_skew_max + std::chrono::ceil<milliseconds>(drift);
}

WallTime Checker::Slowest(VirtualTime at) const {
  // A node that is outvoted goes by a peer's clock, which it has read late by a message's delay.
  constexpr milliseconds kTolerance = cluster::ClusterClock::kTolerance;
  const milliseconds delay = 2 * WrongAtMost(at) >= kTolerance ? kTolerance : milliseconds();
  return kWallAtStart + std::chrono::duration_cast<milliseconds>(at.time_since_epoch()) -
         WrongAtMost(at) - delay;
}

WallTime Checker::Fastest(VirtualTime at) const {
  return kWallAtStart + std::chrono::duration_cast<milliseconds>(at.time_since_epoch()) +
         WrongAtMost(at);
}

void Checker::NoteLoss(NodeIndex node, storage::Durability least) {
  for (KeyIndex key; key.value < keys_.size(); ++key.value) {
    if (BucketOf(key).durability.value_or(storage::Durability::kSync) < least) continue;
    const std::vector<NodeIndex>& walk = sim_keys_[key.value].walk;
    const auto place = static_cast<size_t>(std::ranges::find(walk, node) - walk.begin());
    ++keys_[key.value].losses[layouts_ ? layouts_->first_place(key, node) : place];
  }
}

uint64_t Checker::LossesOf(KeyIndex key, uint8_t n) const {
  uint64_t losses = 0;
  for (const auto& [place, count] : keys_[key.value].losses) {
    if (place < n || Moves(key)) losses += count;
  }
  return losses;
}

bool Checker::MeetsMove(const Operation& operation) const {
  if (!layouts_) return false;
  // A node may have restarted with older layouts meanwhile.
  const uint64_t oldest = std::min(operation.oldest_layout, layouts_->oldest_in_use());
  return layouts_->has_moved_since(operation.key, oldest);
}

uint64_t Checker::AllLossesOf(KeyIndex key) const { return LossesOf(key, UINT8_MAX); }

void Checker::ProcessLost(NodeIndex node) { NoteLoss(node, storage::Durability::kMemory); }
void Checker::PowerLost(NodeIndex node) { NoteLoss(node, storage::Durability::kOs); }
void Checker::DiskLost(NodeIndex node) { NoteLoss(node, storage::Durability::kSync); }

void Checker::RecordLost(std::string_view key) {
  ++keys_[key_by_encoded_.at(key)].rots;
  ++histories_;
}

const Checker::Write* Checker::Find(KeyIndex key, const lattice::Dot& dot) const {
  const auto found = dots_.find(dot);
  if (found == dots_.end() || found->second.first != key.value) return nullptr;
  return &keys_[key.value].writes[found->second.second];
}

std::optional<lattice::CausalContext> Checker::TokenContext(KeyIndex key,
                                                            const std::string& token) const {
  const SimKey& named = sim_keys_[key.value];
  auto context = wire::DecodeContextToken(token, plan_.buckets[named.bucket].name, named.key);
  if (!context) return std::nullopt;
  return *std::move(context);
}

void Checker::MarkReplaced(Key* key, const lattice::CausalContext& seen) {
  if (seen.empty()) return;
  std::erase_if(key->live, [&](uint32_t index) {
    Write& write = key->writes[index];
    if (seen.Covers(write.dot)) write.replaced = true;
    return write.replaced;
  });
}

// --- What clients do

void Checker::Invoked(uint64_t number, KeyIndex key, const wire::ClientRequest& request,
                      bool must_fail) {
  CHECK(number == operations_.size());
  Operation& operation = operations_.emplace_back();
  operation.key = key;
  operation.at = ++clock_;
  operation.time = world_->now;
  if (layouts_) operation.oldest_layout = layouts_->oldest_in_use();
  operation.must_fail = must_fail;
  if (must_fail) return;

  const node::BucketProperties& bucket = BucketOf(key);
  // The quorums as the documentation of a request has them, worked out here once more.
  const uint8_t n = request.quorum.n.value_or(bucket.n);
  node::Quorum& quorum = operation.quorum;
  quorum.n = static_cast<uint8_t>(std::min<size_t>(n, sim_keys_[key.value].walk.size()));
  const auto majority = static_cast<uint8_t>(quorum.n / 2 + 1);
  quorum.pr = request.quorum.pr.value_or(bucket.pr);
  quorum.pw = request.quorum.pw.value_or(bucket.pw);
  quorum.r = std::max(request.quorum.r.value_or(bucket.r.value_or(majority)), quorum.pr);
  quorum.w = std::max(request.quorum.w.value_or(bucket.w.value_or(majority)), quorum.pw);
  if (Moves(key)) quorum = {.n = 1, .r = 1, .w = 1};
  operation.losses = LossesOf(key, quorum.n);
  operation.all_losses = AllLossesOf(key);
  operation.rots = keys_[key.value].rots;
  if (operation.rots > 0 && rotten_now_) {
    operation.rots -= std::min(operation.rots, rotten_now_(key));
  }

  Key& state = keys_[key.value];
  std::string token;
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    operation.kind = Kind::kPut;
    operation.expires_at = put->expires_at;
    operation.value_bytes = static_cast<uint32_t>(put->value.size());
    token = put->context;
  } else if (const auto* remove = std::get_if<wire::DeleteAction>(&request.action)) {
    operation.kind = Kind::kDelete;
    token = remove->context;
  } else {
    operation.all_siblings = std::get<wire::GetAction>(request.action).all_siblings;
    state.reads_since.push_back(operation.at);
    return;
  }
  operation.blind = operation.kind == Kind::kPut ? !wire::HasSeenWrites(token) : token.empty();
  if (operation.blind && operation.kind == Kind::kDelete) {
    quorum.w = std::max(quorum.w, quorum.r);
    quorum.pw = std::max({quorum.pw, quorum.pr, uint8_t{1}});
    quorum.sloppy = request.quorum.sloppy.value_or(bucket.sloppy);
  }
  if (operation.blind) return;
  const auto seen = TokenContext(key, token);
  CHECK(seen.has_value());
  operation.seen = *seen;
  // From now on what it has seen may go.
  MarkReplaced(&state, operation.seen);
}

void Checker::Answered(uint64_t number, const wire::ClientReply& reply) {
  Operation& operation = operations_[number];
  ++checked_;
  if (reply.id.sequence != number) {
    return Fail(fmt::format("{}: the reply is to #{}", Name(number), reply.id.sequence));
  }
  if (operation.must_fail) {
    if (!reply.error) Fail(fmt::format("#{}: a bad request was not refused", number));
    return;
  }
  if (reply.error) {
    const bool is_read = operation.kind == Kind::kGet;
    const Code wrong = is_read ? Code::kUnknownOutcome : Code::kTimeout;
    // Who asks all replicas may ask for more than there are by now.
    const bool refused = reply.error->code == Code::kInvalidArgument && !Moves(operation.key);
    if (reply.error->code == wrong || refused) {
      return Fail(fmt::format("{}: a wrong error: {}", Name(number), reply.error->text));
    }
    if (!SaysNotDone(reply.error->code)) operation.open_outcomes = true;
    return;
  }
  const uint8_t of_quorum = operation.kind == Kind::kGet ? operation.quorum.r : operation.quorum.w;
  const uint8_t needed = Moves(operation.key) ? reply.needed : of_quorum;
  if (reply.needed != needed || reply.answered < needed) {
    return Fail(fmt::format("{}: {} of {} replicas answered, where {} are needed", Name(number),
                            reply.answered, reply.needed, needed));
  }
  const uint8_t owners = operation.kind == Kind::kGet ? operation.quorum.pr : operation.quorum.pw;
  // While lists change a reply counts where fewest are behind it.
  const bool too_few = owners > 0 &&
                       world_->rules.Checks("pr and pw are met", !MeetsMove(operation)) &&
                       reply.primaries < owners;
  if (too_few || reply.primaries > reply.answered) {
    return Fail(fmt::format("{}: {} of the {} that answered are primary replicas, where {} must be",
                            Name(number), reply.primaries, reply.answered, owners));
  }
  ++acknowledged_;
  operation.done = true;
  if (operation.kind == Kind::kGet) {
    ReadDone(number, &operation, reply);
  } else {
    WriteDone(number, &operation, reply);
  }
}

void Checker::Ended(uint64_t number) {
  Operation& operation = operations_[number];
  if (operation.kind == Kind::kGet) {
    if (!operation.must_fail) std::erase(keys_[operation.key.value].reads_since, operation.at);
    return;
  }
  operation.refused = !operation.done && !operation.open_outcomes;
  if (operation.refused && !operation.writes.empty()) {
    Fail(fmt::format("{}: reported as not done, and applied as {}", Name(number),
                     Describe(keys_[operation.key.value].writes[operation.writes[0]].dot)));
  }
}

// --- What stores do

void Checker::Applied(NodeIndex at, uint64_t life, const AppliedWrite& applied) {
  ++clock_;
  const auto named = key_by_encoded_.find(applied.key);
  if (named == key_by_encoded_.end()) return Fail("a write to a key that no client named");
  const KeyIndex key_index{named->second};
  Key& key = keys_[key_index.value];
  // A hint that comes into being is remembered since then only.
  if (applied.stands_in) ++histories_;
  lattice::CausalContext swept;
  if (applied.saw_all) {
    const auto record = storage::DecodeRecord(applied.record);
    CHECK(record.has_value());
    swept = record->context();
  }
  if (applied.sibling == nullptr) {
    if (!applied.saw_all) return;
    MarkReplaced(&key, swept);
    key.sweeps.emplace_back(clock_, std::move(swept));
    return;
  }

  const lattice::Sibling& sibling = *applied.sibling;
  const auto number = OperationOfValue(sibling.value);
  if (!number || *number >= operations_.size()) {
    return Fail(fmt::format("n{} stored a value that no client wrote, as {}", at.value,
                            Describe(sibling.dot)));
  }
  Operation& operation = operations_[*number];
  if (operation.kind != Kind::kPut || operation.key != key_index ||
      operation.value_bytes != sibling.value.size()) {
    return Fail(fmt::format("n{} stored the value of {} elsewhere", at.value, Name(*number)));
  }
  if (operation.must_fail || operation.refused) {
    Fail(fmt::format("{}: reported as not done, and then applied as {}", Name(*number),
                     Describe(sibling.dot)));
  }
  const milliseconds ttl = BucketOf(key_index).ttl;
  const bool expiry_right = operation.expires_at != lattice::Sibling::kNever || ttl.count() == 0
                                ? sibling.expires_at == operation.expires_at
                                : sibling.expires_at >= Slowest(operation.time) + ttl &&
                                      sibling.expires_at <= Fastest(world_->now) + ttl;
  if (!expiry_right) Fail(fmt::format("{}: stored with a wrong expiry", Name(*number)));

  const auto index = static_cast<uint32_t>(key.writes.size());
  if (!dots_.emplace(sibling.dot, std::pair(key_index.value, index)).second) {
    return Fail(
        fmt::format("{}: its dot {} was given before", Name(*number), Describe(sibling.dot)));
  }
  Write write{.dot = sibling.dot,
              .operation = *number,
              .timestamp = StoredTimestamp(applied),
              .expires_at = sibling.expires_at,
              .seen = operation.seen};
  // The newest dot of the key is in what the record has seen, but is not replaced: it is not listed
  // yet.
  const bool lww = BucketOf(key_index).conflict == node::Conflict::kLastWriter;
  if (operation.blind && lww && applied.saw_all) {
    MarkReplaced(&key, swept);
    write.seen = std::move(swept);
  }
  // Only attempts of one operation have equal values. The coordinator replaces those that it holds.
  if (!operation.writes.empty()) {
    const auto record = storage::DecodeRecord(applied.record);
    CHECK(record.has_value());
    for (const uint32_t attempt : operation.writes) {
      const lattice::Dot dot = key.writes[attempt].dot;
      if (key.writes[attempt].expires_at > sibling.expires_at || !record->context().Covers(dot)) {
        continue;
      }
      if (std::ranges::count(record->siblings(), dot, &lattice::Sibling::dot) > 0) {
        Fail(fmt::format("{}: stored beside its equal {}", Name(*number), Describe(dot)));
      }
      write.seen.Add({dot.actor, dot.counter - 1, dot.counter});
    }
    MarkReplaced(&key, write.seen);
  }
  // A retry that takes the place of its own earlier attempt adds no sibling.
  if (write.seen.empty()) CheckCap(*number, operation, key_index, applied);
  key.writes.push_back(std::move(write));
  key.live.push_back(index);
  if (sibling.expires_at != lattice::Sibling::kNever) key.expiring.push_back(index);

  operation.writes.push_back(index);
  // A small memory forgets who asked.
  const bool remembers = plan_.node.recent_requests_max == node::NodeOptions{}.recent_requests_max;
  const std::pair coordinator(at, life);
  if (remembers &&
      std::ranges::find(operation.coordinators, coordinator) != operation.coordinators.end()) {
    Fail(fmt::format("{}: n{} made two dots of it", Name(*number), at.value));
  }
  if (remembers && operation.writes.size() > operation.attempts) {
    Fail(fmt::format("{}: {} dots of {} attempts", Name(*number), operation.writes.size(),
                     operation.attempts));
  }
  operation.coordinators.push_back(coordinator);
}

void Checker::Raised(std::string_view encoded_key, const lattice::Sibling& put) {
  const auto named = key_by_encoded_.find(encoded_key);
  if (named == key_by_encoded_.end()) return;
  std::vector<Write>& writes = keys_[named->second].writes;
  const auto write = std::ranges::find(writes, put.dot, &Write::dot);
  if (write == writes.end() || write->timestamp == put.timestamp) return;
  const Timestamp below{put.timestamp.value - 1};
  const bool outranks_another = std::ranges::any_of(writes, [&](const Write& other) {
    return other.dot != put.dot &&
           (other.timestamp == below || std::ranges::count(other.raised, below) > 0);
  });
  if (!outranks_another) {
    Fail(fmt::format("{}: raised, but not just above another write", Name(write->operation)));
  }
  write->raised.push_back(put.timestamp);
}

// Who resolves nothing cannot make a key grow without end.
void Checker::CheckCap(uint64_t number, const Operation& operation, KeyIndex key_index,
                       const AppliedWrite& applied) {
  const WallTime at = applied.sibling->timestamp.wall();
  // One that has expired before it was written adds nothing that is shown.
  if (!operation.blind || applied.saw_all || applied.sibling->ExpiredAt(at)) return;
  const auto record = storage::DecodeRecord(applied.record);
  CHECK(record.has_value());
  const auto shown = std::ranges::count_if(
      record->siblings(), [&](const lattice::Sibling& sibling) { return !sibling.ExpiredAt(at); });
  if (std::cmp_greater(shown, BucketOf(key_index).siblings_max)) {
    Fail(fmt::format("{}: replaced nothing, and was taken as sibling number {}", Name(number),
                     shown));
  }
}

void Checker::Reaped(std::string_view encoded_key, std::string_view tombstone) {
  ++clock_;
  // The record may come into being anew.
  ++histories_;
  const auto named = key_by_encoded_.find(encoded_key);
  const auto record = storage::DecodeRecord(tombstone);
  CHECK(named != key_by_encoded_.end() && record);
  Key& key = keys_[named->second];
  for (const lattice::Sibling& sibling : record->siblings()) {
    if (!sibling.ExpiredAt(Fastest(world_->now))) {
      Fail(fmt::format("{} was reaped alive", Describe(sibling.dot)));
    }
  }
  key.reaped.Join(record->context());
  // What has expired is gone by each reader's own clock.
  if (!record->IsTombstone()) return;
  if (!key.reapings.empty() && key.reapings.back().second == record->context()) return;
  key.reapings.emplace_back(clock_, record->context());
}

}  // namespace eddy::sim
