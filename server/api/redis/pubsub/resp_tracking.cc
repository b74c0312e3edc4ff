#include "server/api/redis/pubsub/resp_tracking.h"

#include <algorithm>
#include <functional>

#include "base/hash.h"
#include "base/text/words.h"
#include "node/features/log/messages/log_messages.h"
#include "server/api/redis/control/resp_settings.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/programs/resp_transaction.h"
#include "server/api/redis/resp_access.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

// With the nodes of their trees.
constexpr size_t kKeptKeyBytes = 192;
constexpr size_t kReaderBytes = 48;
// A read may show what has expired so long ago by this node's clock.
constexpr std::chrono::milliseconds kExpiredLately{1000};
constexpr size_t kChangeHashes = 4096;

bool HasPrefixOf(const RespTrackingMode& mode, std::string_view key) {
  return std::ranges::any_of(mode.prefixes,
                             [&](const auto& each) { return key.starts_with(each); });
}

bool MayKeep(const RespTrackingMode& mode, std::string_view key) {
  switch (mode.keys) {
    case RespTrackingMode::Keys::kRead:
      return true;
    case RespTrackingMode::Keys::kOptIn:
      return mode.opted;
    case RespTrackingMode::Keys::kOptOut:
      return !mode.opted;
    case RespTrackingMode::Keys::kBroadcast:
      return HasPrefixOf(mode, key);
  }
  return true;
}

}  // namespace

RespTracking::RespTracking(const std::map<uint64_t, RespClient*>* clients,
                           const RespChannels* channels)
    : clients_(*clients),
      channels_(*channels),
      own_writes_(std::bind_front(&RespTracking::ReadDigest, this),
                  std::bind_front(&RespTracking::Invalidate, this)) {}

void RespTracking::Begin(const RespCall& call, RespTrackingMode mode) {
  if (mode.keys == RespTrackingMode::Keys::kBroadcast) broadcast_.insert(call.client.id);
  Tracker& tracker = trackers_[call.client.id];
  tracker.mode = std::move(mode);
  tracker.authority = call.options.authority;
  tracker.front = &call.front;
  Enter(call, [this](Tracker& entered, RespFinish finish) {
    if (fed_) return finish(RespWriteOk);
    entered.begun = [finish = std::move(finish)]() mutable { finish(RespWriteOk); };
  });
}

void RespTracking::Select(const RespCall& call) {
  if ((DatabasesOf(call.client) >> call.client.database & 1) != 0) return call.Ok();
  Enter(call, [](Tracker& /*entered*/, RespFinish finish) { finish(RespWriteOk); });
}

void RespTracking::Enter(const RespCall& call, Entered then) {
  const uint32_t database = call.client.database;
  auto enter = [this, database, id = call.client.id, then = std::move(then)](RespFinish finish,
                                                                             bool is_heard) {
    const auto tracker = trackers_.find(id);
    if (tracker == trackers_.end()) return;
    if (!is_heard) return clients_.at(id)->pipeline->Close();
    tracker->second.databases |= 1U << database;
    then(tracker->second, std::move(finish));
  };
  call.pipeline.RunAlone(
      [this, database, enter = std::move(enter), front = &call.front,
       has_log = call.clients.logged_databases.test(database)](RespFinish finish) {
        if (!has_log || FollowsLog(database)) return enter(std::move(finish), true);
        front->Submit(RequestForInvalidations(database),
                      [this, database, enter,
                       finish = std::move(finish)](const wire::ClientReply& reply) mutable {
                        if (!reply.error) FollowLog(database, true);
                        enter(std::move(finish), !reply.error);
                      });
      });
}

wire::ClientRequest RespTracking::RequestForInvalidations(uint32_t database) {
  return {.bucket = node::BucketTable::RedisBucket(database),
          .action = wire::GetAction{.words = PackWords({&node::kTrackCommand, 1})}};
}

void RespTracking::FollowLog(uint32_t database, bool follows) {
  if (follows == FollowsLog(database)) return;
  logs_ ^= 1U << database;
  last_change_of_all_ = ++changes_;
  // A change that is still on its way from the former source is ignored.
  for (const auto& [id, tracker] : trackers_) {
    if (tracker.databases == 0 || tracker.begun) continue;
    if ((tracker.databases >> database & 1) != 0 || broadcast_.contains(id)) Tell(id, std::nullopt);
  }
}

