// Has keyspace events told (server/resp/pubsub/resp_events.h): of each write that comes through
// this node, once it is done, and of each key whose expiry was set through it, when that has come.
// Programs tell of their own commands where they run. The expiries that are still to come outlast a
// clean stop. Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "node/cluster/settings.h"
#include "server/front.h"
#include "server/resp/pubsub/resp_events.h"

namespace eddy::server {

class KeyWatch {
 public:
  // Expiries that are waited for; of more nothing is told.
  static constexpr size_t kExpiriesMax = 100'000;

  // `events`: goes by the settings; both outlive this.
  KeyWatch(Front* front, RespEvents* events, std::function<void(wire::Publication)> tell)
      : front_(*front), events_(*events), tell_(std::move(tell)) {}

  void Follow(const cluster::Settings& settings);
  // `done`, and what is to be told before it is called.
  Front::Done Watch(const wire::ClientRequest& request, Front::Done done) {
    return events_.any() && request.IsWrite() ? WatchWrite(request, std::move(done))
                                              : std::move(done);
  }
  void Tick(WallTime now);
  void TellEvicted(std::string_view bucket, std::string_view key);

  // The node is stopping, and could not publish an event to the others any more.
  void Stop() { stopped_ = true; }
  // The expiries that are waited for, earliest first: (time(varint) bucket(bytes) key(bytes))*
  std::string Save() const;
  void Restore(std::string_view saved);

 private:
  using Place = std::pair<std::string, std::string>;  // bucket and key
  struct Expiry {
    Place place;
    WallTime at;
  };
  using Found = std::function<void(std::optional<int64_t>)>;  // nullopt: the read has failed

  Front::Done WatchWrite(const wire::ClientRequest& request, Front::Done done);
  // What a write that is done may have given an expiry.
  void NoteExpiry(const wire::ClientRequest& request);
  void LookForExpiry(const Place& place);
  void Await(const Place& place, WallTime expires_at);
  // Whether it has expired as it was to, or somebody has changed or deleted it meanwhile.
  void LookWhetherExpired(const Expiry& expiry);
  void Look(const Place& place, std::string_view command, Found found);

  Front& front_;
  RespEvents& events_;
  const std::function<void(wire::Publication)> tell_;
  std::multimap<WallTime, Expiry> expiries_;  // by when to look
  size_t looks_ = 0;                          // for expired keys, in flight
  bool stopped_ = false;
};

}  // namespace eddy::server
