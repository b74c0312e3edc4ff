#include "server/peers/refusals.h"

#include <array>
#include <string_view>
#include <utility>

#include <fmt/core.h>

namespace eddy::server {

namespace {

struct Cause {
  std::string_view counter;
  std::string_view what;
};

constexpr std::array kCauses = {
    Cause{"refused_malformed",
          "messages from other nodes were invalid: do all nodes run compatible versions ('eddyctl "
          "doctor')?"},
    Cause{"layouts_refused",
          "layouts received from another node contradict those of this one: was a data directory "
          "restored from a copy, or a layout forced on one side only? Compare 'eddyctl members' on "
          "both"},
    Cause{"gossip_packets_malformed",
          "datagrams to the peer port were damaged or not gossip: let only the cluster's nodes "
          "reach that port"},
    Cause{"gossip_packets_of_another_cluster",
          "gossip of another cluster came to the peer port: look for its nodes' addresses in the "
          "seeds and layouts of the other one"},
    Cause{"gossip_syncs_refused",
          "membership data from another node was invalid: do all nodes run compatible versions "
          "('eddyctl doctor')?"},
    Cause{"gossip_members_refused",
          "gossip named more members than a cluster can have: let only the cluster's nodes reach "
          "the peer port"},
};

}  // namespace

void Refusals::Look(MonotonicTime now, const std::vector<wire::Counter>& counters) {
  for (const wire::Counter& counter : counters) {
    for (const Cause& cause : kCauses) {
      if (cause.counter != counter.name) continue;
      const uint64_t before = std::exchange(seen_[counter.name], counter.value);
      if (counter.value <= before) continue;
      log_->Log(now, cause.counter, LogLevel::kWarning,
                fmt::format("refused, {} since the start: {}", counter.value, cause.what));
    }
  }
}

}  // namespace eddy::server