std::optional<uint32_t> RespTracking::LogNamed(std::string_view bucket) const {
  for (uint32_t database = 0; (logs_ >> database) != 0; ++database) {
    if (FollowsLog(database) && node::BucketTable::RedisBucket(database) == bucket) return database;
  }
  return std::nullopt;
}

uint32_t RespTracking::DatabasesOf(const RespClient& client) const {
  const auto found = trackers_.find(client.id);
  return found == trackers_.end() ? 0 : found->second.databases;
}

bool RespTracking::DependsOnLog(const RespClient& client) const {
  const uint32_t used = DatabasesOf(client);
  return (used & logs_) != 0 || (used != 0 && logs_ != 0 && broadcast_.contains(client.id));
}

void RespTracking::End(const RespClient& client) {
  broadcast_.erase(client.id);
  trackers_.erase(client.id);
  if (trackers_.empty()) ForgetAll();
}

RespTrackingMode* RespTracking::ModeOf(const RespClient& client) {
  const auto found = trackers_.find(client.id);
  return found == trackers_.end() ? nullptr : &found->second.mode;
}

void RespTracking::Note(const RespCall& call) {
  const auto found = trackers_.find(call.client.id);
  if (found == trackers_.end() || call.command.name == "CLIENT|CACHING") return;
  Tracker& tracker = found->second;
  const bool may_block = std::exchange(tracker.begins_wait, false);
  const RespTransaction* const transaction = call.client.transaction.get();
  if (transaction != nullptr && transaction->spoilt) return;
  const bool reads_only = (call.command.flags & RespCommand::kReadOnly) != 0;
  const bool is_script = RespIsScript(call.command);
  for (const RespKey& key : RespKeysOf(call.command, call.arguments)) {
    tracker.touched.push_back(
        {.key = std::string(key.key),
         .reads = reads_only || is_script,
         .writes = is_script ? !reads_only : key.touch != access::Touch::kReads});
  }
  if (transaction != nullptr && transaction->open) return;
  const std::vector<Touch> touched = std::exchange(tracker.touched, {});
  // Ahead of the owners' word, so that a client reads its own writes. A log's invalidations
  // precede its replies anyway.
  const bool tells_early = !tracker.mode.no_loop && !FollowsLog(call.client.database);
  for (const Touch& touch : touched) {
    // A digested script tells with its reply, and only if it has changed the key.
    const bool is_digested =
        is_script && own_writes_.IsOpen({call.client.id, call.client.database, touch.key});
    if (touch.writes && tells_early && !is_digested && kept_.contains(touch.key))
      Changed(touch.key);
  }
  for (const Touch& touch : touched) {
    if (!touch.reads || !MayKeep(tracker.mode, touch.key)) continue;
    tracker.databases |= 1U << call.client.database;
    if (!may_block) tracker.read_places = call.pipeline.places();
    Remember(call.client.id, call.client.database, touch.key);
    if (may_block) tracker.awaited.emplace(touch.key, false);
  }
  tracker.mode.opted = false;
}

void RespTracking::BeginWait(const RespClient& client) {
  const auto tracker = trackers_.find(client.id);
  if (tracker == trackers_.end()) return;
  tracker->second.begins_wait = true;
  tracker->second.awaited.clear();
}

void RespTracking::EndWait(uint64_t id) {
  const auto tracker = trackers_.find(id);
  if (tracker == trackers_.end()) return;
  // The client would keep a reply that has come after the invalidation of its key.
  for (const auto& [key, was_told] : std::exchange(tracker->second.awaited, {})) {
    if (was_told) Tell(id, key);
  }
}

std::optional<RespTracking::ScriptStart> RespTracking::BeginScript(const RespCall& call) {
  const auto found = trackers_.find(call.client.id);
  if (found == trackers_.end()) return {};
  Tracker& tracker = found->second;
  const bool is_broadcast = tracker.mode.keys == RespTrackingMode::Keys::kBroadcast;
  if (!is_broadcast && !MayKeep(tracker.mode, {})) return {};
  // The script is about to get the next place.
  tracker.read_places = call.pipeline.places() + 1;
  last_changes_.resize(kChangeHashes);
  return ScriptStart{.client = call.client.id, .changes = changes_, .at = call.front.now().wall};
}

