#include "server/api/redis/pubsub/resp_tracking.h"

#include <algorithm>
#include <functional>

#include "base/text/words.h"
#include "node/features/log/messages/log_messages.h"
#include "server/api/redis/control/resp_settings.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/programs/resp_transaction.h"
#include "server/api/redis/resp_access.h"

namespace eddy::server {

namespace {

// With the nodes of their trees.
constexpr size_t kKeptKeyBytes = 192;
constexpr size_t kReaderBytes = 48;
// A read may show what has expired so long ago by this node's clock.
constexpr std::chrono::milliseconds kExpiredLately{1000};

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
                  std::bind_front(&RespTracking::TellOfOthersWrite, this)) {}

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
    if (touch.writes && tells_early && kept_.contains(touch.key)) Changed(touch.key);
  }
  for (const Touch& touch : touched) {
    if (!touch.reads || !MayKeep(tracker.mode, touch.key)) continue;
    tracker.databases |= 1U << call.client.database;
    tracker.read_places = call.pipeline.places();
    Remember(call.client.id, call.client.database, touch.key);
  }
  tracker.mode.opted = false;
}

void RespTracking::Remember(uint64_t id, uint32_t database, const std::string& key) {
  while (bytes_ > kBytesMax) {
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
  LookForExpiry(trackers_.at(id).front, database, key);
}

// No store changes when a key expires, so nobody would tell.
void RespTracking::LookForExpiry(Front* front, uint32_t database, const std::string& key) {
  const WallTime read_at = front->now().wall;
  const auto take = [this, key, read_at](const wire::ClientReply& reply) {
    const WallTime at =
        reply.error ? read_at : WallTime(std::chrono::milliseconds(NumberIn(reply)));
    if (at > read_at - kExpiredLately) Expires(key, at);
  };
  front->Submit(RespSteps::Way::Command(database, key, {"PEXPIRETIME"}),
                [=](const wire::ClientReply& reply) {
                  constexpr int64_t kTimeOfAbsentKey = -2;
                  if (NumberIn(reply) != kTimeOfAbsentKey) return take(reply);
                  // It may have expired between the client's read and this one.
                  front->Submit(RespSteps::Way::Command(database, key, {"EDDY.EXPIRED"}), take);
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

void RespTracking::ForgetAll() {
  expiries_.clear();
  kept_.clear();
  bytes_ = 0;
  for (const auto& [id, tracker] : trackers_) {
    if (tracker.databases != 0 && !tracker.begun) Tell(id, std::nullopt);
  }
}

void RespTracking::Changed(const std::string& key, std::optional<uint32_t> database) {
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

void RespTracking::TellOfOthersWrite(const OwnWrites::Key& key) {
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
