// Clients that race for locks while everything breaks. One writes a new key plainly, through any
// node. Another asks the key's first owner for something that changes nothing, so that the key is
// being read meanwhile. A third sends SETNX there the moment that the write is acknowledged.
// Without stand-ins it must find the key taken, whichever read serves it
// (node/features/commands/edit_queue.h).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "wire/client_message.h"

namespace eddy::sim {

class LockJudge {
 public:
  // `bucket`: one whose read and write quorums meet.
  explicit LockJudge(std::string bucket) : bucket_(std::move(bucket)) {}

  static bool IsMine(uint64_t ticket) { return (ticket & kTickets) != 0 && ticket < 2 * kTickets; }
  bool Names(std::string_view key) const { return keys_.contains(key); }

  struct Ask {
    uint64_t ticket = 0;
    std::string key;  // encoded
    wire::ClientRequest request;
  };
  struct Race {
    Ask write;
    Ask read;  // for the first owner
  };
  Race Draw();
  // True: a write is acknowledged, and Claim is to follow at once.
  bool Answered(uint64_t ticket, const wire::ClientReply& reply);
  // For the first owner. `written`: the ticket of that write.
  Ask Claim(uint64_t written);

  // What went wrong; empty: nothing. It holds only if no disk was lost.
  const std::string& wrong() const { return wrong_; }

 private:
  static constexpr uint64_t kTickets = uint64_t{1} << 58;

  enum class Step : uint8_t { kWrite, kRead, kClaim };
  struct Asked {
    std::string name;
    Step step;
  };

  Ask AskFor(const std::string& name, Step step);

  const std::string bucket_;
  uint64_t next_ = kTickets;
  std::map<uint64_t, Asked> asked_;  // by ticket
  std::set<std::string, std::less<>> keys_;
  std::string wrong_;
};

}  // namespace eddy::sim
