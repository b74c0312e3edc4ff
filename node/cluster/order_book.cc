#include "node/cluster/order_book.h"

#include <algorithm>

#include "base/bytes.h"

namespace eddy::cluster {

namespace {

constexpr uint64_t kLogWithOrdersFormat = 2;

enum class OrderKind : uint8_t { kMembers = 1, kBuckets = 2, kReversal = 3 };

void AppendOrderId(std::string* out, const OrderId& id) {
  AppendVarint(out, id.first);
  AppendBigEndian64(out, id.second.high);
  AppendBigEndian64(out, id.second.low);
}

OrderId ReadOrderId(ByteReader* reader) {
  OrderId id;
  id.first = reader->Varint();
  id.second.high = reader->BigEndian64();
  id.second.low = reader->BigEndian64();
  return id;
}

void AppendAccepted(std::string* out, const AcceptedOrder& order) {
  AppendBytes(out, order.orderer.by);
  AppendU64(out, static_cast<uint64_t>(order.orderer.at.time_since_epoch().count()));
  AppendVarint(out, order.layout);
  AppendBytes(out, order.text);
  AppendBytes(out, order.failure);
  if (order.change) {
    AppendU8(out, std::to_underlying(OrderKind::kMembers));
    AppendBytes(out, ring::EncodeChanges({&*order.change, 1}));
  } else if (order.buckets) {
    AppendU8(out, std::to_underlying(OrderKind::kBuckets));
    AppendVarint(out, order.buckets->former.size());
    for (const std::string& value : order.buckets->former) AppendBytes(out, value);
    AppendOrder(out, order.buckets->order);
  } else if (order.reversal) {
    AppendU8(out, std::to_underlying(OrderKind::kReversal));
    AppendBigEndian64(out, order.reversal->high);
    AppendBigEndian64(out, order.reversal->low);
  }
}

std::optional<AcceptedOrder> ReadAccepted(ByteReader* reader, NodeId taker) {
  AcceptedOrder order;
  order.taker = taker;
  order.orderer.by = reader->Bytes();
  order.orderer.at = WallTime(WallClock::duration(static_cast<int64_t>(reader->U64())));
  order.layout = reader->Varint();
  order.text = reader->Bytes();
  order.failure = reader->Bytes();
  switch (static_cast<OrderKind>(reader->U8())) {
    case OrderKind::kMembers: {
      const auto changes = ring::DecodeChanges(reader->Bytes());
      if (!changes || changes->size() != 1) return std::nullopt;
      order.change = changes->front();
      return order;
    }
    case OrderKind::kBuckets: {
      BucketOrder buckets;
      for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
        buckets.former.emplace_back(reader->Bytes());
      }
      buckets.order = ReadOrder(reader);
      if (buckets.former.size() != buckets.order.changes.size()) return std::nullopt;
      order.buckets = std::move(buckets);
      return order;
    }
    case OrderKind::kReversal:
      order.reversal = Digest{.high = reader->BigEndian64(), .low = reader->BigEndian64()};
      return order;
  }
  return std::nullopt;
}

}  // namespace

OrderId OrderBook::Add(AcceptedOrder order) {
  // The wall time keeps a member that has lost its book from using an id again.
  auto time = static_cast<uint64_t>(order.orderer.at.time_since_epoch().count());
  if (!orders_.empty()) time = std::max(time, orders_.rbegin()->first.first + 1);
  if (!closed_.empty()) time = std::max(time, closed_.rbegin()->first + 1);
  const OrderId id(time, order.taker);
  orders_.emplace(id, std::move(order));
  return id;
}

void OrderBook::Close(OrderId id) {
  orders_.erase(id);
  closed_.insert(id);
  if (closed_.size() > kClosedMax) closed_.erase(closed_.begin());
}

bool OrderBook::IsClosed(OrderId id) const {
  const bool is_forgotten = closed_.size() == kClosedMax && id < *closed_.begin();
  return closed_.contains(id) || (is_forgotten && !orders_.contains(id));
}

void OrderBook::Join(const OrderBook& other) {
  std::erase_if(orders_, [&](const auto& each) { return other.IsClosed(each.first); });
  for (const auto& [id, order] : other.orders_) {
    if (IsClosed(id)) continue;
    AcceptedOrder& ours = orders_.try_emplace(id, order).first->second;
    ours.failure = std::max(ours.failure, order.failure);
  }
  for (const OrderId& id : other.closed_) Close(id);
}

std::string OrderBook::Encode() const {
  std::string out;
  AppendVarint(&out, orders_.size());
  for (const auto& [id, order] : orders_) {
    AppendOrderId(&out, id);
    AppendAccepted(&out, order);
  }
  AppendVarint(&out, closed_.size());
  for (const OrderId& id : closed_) AppendOrderId(&out, id);
  return out;
}

Result<OrderBook> OrderBook::Decode(std::string_view bytes) {
  const auto corrupt = [] { return Fail(Code::kCorruption, "malformed list of orders"); };
  OrderBook book;
  ByteReader reader(bytes);
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    const OrderId id = ReadOrderId(&reader);
    auto order = ReadAccepted(&reader, id.second);
    if (!order) return corrupt();
    book.orders_.emplace(id, *std::move(order));
  }
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    book.Close(ReadOrderId(&reader));
  }
  if (!reader.AtEnd() || book.Encode() != bytes) return corrupt();
  return book;
}

std::string LogAndOrders::Encode() const {
  if (book.empty()) return log.Encode();
  std::string out;
  AppendVarint(&out, kLogWithOrdersFormat);
  AppendBytes(&out, log.Encode());
  AppendBytes(&out, book.Encode());
  return out;
}

Result<LogAndOrders> LogAndOrders::Decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const bool has_book = reader.Varint() == kLogWithOrdersFormat;
  auto log = LayoutLog::Decode(has_book ? reader.Bytes() : bytes);
  if (!log) return std::unexpected(log.error());
  auto book = has_book ? OrderBook::Decode(reader.Bytes()) : OrderBook();
  if (!book) return std::unexpected(book.error());
  if (has_book && !reader.AtEnd()) return Fail(Code::kCorruption, "malformed log of changes");
  return LogAndOrders{.log = *std::move(log), .book = *std::move(book)};
}

}  // namespace eddy::cluster
