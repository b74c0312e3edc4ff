// Clients that race for keys of a linearizable bucket which come and go: they read one, and with
// the context of that read create, replace or delete it. Some values expire, and dead keys are
// reaped. However it goes, a value is replaced or deleted by one write only, and a key is created
// no more often than it may have been absent.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "base/random.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/plan.h"
#include "wire/client_message.h"

namespace eddy::sim {

class ClaimJudge {
 public:
  explicit ClaimJudge(const Plan& plan);

  static bool IsMine(uint64_t ticket) { return (ticket & kTickets) != 0 && ticket < 2 * kTickets; }
  // Of a record key.
  static bool Names(std::string_view key);

  struct Ask {
    uint64_t ticket = 0;
    wire::ClientRequest request;
  };
  Ask Draw(VirtualTime now);
  // What is wrong with that; empty: nothing.
  std::string Answered(uint64_t ticket, const wire::ClientReply& reply);

 private:
  static constexpr uint64_t kTickets = uint64_t{1} << 57;

  // What a client has been shown, and has not acted on yet.
  struct Read {
    std::string key;
    std::string value;  // empty: the key was absent
    std::string context;
  };
  struct Asked {
    Read read;
    bool writes = false;
    bool ends_key = false;  // it deletes a value, or writes one that expires
  };
  struct Key {
    uint64_t created = 0;  // acknowledged
    uint64_t ended = 0;    // at the most
  };

  Random random_;
  uint64_t next_ = kTickets;
  std::deque<Read> reads_;
  std::map<uint64_t, Asked> asked_;  // by ticket
  std::map<std::string, Key> keys_;
  std::map<std::string, uint64_t> replaced_by_;  // by value; each is written once
};

}  // namespace eddy::sim