void RespTracking::EndScript(const ScriptStart& start, uint32_t database,
                             std::span<const std::string_view> keys) {
  const auto tracker = trackers_.find(start.client);
  if (tracker == trackers_.end()) return;
  if (keys.empty() || last_change_of_all_ > start.changes) return Tell(start.client, std::nullopt);
  const RespTrackingMode& mode = tracker->second.mode;
  for (const std::string_view key : keys) {
    if (mode.keys == RespTrackingMode::Keys::kBroadcast && !HasPrefixOf(mode, key)) continue;
    Remember(start.client, database, std::string(key), start.at);
    if (last_changes_[Hash64(key) % kChangeHashes] > start.changes) Tell(start.client, key);
  }
}

void RespTracking::Remember(uint64_t id, uint32_t database, const std::string& key,
                            std::optional<WallTime> read_at) {
  while (bytes_ > bytes_max_) {
    ++evictions_;
    const auto next = kept_.upper_bound(key);
    const std::string other = (next == kept_.end() ? kept_.begin() : next)->first;
    for (const uint64_t reader : Forget(other)) Tell(reader, other);
  }
  const auto [at, is_new] = kept_.try_emplace(key);
  if (is_new) bytes_ += kKeptKeyBytes + key.size();
  Kept& kept = at->second;
  if (kept.readers.insert(id).second) bytes_ += kReaderBytes;
  const uint32_t bit = 1U << database;
  if ((kept.databases & bit) != 0) return;
  kept.databases |= bit;
  Front* const front = trackers_.at(id).front;
  LookForExpiry(front, database, key, read_at.value_or(front->now().wall));
}

// No store changes when a key or a field expires, so nobody would tell.
void RespTracking::LookForExpiry(Front* front, uint32_t database, const std::string& key,
                                 WallTime read_at) {
  const std::string since = std::to_string((read_at - kExpiredLately).time_since_epoch().count());
  front->Submit(RespSteps::Way::Command(database, key, {"EDDY.NEXTEXPIRY", since}),
                [this, front, key, read_at](const wire::ClientReply& reply) {
                  // A large hash reports an expired field for only so long.
                  const bool is_late = front->now().wall - read_at >= kExpiredLately;
                  if (reply.error || is_late) return Expires(key, read_at);
                  const std::chrono::milliseconds next(NumberIn(reply));
                  if (next.count() > 0) Expires(key, WallTime(next));
                });
}

void RespTracking::Expires(const std::string& key, WallTime at) {
  const auto found = kept_.find(key);
  if (found == kept_.end() || found->second.expires_at <= at) return;
  expiries_.erase({std::exchange(found->second.expires_at, at), key});
  expiries_.emplace(at, found->first);
}

void RespTracking::Expire(Now now) {
  own_writes_.Expire(now.monotonic);
  while (!expiries_.empty() && expiries_.begin()->first <= now.wall) {
    const std::string key(expiries_.begin()->second);
    for (const uint64_t id : Forget(key)) Tell(id, key);
  }
}

std::set<uint64_t> RespTracking::Forget(const std::string& key) {
  const auto gone = kept_.extract(key);
  if (gone.empty()) return {};
  expiries_.erase({gone.mapped().expires_at, key});
  bytes_ -= kKeptKeyBytes + key.size() + gone.mapped().readers.size() * kReaderBytes;
  return std::move(gone.mapped().readers);
}

void RespTracking::Flushed(std::string_view bucket) {
  uint32_t bit = 0;
  for (uint32_t database = 0; database <= node::BucketTable::kStandaloneDatabase; ++database) {
    if (node::BucketTable::RedisBucket(database) == bucket) bit = 1U << database;
  }
  const auto has_used = [bit](const auto& each) { return (each.second.databases & bit) != 0; };
  if (bit == 0 || std::ranges::all_of(trackers_, has_used)) return ForgetAll();
  last_change_of_all_ = ++changes_;
  for (const auto& each : trackers_) {
    if (has_used(each) && !each.second.begun) Tell(each.first, std::nullopt);
  }
}

void RespTracking::ForgetAll() {
  last_change_of_all_ = ++changes_;
  expiries_.clear();
  kept_.clear();
  bytes_ = 0;
  for (const auto& [id, tracker] : trackers_) {
    if (tracker.databases != 0 && !tracker.begun) Tell(id, std::nullopt);
  }
}

