// Clients in sessions, where one replica is enough for a write and for a read: each writes numbers
// into a key of its own and reads them back, each time through another node, while everything
// breaks. It always reads the number that it wrote last.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/simulator/checkers/rule_tally.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/plan.h"
#include "wire/client_message.h"

namespace eddy::sim {

inline constexpr std::string_view kSessionBucket = "sessions";

class SessionJudge {
 public:
  explicit SessionJudge(const Plan& plan);

  static bool IsMine(uint64_t ticket) { return (ticket & kTickets) != 0 && ticket < 2 * kTickets; }

  struct Ask {
    uint64_t ticket = 0;
    wire::ClientRequest request;
  };
  // What those do next who wait for nothing.
  std::vector<Ask> Draw(VirtualTime now);
  // Nobody has taken it.
  void Refused(uint64_t ticket);
  // What is wrong with that; empty: nothing.
  std::string Answered(uint64_t ticket, const wire::ClientReply& reply, RuleTally* rules);
  // It may have had the only copy of a write, so all sessions begin anew, with other keys.
  void NoteLostDisk();

 private:
  static constexpr uint64_t kTickets = uint64_t{1} << 59;
  static constexpr size_t kSessions = 8;

  struct Session {
    uint64_t key = 0;
    uint64_t ticket = 0;  // of what is under way; 0: nothing
    VirtualTime asked_at;
    uint64_t writes = 0;  // the number, if it is a write
    uint64_t written = 0;
    std::string context;
    std::string seen;
  };

  Session* Find(uint64_t ticket);
  // Nobody knows whether its last write will show.
  void BeginAnew(Session* session);

  Random random_;
  uint64_t next_ = kTickets;
  uint64_t keys_ = 0;
  std::array<Session, kSessions> sessions_;
};

}  // namespace eddy::sim
