#include "wire/fixed_layout.h"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <type_traits>

#include "wire/flat.h"
#include "wire/frame.h"

namespace eddy::wire {

namespace {

static_assert(std::endian::native == std::endian::little);

// A payload is a FixedHead, the operation's id, the body's table, and then the table's vectors. A
// table begins with the distance back to its vtable, and other references count forward from
// themselves. A vtable holds its own size, the table's size, and the offset of each field.
struct FixedHead {
  uint32_t to_root = 44;
  std::array<uint16_t, 5> root_vtable = {10, 20, /*op*/ 12, /*body_type*/ 8, /*body*/ 4};
  std::array<uint16_t, 15> body_vtable = {};
  uint32_t to_root_vtable = 40;
  uint32_t to_body = 16;
  uint32_t body_type = 0;
};
constexpr uint32_t kToBodyVtable = 50;

template <class Table>
struct FixedMessage {
  FixedHead head;
  uint64_t op = 0;
  Table table;
};

struct FixedReply {
  uint32_t to_vtable = kToBodyVtable;
  uint8_t flag = 0;
  std::array<uint8_t, 3> padding = {};
};

struct FixedRead {
  uint32_t to_vtable = kToBodyVtable;
  uint32_t to_key = 32;
  uint64_t budget_us = 0;
  Digest have = {};
  uint32_t epoch = 0;
  uint32_t key_bytes = 0;  // begins the key's vector
};

struct FixedWrite {
  uint32_t to_vtable = kToBodyVtable;
  uint32_t to_key = 24;
  uint64_t budget_us = 0;
  uint8_t durability = 0;
  uint8_t background = 0;
  uint8_t uses_reserve = 0;
  uint8_t overwrites = 0;
  uint32_t epoch = 0;
  uint32_t to_record = 0;
  uint32_t key_bytes = 0;  // begins the key's vector, which the record's follows
};

struct FixedField {
  size_t vtable_offset;
  size_t offset;
};

constexpr FixedHead MakeFixedHead(flat::PeerBody type, size_t table_bytes,
                                  std::initializer_list<FixedField> fields) {
  FixedHead head;
  head.body_type = static_cast<uint32_t>(type);
  head.body_vtable[0] = sizeof(head.body_vtable);
  head.body_vtable[1] = static_cast<uint16_t>(table_bytes);
  for (const FixedField& field : fields) {
    head.body_vtable[field.vtable_offset / 2] = static_cast<uint16_t>(field.offset);
  }
  return head;
}

constexpr FixedHead kReadRequestHead =
    MakeFixedHead(flat::PeerBody::ReadRequest, offsetof(FixedRead, key_bytes),
                  {{flat::ReadRequest::VT_KEY, offsetof(FixedRead, to_key)},
                   {flat::ReadRequest::VT_HAVE, offsetof(FixedRead, have)},
                   {flat::ReadRequest::VT_BUDGET_US, offsetof(FixedRead, budget_us)},
                   {flat::ReadRequest::VT_EPOCH, offsetof(FixedRead, epoch)}});
constexpr FixedHead kReadReplyHead =
    MakeFixedHead(flat::PeerBody::ReadReply, sizeof(FixedReply),
                  {{flat::ReadReply::VT_SAME, offsetof(FixedReply, flag)}});
constexpr FixedHead kWriteRequestHead =
    MakeFixedHead(flat::PeerBody::WriteRequest, offsetof(FixedWrite, key_bytes),
                  {{flat::WriteRequest::VT_KEY, offsetof(FixedWrite, to_key)},
                   {flat::WriteRequest::VT_RECORD, offsetof(FixedWrite, to_record)},
                   {flat::WriteRequest::VT_DURABILITY, offsetof(FixedWrite, durability)},
                   {flat::WriteRequest::VT_BUDGET_US, offsetof(FixedWrite, budget_us)},
                   {flat::WriteRequest::VT_BACKGROUND, offsetof(FixedWrite, background)},
                   {flat::WriteRequest::VT_USES_RESERVE, offsetof(FixedWrite, uses_reserve)},
                   {flat::WriteRequest::VT_OVERWRITES, offsetof(FixedWrite, overwrites)},
                   {flat::WriteRequest::VT_EPOCH, offsetof(FixedWrite, epoch)}});
constexpr FixedHead kWriteReplyHead =
    MakeFixedHead(flat::PeerBody::WriteReply, sizeof(FixedReply),
                  {{flat::WriteReply::VT_OVERWRITES, offsetof(FixedReply, flag)}});

template <class Value>
std::string_view ObjectBytes(const Value& value) {
  static_assert(std::has_unique_object_representations_v<Value>, "it must have no hidden padding");
  return {reinterpret_cast<const char*>(&value), sizeof(value)};
}

// A vector begins at a multiple of four.
size_t PaddedKeyBytes(size_t key_bytes) { return (key_bytes + 3) / 4 * 4; }
size_t DistanceToRecord(size_t key_bytes) {
  return sizeof(FixedWrite) - offsetof(FixedWrite, to_record) + PaddedKeyBytes(key_bytes);
}

void AppendFixedReply(const FixedHead& head, uint64_t op, bool flag, std::string* out) {
  const FixedMessage<FixedReply> message{head, op, {.flag = static_cast<uint8_t>(flag)}};
  AppendFrame(FrameKind::kPeerMessage, ObjectBytes(message), out);
}

// If the payload begins with that head and its table, takes both off.
template <class Table>
bool TakeFixedTable(const FixedHead& head, std::string_view* payload, Table* table) {
  constexpr size_t kFixedBytes = sizeof(FixedMessage<Table>);
  if (payload->size() < kFixedBytes || !payload->starts_with(ObjectBytes(head))) return false;
  std::memcpy(static_cast<void*>(table), payload->data() + kFixedBytes - sizeof(Table),
              sizeof(Table));
  payload->remove_prefix(kFixedBytes);
  return table->to_vtable == kToBodyVtable;
}

bool IsFixedReply(const FixedHead& head, std::string_view payload) {
  FixedReply table;
  return TakeFixedTable(head, &payload, &table);
}

bool IsFixedRead(std::string_view payload) {
  FixedRead table;
  return TakeFixedTable(kReadRequestHead, &payload, &table) && table.to_key == FixedRead().to_key &&
         table.key_bytes == payload.size();
}

bool IsFixedWrite(std::string_view payload) {
  FixedWrite table;
  if (!TakeFixedTable(kWriteRequestHead, &payload, &table)) return false;
  const size_t record_at = PaddedKeyBytes(table.key_bytes);
  uint32_t record_bytes = 0;
  if (payload.size() < record_at + sizeof(record_bytes)) return false;
  std::memcpy(&record_bytes, payload.data() + record_at, sizeof(record_bytes));
  return table.to_key == FixedWrite().to_key &&
         table.to_record == DistanceToRecord(table.key_bytes) &&
         payload.size() == record_at + sizeof(record_bytes) + record_bytes;
}

}  // namespace

// These functions bind all members, so that a new one does not compile until it is handled here.

bool AppendInFixedLayout(const ReadRequest& request, std::string* out) {
  const auto& [op, key, have, budget, as_owner, promise, epoch] = request;
  if (!have || as_owner || promise) return false;
  const FixedRead table{.budget_us = ToMicroseconds(budget),
                        .have = *have,
                        .epoch = epoch,
                        .key_bytes = static_cast<uint32_t>(key.size())};
  const FixedMessage<FixedRead> message{kReadRequestHead, op, table};
  AppendFrameOfParts(FrameKind::kPeerMessage, {ObjectBytes(message), key}, out);
  return true;
}

bool AppendInFixedLayout(const ReadReply& reply, std::string* out) {
  const auto& [op, error, same, record] = reply;
  if (error || !record.empty()) return false;
  AppendFixedReply(kReadReplyHead, op, same, out);
  return true;
}

bool AppendInFixedLayout(const WriteRequest& request, std::string* out) {
  const auto& [op, key, record, durability, budget, hint_for, background, more, uses_reserve,
               overwrites, receipts, outbox, epoch, confirmer] = request;
  if (!hint_for.IsNone() || !more.empty() || !receipts.empty() || outbox != OutboxMark() ||
      !confirmer.IsNone()) {
    return false;
  }
  const FixedWrite table{.budget_us = ToMicroseconds(budget),
                         .durability = durability,
                         .background = static_cast<uint8_t>(background),
                         .uses_reserve = static_cast<uint8_t>(uses_reserve),
                         .overwrites = static_cast<uint8_t>(overwrites),
                         .epoch = epoch,
                         .to_record = static_cast<uint32_t>(DistanceToRecord(key.size())),
                         .key_bytes = static_cast<uint32_t>(key.size())};
  const FixedMessage<FixedWrite> message{kWriteRequestHead, op, table};
  const std::array<uint32_t, 2> zeros_and_length = {0, static_cast<uint32_t>(record.size())};
  const size_t padding = PaddedKeyBytes(key.size()) - key.size();
  const std::string_view between = ObjectBytes(zeros_and_length).substr(sizeof(uint32_t) - padding);
  AppendFrameOfParts(FrameKind::kPeerMessage, {ObjectBytes(message), key, between, record}, out);
  return true;
}

bool AppendInFixedLayout(const WriteReply& reply, std::string* out) {
  const auto& [op, error, overwrites, held, is_arrival] = reply;
  if (error || !held.empty() || is_arrival) return false;
  AppendFixedReply(kWriteReplyHead, op, overwrites, out);
  return true;
}

uint64_t GuessRepliedOp(std::string_view input) {
  constexpr size_t kReplyFrameBytes = kFrameHeaderBytes + sizeof(FixedMessage<FixedReply>);
  uint64_t op = 0;
  if (input.size() >= kReplyFrameBytes && FrameBytes(input) == kReplyFrameBytes) {
    std::memcpy(&op, input.data() + kFrameHeaderBytes + sizeof(FixedHead), sizeof(op));
  }
  return op;
}

bool HasFixedLayout(std::string_view payload) {
  if (payload.size() < sizeof(FixedHead) || payload.size() > kPeerPayloadBytesMax ||
      reinterpret_cast<uintptr_t>(payload.data()) % kFrameAlignment != 0) {
    return false;
  }
  const uint32_t type = static_cast<uint8_t>(payload[offsetof(FixedHead, body_type)]);
  if (type == kReadRequestHead.body_type) return IsFixedRead(payload);
  if (type == kWriteRequestHead.body_type) return IsFixedWrite(payload);
  return IsFixedReply(type == kReadReplyHead.body_type ? kReadReplyHead : kWriteReplyHead, payload);
}

}  // namespace eddy::wire
