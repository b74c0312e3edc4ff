// Lets `expired` events outlive the node that has their timers (server/key_watch.h). A second node
// keeps a copy of each timer, and uses it unless it hears in time that the key was checked.
// Loop thread only.
//
//   notice = (is-set(1 byte) time(varint) bucket(bytes) key(bytes))*
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/time.h"
#include "server/timer_queue.h"

namespace eddy::server {

class TimerCopies {
 public:
  using Expiry = ExpiryTimers::Expiry;

  static constexpr std::chrono::seconds kUsedAfter{3};

  explicit TimerCopies(const TimerSpace& space) : copies_(space) {}

  void NoteSet(const Expiry& expiry) { Append(1, expiry); }
  void NoteEnded(const Expiry& expiry) { Append(0, expiry); }
  // For all members. Empty: nothing was noted.
  std::string TakeNotice() { return std::exchange(notice_, {}); }

  void Receive(std::string_view notice, bool keeps_copies,
               const std::function<void(const Expiry&)>& on_ended) {
    for (ByteReader reader(notice); !reader.AtEnd();) {
      const bool is_set = reader.U8() != 0;
      const WallTime at(std::chrono::milliseconds(static_cast<int64_t>(reader.Varint())));
      const ExpiryTimers::Place place{reader.Bytes(), reader.Bytes()};
      if (!reader.ok()) return;
      if (!is_set) {
        copies_.Remove({place, at});
        on_ended({place, at});
      } else if (keeps_copies) {
        copies_.Add({place, at});
      }
    }
  }
  std::optional<Expiry> TakeDue(WallTime now) { return copies_.TakeDue(now - kUsedAfter); }
  bool empty() const { return copies_.empty(); }
  TimerUsage usage() const { return copies_.usage(); }

 private:
  void Append(uint8_t is_set, const Expiry& expiry) {
    AppendU8(&notice_, is_set);
    AppendVarint(&notice_, static_cast<uint64_t>(expiry.at.time_since_epoch().count()));
    AppendBytes(&notice_, expiry.place.first);
    AppendBytes(&notice_, expiry.place.second);
  }

  std::string notice_;
  TimerQueue copies_;
};

}  // namespace eddy::server
