// The orders of operators that a member has accepted and that are not carried out yet. From format
// 20 on every member stores the book and tells it to the others, so an order outlives the node that
// took it. Books join as a lattice: a closed order never opens again. A value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "node/cluster/layout_log.h"
#include "node/cluster/settings.h"
#include "ring/layout_change.h"

namespace eddy::cluster {

// A change of the n or the regions of buckets.
struct BucketOrder {
  SettingsOrder order;
  std::vector<std::string> former;  // the value that each change replaces; empty: there was none

  friend bool operator==(const BucketOrder&, const BucketOrder&) = default;
};

struct AcceptedOrder {
  Orderer orderer;
  NodeId taker;
  uint64_t layout = 0;  // the newest version when it was accepted
  std::string text;     // such as "n2 leaves"
  // Exactly one of these three. A reversal cancels the change that has made `layout`.
  std::optional<ring::LayoutChange> change = {};
  std::optional<BucketOrder> buckets = {};
  std::optional<Digest> reversal = {};
  // Why it cannot be carried out. Such an order stays in the book until an operator has reacted.
  std::string failure = {};

  friend bool operator==(const AcceptedOrder&, const AcceptedOrder&) = default;
};

// A logical time, which is later than that of all orders that the taker knew, and the taker.
using OrderId = std::pair<uint64_t, NodeId>;

class OrderBook {
 public:
  // Of the orders that one member accepts. Members that did not hear each other may have more.
  static constexpr size_t kBytesMax = size_t{128} << 10;
  // Of a book that is sent. With the log, it must fit in wire::kLayoutLogBytesMax.
  static constexpr size_t kJoinedBytesMax = 4 * kBytesMax;
  // Older orders that the book does not have count as closed too.
  static constexpr size_t kClosedMax = 512;

  // Oldest first.
  const std::map<OrderId, AcceptedOrder>& orders() const { return orders_; }
  bool empty() const { return orders_.empty() && closed_.empty(); }

  OrderId Add(AcceptedOrder order);
  // Requires an order of this book.
  void NoteFailure(OrderId id, std::string reason) { orders_.at(id).failure = std::move(reason); }
  void Close(OrderId id);
  void Join(const OrderBook& other);

  // book  := count (id order)* count id*                    the open ones, then the closed ones
  // id    := time(varint) taker
  // order := by at layout text failure kind(u8) (changes | count former* settings-order | digest)
  std::string Encode() const;
  static Result<OrderBook> Decode(std::string_view bytes);

  friend bool operator==(const OrderBook&, const OrderBook&) = default;

 private:
  bool IsClosed(OrderId id) const;

  std::map<OrderId, AcceptedOrder> orders_;
  std::set<OrderId> closed_;
};

// The book is stored and sent together with the log, so that no member knows that an order is
// closed without the note that says why.
struct LogAndOrders {
  LayoutLog log;
  OrderBook book;

  // With an empty book that of the log. Otherwise
  //   format(varint, = 2) log{bytes} book{bytes}
  std::string Encode() const;
  static Result<LogAndOrders> Decode(std::string_view bytes);
};

// In the log, this stands between an order that was not carried out and the reason.
inline constexpr std::string_view kOrderEnded = ": not carried out, because ";

}  // namespace eddy::cluster
