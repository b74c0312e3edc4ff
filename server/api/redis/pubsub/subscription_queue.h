// Gives SUBSCRIBE, UNSUBSCRIBE and their kin a place in the log of their client's database. The
// commands of one database that wait together form a group, and one group is under way at a time:
//
//   announced to the peers ──▶ lease holders know it ──▶ the leader publishes its id ──▶ confirmed
//
// It takes effect here when that marker arrives among the log's messages. Without a log or a
// majority, it takes effect as soon as the lease holders know it. Loop thread only.
//
// A PUBLISH skips the log only while its node holds a one-second lease on every other node's
// subscriber counts. A subscription waits until the lease holders know of it, so a silent node
// delays it by at most a second. Asking the leader would slow every PUBLISH without subscribers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/connection/resp_order.h"
#include "server/api/redis/pubsub/subscriber_counts.h"
#include "server/api/redis/resp_command.h"

namespace eddy::server {

class Authority;
class RespClients;
struct RespCall;
struct RespClient;

class SubscriptionQueue {
 public:
  // The sharded channel of the markers.
  static constexpr std::string_view kChannel = "__eddy__:subscriptions";
  // After so long, a failed request for a place is not repeated. A change of leader takes less.
  static constexpr Duration kRetriedFor = std::chrono::seconds(3);

  // Borrows the clients.
  explicit SubscriptionQueue(RespClients* clients) : clients_(*clients) {}

  // Answers the call, now or later. Until then, only such commands of its client may be parsed.
  void Run(const RespCall& call, SubscriptionKind kind, bool subscribes);
  bool IsWaiting(const RespClient& client) const { return !waiting_.empty() && Find(client); }
  // The memory that its waiting commands take, about.
  size_t BytesOf(const RespClient& client) const;
  // Drops them.
  void Leave(const RespClient& client);

  // Once a turn: before the notices of RespChannels are sent, and after that.
  void Announce(MonotonicTime now);
  void Advance(MonotonicTime now);
  static wire::Publication MarkerOf(uint64_t group);
  void TakeMarker(const wire::Publication& marker);

  // Commands in a logged database that have taken effect without a place, for lack of a majority.
  uint64_t unordered() const { return unordered_; }

 private:
  using Name = std::pair<SubscriptionKind, std::string>;
  struct Change {
    RespClient* client = nullptr;
    Authority* authority = nullptr;
    const RespCommand* command = nullptr;
    SubscriptionKind kind = SubscriptionKind::kChannel;
    bool subscribes = false;
    std::vector<std::string> names = {};      // none: all that it has of this kind
    std::vector<std::string> announced = {};  // those that make a difference
    size_t bytes = 0;
    RespFinish finish = nullptr;
  };
  struct Group {
    uint64_t id = 0;
    std::vector<Change> changes = {};
    SubscriberCounts::Announcement announcement = {};
    MonotonicTime announced_at = {};
    bool awaits_interest = false;
    bool is_requested = false;
    MonotonicTime retries_at = MonotonicTime::min();
  };
  struct Database {
    Front* front = nullptr;
    std::optional<Group> current;
    std::optional<Group> next;
  };
  struct Waiting {
    size_t changes = 0;
    size_t bytes = 0;
    std::map<Name, bool> will_have;  // once they have all taken effect
  };

  const Waiting* Find(const RespClient& client) const;
  bool UsesLog(uint32_t database) const;
  bool HasToWait(const RespCall& call, const Change& change) const;
  bool LacksInterest(const Change& change) const;
  void Enqueue(const RespCall& call, Change change);
  uint64_t NewGroupId(Front* front);
  // Null: it has ended.
  Group* Current(uint32_t database, uint64_t id);
  void RequestPlace(uint32_t database);
  void Finish(uint32_t database, bool has_place);
  void Withdraw(const Change& change, uint64_t group);
  void Apply(Front* front, const Change& change, RespWriter* writer);

  RespClients& clients_;
  std::map<uint32_t, Database> databases_;  // with groups
  std::map<uint64_t, Waiting> waiting_;     // by client
  uint64_t last_group_ = 0;
  uint64_t unordered_ = 0;
};

}  // namespace eddy::server
