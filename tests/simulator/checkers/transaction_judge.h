// Clients of a linearizable bucket whose transactions read some keys and append their own number to
// some, while everything breaks; others read one key, or change one. Each key so tells in which
// order it was changed, and each reply what its transaction has seen. In the end one order of all
// must explain that, in which nobody comes before what had ended when he asked: then transfers
// between accounts keep their sum, and no two break together what each of them has checked.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/plan.h"
#include "wire/client_message.h"

namespace eddy::sim {

class TransactionJudge {
 public:
  static constexpr size_t kKeys = 4;

  explicit TransactionJudge(const Plan& plan);

  static bool IsMine(uint64_t ticket) { return ticket >= kTickets; }
  bool Names(std::string_view key) const;

  struct Ask {
    uint64_t ticket = 0;
    wire::ClientRequest request;
  };
  Ask Draw(VirtualTime now);
  // By key and transaction.
  using Holds = std::set<std::pair<std::string, std::string>>;
  // When faults have stopped: a read of each key, which must be answered and leave the key free.
  // `of_minority`: holds that only a minority of the owners has, so that the read may miss them.
  std::vector<Ask> DrawLast(VirtualTime now, Holds of_minority);
  // A transaction has failed since, and may have left a hold that those reads did not find.
  bool NeedsLastAgain() const { return has_drawn_last_ && has_failed_since_; }
  // Nobody has taken it.
  void Refused(uint64_t ticket) { asked_.erase(ticket); }
  // What is wrong with that; empty: nothing.
  std::string Answered(uint64_t ticket, const wire::ClientReply& reply, VirtualTime now);

  // Record keys.
  const std::vector<std::string>& keys() const { return keys_; }
  // Of the last vote for each key that any node has, after all has healed. `kept`: no disk was
  // lost.
  std::string Check(const std::vector<std::string>& records, bool kept) const;
  // Whether each transaction is in all of these records that it writes, or in none.
  std::string CheckWhole(const std::vector<std::string>& records) const;

 private:
  static constexpr uint64_t kTickets = uint64_t{3} << 62;

  // Numbers of transactions, in the order in which they have changed a key.
  using Order = std::vector<uint64_t>;
  struct Transaction {
    std::string writes;  // digits: which keys
    VirtualTime asked_at;
    VirtualTime done_at = VirtualTime::max();
    bool done = false;
    bool refused = false;  // it has done nothing
    bool last = false;     // it was asked for when faults had stopped
    size_t reads = 0;      // of a plain read: which key
    std::map<size_t, Order> seen = {};
  };

  static Order OrderIn(std::string_view text);
  static Order OrderOfRecord(std::string_view encoded);
  // Of one key, by what is in it.
  std::string CheckKey(size_t key, const Order& order, bool kept) const;
  std::string CheckOneOrder(const std::vector<Order>& orders) const;

  Random random_;
  std::vector<std::string> keys_;
  Holds of_minority_;
  bool has_drawn_last_ = false;
  bool has_failed_since_ = false;
  uint64_t next_ = kTickets;
  std::map<uint64_t, Transaction> asked_;  // by ticket
};

}  // namespace eddy::sim
