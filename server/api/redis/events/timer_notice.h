// What a node tells the other members about its expiry timers. Pure.
//
//   notice = (is-set(1 byte) time(varint) bucket(bytes) key(bytes))*
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "server/api/redis/events/expiry_timers.h"

namespace eddy::server {

class TimerNotice {
 public:
  using Expiry = ExpiryTimers::Expiry;

  void NoteSet(const Expiry& expiry) { Append(1, expiry); }
  void NoteEnded(const Expiry& expiry) { Append(0, expiry); }
  // Empty: nothing was noted.
  std::string Take() { return std::exchange(notice_, {}); }

  static void Read(std::string_view notice,
                   const std::function<void(const Expiry&, bool is_set)>& each) {
    for (ByteReader reader(notice); !reader.AtEnd();) {
      const bool is_set = reader.U8() != 0;
      const WallTime at(std::chrono::milliseconds(static_cast<int64_t>(reader.Varint())));
      const ExpiryTimers::Place place{reader.Bytes(), reader.Bytes()};
      if (!reader.ok()) return;
      each({place, at}, is_set);
    }
  }

 private:
  void Append(uint8_t is_set, const Expiry& expiry) {
    AppendU8(&notice_, is_set);
    AppendVarint(&notice_, static_cast<uint64_t>(expiry.at.time_since_epoch().count()));
    AppendBytes(&notice_, expiry.place.first);
    AppendBytes(&notice_, expiry.place.second);
  }

  std::string notice_;
};

}  // namespace eddy::server
