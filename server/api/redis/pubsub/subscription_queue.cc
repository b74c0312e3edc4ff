#include "server/api/redis/pubsub/subscription_queue.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/hash.h"
#include "node/features/commands/write_size.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_error.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

constexpr Duration kPlaceRetryPause = std::chrono::milliseconds(50);
constexpr size_t kBytesAroundWaitingName = 256;

// Channels and patterns are counted together.
size_t CountForConfirmation(const RespChannels& channels, const RespClient* client,
                            SubscriptionKind kind) {
  const size_t sharded = channels.CountOf(client, SubscriptionKind::kSharded);
  return kind == SubscriptionKind::kSharded ? sharded : channels.CountOf(client) - sharded;
}

}  // namespace

const SubscriptionQueue::Waiting* SubscriptionQueue::Find(const RespClient& client) const {
  const auto found = waiting_.find(client.id);
  return found == waiting_.end() ? nullptr : &found->second;
}

size_t SubscriptionQueue::BytesOf(const RespClient& client) const {
  const Waiting* const waiting = Find(client);
  return waiting == nullptr ? 0 : waiting->bytes;
}

bool SubscriptionQueue::UsesLog(uint32_t database) const {
  return clients_.logged_databases[database] && !clients_.closed_databases[database];
}

bool SubscriptionQueue::LacksInterest(const Change& change) const {
  const ShardInterest& interest = clients_.channels().interest();
  return change.subscribes && change.kind == SubscriptionKind::kSharded &&
         !std::ranges::all_of(change.names,
                              [&](const std::string& name) { return interest.Receives(name); });
}

bool SubscriptionQueue::HasToWait(const RespCall& call, const Change& change) const {
  if (IsWaiting(call.client)) return true;
  // The messages of Sentinel come from this node.
  const bool is_for_sentinel = change.kind == SubscriptionKind::kChannel && !change.names.empty() &&
                               std::ranges::all_of(change.names, RespSentinel::IsEventChannel);
  if (is_for_sentinel || call.client.port == RespPort::kSentinel) return false;
  if (!change.subscribes) {
    return UsesLog(call.client.database) && clients_.IsSubscriber(call.client);
  }
  return UsesLog(call.client.database) || LacksInterest(change) ||
         clients_.channels().counts().HasGranted(call.front.now().monotonic);
}

void SubscriptionQueue::Run(const RespCall& call, SubscriptionKind kind, bool subscribes) {
  // A confirmation is a push, which CLIENT REPLY does not suppress.
  call.pipeline.set_silent(false);
  Change change{.client = &call.client,
                .authority = call.options.authority,
                .command = &call.command,
                .kind = kind,
                .subscribes = subscribes,
                .names = {call.arguments.begin() + 1, call.arguments.end()}};
  if (HasToWait(call, change)) return Enqueue(call, std::move(change));
  RespWriter writer = call.pipeline.Answer();
  Apply(&call.front, change, &writer);
}

uint64_t SubscriptionQueue::NewGroupId(Front* front) {
  if (last_group_ == 0) {
    const auto started = static_cast<uint64_t>(front->now().wall.time_since_epoch().count());
    last_group_ = Hash64(front->Status().node.ToHex(), started);
  }
  return ++last_group_ | SubscriberCounts::kGroupBit;
}

void SubscriptionQueue::Enqueue(const RespCall& call, Change change) {
  RespChannels& channels = clients_.channels();
  Database& database = databases_[call.client.database];
  database.front = &call.front;
  if (!database.next) database.next = Group{.id = NewGroupId(&call.front)};
  Waiting& waiting = waiting_[call.client.id];

  std::vector<std::string> names = change.names;
  if (names.empty()) {
    names = channels.Of(&call.client, change.kind);
    for (const auto& [name, has] : waiting.will_have) {
      if (name.first == change.kind) names.push_back(name.second);
    }
  }
  for (std::string& name : names) {
    change.bytes += 2 * name.size() + kBytesAroundWaitingName;
    const bool has = channels.Has(&call.client, change.kind, name);
    bool& will_have = waiting.will_have.try_emplace({change.kind, name}, has).first->second;
    if (std::exchange(will_have, change.subscribes) == change.subscribes) continue;
    channels.counts().Change(change.kind, name, change.subscribes ? 1 : -1, database.next->id);
    if (change.kind == SubscriptionKind::kSharded) channels.interest().Add(name);
    change.announced.push_back(std::move(name));
  }
  ++waiting.changes;
  waiting.bytes += change.bytes;
  change.finish = call.pipeline.AnswerLater();
  database.next->changes.push_back(std::move(change));
}

void SubscriptionQueue::Withdraw(const Change& change, uint64_t group) {
  RespChannels& channels = clients_.channels();
  for (const std::string& name : change.announced) {
    channels.counts().Change(change.kind, name, change.subscribes ? -1 : 1, group);
    if (change.kind == SubscriptionKind::kSharded) channels.interest().Remove(name);
  }
  const auto waiting = waiting_.find(change.client->id);
  waiting->second.bytes -= change.bytes;
  if (--waiting->second.changes == 0) waiting_.erase(waiting);
}

void SubscriptionQueue::Leave(const RespClient& client) {
  if (!IsWaiting(client)) return;
  Database& database = databases_.at(client.database);
  const auto is_own = [&](const Change& change) { return change.client == &client; };
  for (std::optional<Group>* const group : {&database.current, &database.next}) {
    if (!*group) continue;
    for (const Change& change : (*group)->changes) {
      if (is_own(change)) Withdraw(change, (*group)->id);
    }
    std::erase_if((*group)->changes, is_own);
  }
}

