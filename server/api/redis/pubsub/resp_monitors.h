// The connections that are shown every command of this door (MONITOR). Loop thread only.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "server/api/redis/resp_command.h"

namespace eddy::server {

struct RespClient;

class RespMonitors {
 public:
  bool empty() const { return monitors_.empty(); }
  bool Has(const RespClient* client) const {
    return std::ranges::find(monitors_, client) != monitors_.end();
  }
  void Add(RespClient* client) {
    if (!Has(client)) monitors_.push_back(client);
  }
  void Remove(const RespClient* client) { std::erase(monitors_, client); }

  // Shows them what a client has sent, without passwords. What administers is not shown. Whoever
  // does not take it is disconnected in the end.
  void Show(const RespClient& by, const RespCommand& command,
            std::span<const std::string_view> words, WallTime now) const;

 private:
  std::vector<RespClient*> monitors_;
};

}  // namespace eddy::server
