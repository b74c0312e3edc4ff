// Closes the clients that wait for news from a leader which this node cannot hear: subscribers,
// tracking clients and blocked ones. They send no command that could fail, and reconnecting is how
// their libraries learn to drop their caches or to try another node.
//
// While a logged database has such clients, this node reads from it once a second. The reply needs
// a majority, and follows the leader's messages. Loop thread only.
//
// That reply proves that no message is missing. A failure detector could not, and it would not get
// an idle log a new leader.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time.h"
#include "node/routing/bucket.h"
#include "server/api/front.h"

namespace eddy::server {

class RespClients;
struct RespClient;

class LeaderWatch {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(1);
  // Longer than a change of leader takes. With kPeriod it stays below five seconds.
  static constexpr Duration kSilenceMax = std::chrono::milliseconds(3500);

  // Borrows the clients.
  explicit LeaderWatch(RespClients* clients) : clients_(*clients) {}

  void Tick(Front* front);

 private:
  struct Database {
    bool is_read = false;
    std::optional<MonotonicTime> unanswered_since;
    // Without a failed read, the leader may only be running a long script.
    bool has_failed = false;
    MonotonicTime retry_at = MonotonicTime::max();
  };

  // A bit for each database from which the client expects news.
  uint32_t DatabasesOf(const RespClient& client) const;
  void Review(Front* front);
  void Read(Front* front, uint32_t database);
  void CloseClientsOf(uint32_t database);

  RespClients& clients_;
  std::array<Database, node::BucketTable::kStandaloneDatabase + 1> databases_;
  uint32_t tracked_ = 0;  // a bit for each database with tracking clients
  MonotonicTime review_at_;
};

}  // namespace eddy::server
