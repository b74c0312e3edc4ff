#include "server/api/redis/events/field_timers.h"

#include <algorithm>
#include <utility>

#include "server/api/redis/events/timer_copies.h"

namespace eddy::server {

namespace {

// Version 0.4 takes a report for the end of a key's timer, so it must not name a real bucket.
constexpr char kFieldEventMark = '\0';

ExpiryTimers::Expiry FieldEventOf(FieldTimers::Key key, WallTime at) {
  return {{kFieldEventMark + std::string(key.bucket), std::string(key.name)}, at};
}

}  // namespace

FieldTimers::FieldTimers(Front* front, const TimerSpace& space,
                         std::function<void(Key key)> publish)
    : publish_(std::move(publish)),
      own_(front, space.Part(2),
           [this](Key key, WallTime at) {
             publish_(key);
             notice_.NoteEnded(FieldEventOf(key, at));
           }),
      copies_(front, space.Part(4),
              [this](Key key, WallTime at) { unreported_.Add(FieldEventOf(key, at)); }),
      unreported_(space.Part(4)) {}

void FieldTimers::Add(const Expiry& timer) {
  own_.Add(timer);
  notice_.NoteSet(timer);
}

void FieldTimers::Receive(std::string_view notice) {
  TimerNotice::Read(notice, [this](const Expiry& expiry, bool is_set) {
    is_set ? copies_.Add(expiry) : unreported_.NoteEnded(expiry);
  });
}

void FieldTimers::Tick(WallTime now) {
  own_.Tick(now);
  copies_.Tick(now);
  // The ledger forgets the reports that it passes, and a slow read may still need one of them.
  const WallTime until = std::min(now, copies_.reviewed_until()) - TimerCopies::kUsedAfter;
  while (const auto event = unreported_.TakeDue(until)) {
    const auto& [bucket, key] = event->place;
    if (!bucket.empty()) publish_({std::string_view(bucket).substr(1), key});
  }
}

}  // namespace eddy::server