void RespTracking::Changed(const std::string& key, std::optional<uint32_t> database) {
  if (!last_changes_.empty()) last_changes_[Hash64(key) % kChangeHashes] = ++changes_;
  const auto kept = kept_.find(key);
  const uint32_t read_in = kept == kept_.end() ? 0 : kept->second.databases;
  std::set<uint64_t> told = Forget(key);
  for (const uint64_t id : broadcast_) {
    const Tracker& tracker = trackers_.at(id);
    if (!HasPrefixOf(tracker.mode, key)) continue;
    const auto visible = RespVisible(tracker.authority, RespAskerOf(*clients_.at(id)));
    if (!visible || visible(key)) told.insert(id);
  }
  for (const uint64_t id : told) {
    const auto tracker = trackers_.find(id);
    if (tracker == trackers_.end()) continue;
    if (!database || !Hides({id, *database, key})) {
      Tell(id, key);
      // On another connection that may overtake a read, whose newer value the client then keeps.
      if (tracker->second.mode.redirect == 0 ||
          clients_.at(id)->pipeline->HasAnswered(tracker->second.read_places)) {
        continue;
      }
    }
    // It keeps the key, whose expiry may have changed.
    for (uint32_t each = 0; (read_in >> each) != 0; ++each) {
      if (((read_in >> each) & 1) != 0) Remember(id, each, key);
    }
  }
}

bool RespTracking::Hides(const OwnWrites::Key& key) {
  // A log reports a write before its reply, so a later change is another client's.
  return (!FollowsLog(key.database) || own_writes_.IsOpen(key)) && own_writes_.Hides(key);
}

void RespTracking::ReadDigest(const OwnWrites::Key& key,
                              std::function<void(const std::string&)> done) {
  const auto tracker = trackers_.find(key.client);
  if (tracker == trackers_.end()) return done({});
  tracker->second.front->Submit(
      RespSteps::Way::Command(key.database, key.name, {kDigestCommand}),
      [done = std::move(done)](const wire::ClientReply& reply) { done(reply.result); });
}

bool RespTracking::HasRead(const RespClient& client, const std::string& key) const {
  const auto kept = kept_.find(key);
  return kept != kept_.end() && kept->second.readers.contains(client.id);
}

void RespTracking::Invalidate(const OwnWrites::Key& key) {
  const auto kept = kept_.find(key.name);
  if (kept != kept_.end()) bytes_ -= kReaderBytes * kept->second.readers.erase(key.client);
  Tell(key.client, key.name);
}

void RespTracking::Fed() {
  if (std::exchange(fed_, true)) return;
  ForgetAll();
  for (auto& [id, tracker] : trackers_) {
    if (tracker.begun) std::exchange(tracker.begun, nullptr)();
  }
}

void RespTracking::Starved() {
  if (std::exchange(fed_, false)) ForgetAll();
}

void RespTracking::DisconnectAll() {
  for (const auto& [id, tracker] : trackers_) {
    RespPipeline& pipeline = *clients_.at(id)->pipeline;
    if (!pipeline.closed()) pipeline.Close();
  }
}

void RespTracking::Tell(uint64_t id, std::optional<std::string_view> key) {
  const auto tracker = trackers_.find(id);
  if (tracker == trackers_.end()) return;
  for (auto& [awaited, was_told] : tracker->second.awaited) was_told |= !key || awaited == *key;
  const uint64_t redirect = tracker->second.mode.redirect;
  const auto told = clients_.find(redirect == 0 ? id : redirect);
  if (told == clients_.end()) {
    return clients_.at(id)->pipeline->Push([&](RespWriter* writer) {
      if (writer->version() == RespVersion::k2) return;
      writer->Push(2);
      writer->Bulk("tracking-redir-broken");
      writer->Integer(static_cast<int64_t>(redirect));
    });
  }
  RespPipeline& pipeline = *told->second->pipeline;
  const bool as_message = pipeline.version() == RespVersion::k2;
  // Any other client of RESP2 would take it for a reply.
  if (as_message && channels_.CountOf(told->second) == 0) return;
  pipeline.PushBehind(redirect == 0 ? tracker->second.read_places : 0, [&](RespWriter* writer) {
    writer->Push(as_message ? 3 : 2);
    writer->Bulk(as_message ? "message" : "invalidate");
    if (as_message) writer->Bulk(kChannel);
    if (!key) return writer->Null();
    writer->Array(1);
    writer->Bulk(*key);
  });
}

}  // namespace eddy::server
