// Clients of a linearizable bucket while everything breaks: they add one to a few numbers, through
// any node, by a command or by what they have read and a write that is to replace just that, and
// read them. What has no answer, or an unknown outcome, is sent again, mostly to another node.
// However it goes, one order explains every reply: a number grows by one at each change that was
// asked for, and nobody sees less than what was there when he asked.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/plan.h"
#include "wire/client_message.h"

namespace eddy::sim {

inline constexpr std::string_view kRegisterBucket = "registers";

class RegisterJudge {
 public:
  explicit RegisterJudge(const Plan& plan);

  static bool IsMine(uint64_t ticket) { return ticket >= kTickets; }
  bool Names(std::string_view key) const;

  struct Ask {
    uint64_t ticket = 0;
    wire::ClientRequest request;
  };
  Ask Draw(VirtualTime now);
  // Nobody has taken it.
  void Refused(uint64_t ticket) { asked_.erase(ticket); }
  // What is wrong with that; empty: nothing.
  std::string Answered(uint64_t ticket, const wire::ClientReply& reply, VirtualTime now);

  // Record keys.
  const std::vector<std::string>& keys() const { return keys_; }
  // Of the last vote for a key that any node has, after all has healed. `kept`: no disk was lost.
  std::string CheckFinal(size_t key, std::string_view record, bool kept) const;

 private:
  static constexpr uint64_t kTickets = uint64_t{1} << 63;

  enum class Kind : uint8_t { kRead, kAdd, kReplace };

  struct Asked {
    size_t key = 0;
    Kind kind = Kind::kRead;
    uint64_t writes = 0;  // the number that a replacement makes
    VirtualTime at = {};  // first
    wire::ClientRequest request = {};
    bool is_unknown = false;  // what has become of it
  };
  struct Number {
    uint64_t begun = 0;  // changes that may have been made
    // The greatest that a reply has shown by when it came, in the order of time and of size.
    std::map<VirtualTime, uint64_t> shown;
    std::map<uint64_t, uint64_t> made;  // by the number after it: the change, by its request id
    // What was read last, for whoever replaces it.
    std::string context;
    uint64_t read = 0;
  };

  // See wire::ClientRequest.
  uint64_t DoneBelow() const;
  // A change that may have been made, to be sent again; nullopt: there is none to be tried.
  std::optional<Ask> DrawRepeated(VirtualTime now);
  std::string Check(uint64_t ticket, const Asked& asked, uint64_t shows, VirtualTime now);

  Random random_;
  std::vector<std::string> keys_;
  std::vector<Number> numbers_;
  uint64_t next_ = kTickets;
  std::map<uint64_t, Asked> asked_;  // by ticket
};

}  // namespace eddy::sim
