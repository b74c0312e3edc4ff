// The master names that a Sentinel accepts and announces failovers for. Without configured names it
// accepts any, and remembers those that clients ask for. Nodes share these, because a client asks
// one Sentinel for its master, but listens to all of them. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/api/front.h"

namespace eddy::server {

class SentinelNames {
 public:
  // The names travel as a sharded message, which older versions ignore.
  static constexpr std::string_view kChannel = "__eddy__:sentinel-names";
  // Beyond this, the name that was heard least recently is forgotten.
  static constexpr size_t kLearnedMax = 256;
  // A longer name is accepted, but not remembered.
  static constexpr size_t kNameBytesMax = 256;
  // For nodes that have restarted or were cut off.
  static constexpr Duration kShareEvery = std::chrono::seconds(3);

  void Configure(std::vector<std::string> names) { configured_ = std::move(names); }

  // Whether a client may use this name. A new one is shared at once.
  bool Accept(Front* front, std::string_view name);
  // Never empty.
  std::vector<std::string> List() const;

  // Takes another node's message on kChannel.
  void Receive(std::string_view message);
  void Tick(Front* front);

 private:
  // Returns whether the name was added.
  bool Learn(std::string_view name);
  void Share(Front* front);

  std::vector<std::string> configured_;
  std::vector<std::string> learned_;  // the most recent one last
  MonotonicTime next_share_;
};

}  // namespace eddy::server
