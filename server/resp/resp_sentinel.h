// Every node plays a Redis Sentinel, so that software written for Sentinel finds a live node. The
// master that it names is the standalone port of the leader of that port's database 0, which saves
// a hop. It is only advice: every node accepts writes and calls itself master, so a client that
// misses a change, or two Sentinels that disagree, lose nothing. Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "server/front.h"
#include "server/resp/resp_channels.h"
#include "wire/hello.h"

namespace eddy::server {

class RespSentinel {
 public:
  static constexpr Duration kCheckEvery = std::chrono::milliseconds(200);

  // The master's names in SENTINEL MASTERS and +switch-master. Other commands accept any name.
  std::vector<std::string> names = {"mymaster"};

  // A client is subscribing to this channel or pattern: a change from now on must reach it.
  void NoteSubscription(Front* front, std::string_view pattern);
  // Publishes +switch-master to this node's subscribers when the master changes.
  void Tick(Front* front, const std::map<uint64_t, RespClient*>& clients, RespChannels* channels);

 private:
  std::optional<wire::MemberStatus> master_;  // known only while somebody subscribes
  MonotonicTime next_check_;
};

}  // namespace eddy::server
