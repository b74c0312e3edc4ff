// Publishes keyspace events (server/api/redis/pubsub/resp_events.h): of each write that comes
// through this node, and of each expiry that was set through it. Programs publish their own events.
// So does a replicated log, for whose leader this only words the events and reads keys when they
// expire. The timers outlast a clean stop, and are rebuilt after a crash. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/cluster/settings.h"
#include "node/features/log/messages/key_events.h"
#include "server/api/front.h"
#include "server/api/redis/events/expiry_timers.h"
#include "server/api/redis/events/field_timers.h"
#include "server/api/redis/events/timer_copies.h"
#include "server/api/redis/events/timer_queue.h"
#include "server/api/redis/events/timer_recovery.h"
#include "server/api/redis/pubsub/resp_events.h"

namespace eddy::server {

class KeyWatch final : public node::KeyEvents {
 public:
  using LoggedEventsOf = std::function<node::LoggedEvents(std::string_view bucket)>;

  // `events`: goes by the settings; both outlive this.
  KeyWatch(Front* front, RespEvents* events, const TimerSpace& space,
           std::function<void(wire::Publication)> tell, LoggedEventsOf logged);

  std::vector<wire::Publication> OfCommand(Key key, const Command& command) const override {
    return events_.OfCommand(key, command);
  }
  std::vector<wire::Publication> OfExpiry(Key key) const override {
    return events_.OfExpired(key.bucket, key.name);
  }
  void NoteExpiry(Key key, WallTime expires_at) override;

  void Follow(const cluster::Settings& settings);
  // `done`, and what is to be told before it is called.
  Front::Done Watch(const wire::ClientRequest& request, Front::Done done) {
    return events_.any() && request.IsWrite() ? WatchWrite(request, std::move(done))
                                              : std::move(done);
  }
  void Tick(WallTime now);
  void Start(NodeId self) { self_ = self; }
  TimerUsage usage() const;
  // Takes Kind::kTimers.
  void Receive(const wire::Publication& notice);
  // Tells the other members of the timers that have begun or ended since the last call.
  void SendTimers();
  void TellEvicted(std::string_view bucket, std::string_view key);

  // The node is stopping, and could not publish an event to the others any more.
  void Stop();
  // Takes the expiries that are waited for: (time(varint) bucket(bytes) key(bytes))*
  // An entry without a bucket is a timer of fields, whose place is packed in the key. If it has no
  // key either, it says that some timers are missing.
  std::string Save();
  void Restore(std::string_view saved, bool has_crashed);

 private:
  using Place = ExpiryTimers::Place;
  using Expiry = ExpiryTimers::Expiry;
  using Found = std::function<void(std::optional<int64_t>)>;  // nullopt: the read has failed

  Front::Done WatchWrite(const wire::ClientRequest& request, Front::Done done);
  // What a write that is done may have given an expiry.
  void NoteExpiry(const wire::ClientRequest& request);
  void SendTimerNotice(std::string notice, std::string_view suffix);
  // Moves the timers of keys to `saved_`, as far as they fit.
  void SaveKeyTimers();
  void TellExpiredFields(Key key);
  void LookForExpiry(const Place& place);
  void Await(const Place& place, WallTime expires_at);
  // Whether it has expired as it was to, or somebody has changed or deleted it meanwhile.
  void LookWhetherExpired(const Expiry& expiry);
  void Look(const Place& place, std::string_view command, Found found);

  Front& front_;
  RespEvents& events_;
  const std::function<void(wire::Publication)> tell_;
  const LoggedEventsOf logged_;
  const uint64_t file_bytes_max_;  // beyond it, late expiries in a log get no timer
  NodeId self_;
  TimerQueue expiries_;
  TimerCopies copies_;
  TimerRecovery recovery_;
  FieldTimers fields_;
  uint64_t left_to_reaper_ = 0;  // expiries that got no timer
  std::string saved_;
  size_t looks_ = 0;  // for expired keys, in flight
  bool stopped_ = false;
};

}  // namespace eddy::server
