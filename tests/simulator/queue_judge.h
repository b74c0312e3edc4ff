// Clients that put elements into a list and others that wait for them, through any node, while
// everything breaks. Nobody gets what was not put there, and nobody waits longer than he wanted to.
// While all is well each element reaches one client, none is lost, none lies there while somebody
// waits, and who has waited longest is served first.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/time.h"
#include "node/program.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/world.h"
#include "wire/client_message.h"

namespace eddy::sim {

class QueueJudge {
 public:
  // `bucket`: promises enough to be judged by this; empty: none does. `calm`: nothing will go wrong
  // in this run, so that it is worth looking at.
  QueueJudge(const Plan& plan, std::string bucket, bool calm);

  bool watches() const { return !bucket_.empty(); }
  static bool IsMine(uint64_t ticket) { return (ticket & kTickets) != 0 && ticket < 2 * kTickets; }
  const std::string& key() const { return key_; }  // encoded
  // The runner of those who wait.
  static constexpr std::string_view kProgram = "pop";
  static node::ProgramOutput RunPop(const node::ProgramInput& input);

  struct Ask {
    uint64_t ticket = 0;
    wire::ClientRequest request;
    std::optional<Duration> wait_max;  // of one who waits
  };
  Ask Draw(NodeIndex node, VirtualTime now);
  // Nobody has taken it.
  void Refused(uint64_t ticket);
  void Answered(uint64_t ticket, const wire::ClientReply& reply, VirtualTime now);
  void ProcessGone(NodeIndex node);
  // Nobody waits any more.
  bool AllEnded() const {
    return std::ranges::all_of(pops_, [](const auto& pop) { return pop.second.ended; });
  }

  // Those who wait still, for people.
  std::string Waiting() const;
  // What is wrong with what all replicas hold together; empty: nothing.
  std::string Check(std::string_view record) const;

 private:
  static constexpr uint64_t kTickets = uint64_t{1} << 60;

  struct Push {
    VirtualTime asked_at;
    std::optional<VirtualTime> done_at = {};
  };
  struct Pop {
    NodeIndex node;
    VirtualTime asked_at;
    bool ended = false;
    VirtualTime ended_at = {};
    std::string element = {};  // empty: none
  };

  std::string CheckWaits(const Push& push, const Pop* taker) const;

  std::string bucket_;
  std::string key_;
  const bool calm_;
  Random random_;
  uint64_t next_ = kTickets;
  std::map<std::string, Push, std::less<>> pushes_;  // by element
  std::map<uint64_t, Pop> pops_;                     // by ticket
};

}  // namespace eddy::sim