SubscriptionQueue::Group* SubscriptionQueue::Current(uint32_t database, uint64_t id) {
  const auto found = databases_.find(database);
  if (found == databases_.end()) return nullptr;
  std::optional<Group>& current = found->second.current;
  return current && current->id == id ? &*current : nullptr;
}

void SubscriptionQueue::Announce(MonotonicTime now) {
  std::erase_if(databases_,
                [](const auto& each) { return !each.second.current && !each.second.next; });
  RespChannels& channels = clients_.channels();
  for (auto& [number, database] : databases_) {
    if (database.current) continue;
    database.current = std::exchange(database.next, std::nullopt);
    Group& group = *database.current;
    group.announced_at = now;
    // A peer that misses the end of a subscription only sends a message in vain.
    if (std::ranges::any_of(group.changes, &Change::subscribes)) {
      group.announcement = channels.counts().Announce(now);
    }
    group.awaits_interest = std::ranges::any_of(
        group.changes, [this](const auto& each) { return LacksInterest(each); });
    if (!group.awaits_interest) continue;
    channels.interest().WhenAnnounced(now, [this, in = number, id = group.id] {
      if (Group* const announced = Current(in, id)) announced->awaits_interest = false;
    });
  }
}

void SubscriptionQueue::Advance(MonotonicTime now) {
  for (auto& [number, database] : databases_) {
    if (!database.current) continue;
    const Group& group = *database.current;
    if (group.awaits_interest || !clients_.channels().counts().IsKnown(group.announcement, now)) {
      continue;
    }
    if (group.is_requested || now < group.retries_at) continue;
    const bool may_get_place = UsesLog(number) && !group.changes.empty() &&
                               now < group.announced_at + kRetriedFor &&
                               database.front->HasQuorum(node::BucketTable::RedisBucket(number));
    may_get_place ? RequestPlace(number) : Finish(number, /*has_place=*/false);
  }
}

void SubscriptionQueue::RequestPlace(uint32_t database) {
  Front* const front = databases_.at(database).front;
  Group& group = *databases_.at(database).current;
  group.is_requested = true;
  RespProgram program;
  program.database = database;
  program.subscriptions = group.id;
  // With a key of its own it shares no run with messages, which could be run again behind it.
  wire::ClientRequest request = RespRequestOf(program, {std::string(kChannel)});
  node::ForbidGrowth(&request);
  front->Submit(
      std::move(request), [this, front, database, id = group.id](const wire::ClientReply& reply) {
        // The marker precedes the reply, so a group that is still here has got none.
        Group* const failed = Current(database, id);
        if (failed == nullptr) return;
        if (reply.error &&
            (!RespIsTemporary(*reply.error) || reply.error->reason == Reason::kDiskFull)) {
          return Finish(database, /*has_place=*/false);
        }
        failed->is_requested = false;
        failed->retries_at = front->now().monotonic + kPlaceRetryPause;
      });
}

wire::Publication SubscriptionQueue::MarkerOf(uint64_t group) {
  wire::Publication marker{.channel = std::string(kChannel), .message = {}, .sharded = true};
  AppendBigEndian64(&marker.message, group);
  return marker;
}

void SubscriptionQueue::TakeMarker(const wire::Publication& marker) {
  const uint64_t id = ByteReader(marker.message).BigEndian64();
  clients_.channels().counts().NotePlaced(id);
  for (const auto& [number, database] : databases_) {
    if (Current(number, id) != nullptr) return Finish(number, /*has_place=*/true);
  }
}

void SubscriptionQueue::Finish(uint32_t database, bool has_place) {
  Database& queue = databases_.at(database);
  Group group = *std::exchange(queue.current, std::nullopt);
  if (!has_place && UsesLog(database)) unordered_ += group.changes.size();
  for (Change& change : group.changes) {
    // The rights may have changed while it waited.
    std::vector<std::string_view> words = {change.command->name};
    words.insert(words.end(), change.names.begin(), change.names.end());
    const std::string denied =
        RespDenial(change.authority, RespAskerOf(*change.client), *change.command, words);
    change.finish([&](RespWriter* writer) {
      denied.empty() ? Apply(queue.front, change, writer) : writer->Error(denied);
    });
    Withdraw(change, group.id);
  }
}

void SubscriptionQueue::Apply(Front* front, const Change& change, RespWriter* writer) {
  RespChannels& channels = clients_.channels();
  const auto confirm = [&](const std::string* name) {
    writer->Push(3);
    writer->Bulk(change.command->LowerName());
    name != nullptr ? writer->Bulk(*name) : writer->Null();
    writer->Integer(
        static_cast<int64_t>(CountForConfirmation(channels, change.client, change.kind)));
  };
  const std::vector<std::string> names =
      change.names.empty() ? channels.Of(change.client, change.kind) : change.names;
  if (names.empty()) confirm(nullptr);
  for (const std::string& name : names) {
    if (change.subscribes) {
      channels.Subscribe(change.client, change.kind, name);
      clients_.sentinel().NoteSubscription(front, name);
    } else {
      channels.Unsubscribe(change.client, change.kind, name);
    }
    confirm(&name);
  }
}

}  // namespace eddy::server
