#include "model/types/reply.h"

#include <bit>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/text/string_growth.h"

namespace eddy::types {

void ReplyWriter::Integer(int64_t value) {
  Tag(ReplyKind::kInteger);
  AppendU64(out_, static_cast<uint64_t>(value));
}

void ReplyWriter::Double(double value) {
  Tag(ReplyKind::kDouble);
  AppendU64(out_, std::bit_cast<uint64_t>(value));
}

void ReplyWriter::LongDouble(double value) {
  Tag(ReplyKind::kLongDouble);
  AppendU64(out_, std::bit_cast<uint64_t>(value));
}

void ReplyWriter::Text(ReplyKind kind, std::string_view text) {
  if (out_->size() + text.size() >= bytes_max_) {
    bytes_max_ = 0;
    return;
  }
  ReserveNearLimit(out_, bytes_max_);
  Tag(kind);
  AppendBytes(out_, text);
}

void ReplyWriter::Size(ReplyKind kind, size_t size) {
  Tag(kind);
  AppendVarint(out_, size);
}

void ReplyWriter::AddEvent(const ReplyEvent& event) {
  out_->append({ReplyEvent::kTag, event.letter});
  Status(event.name);
  Integer(event.expires_ms);
}

std::string ErrorReply(std::string_view text) {
  std::string reply;
  ReplyWriter(&reply).Error(text);
  return reply;
}

std::string ReplyTooLarge(size_t bytes_max) {
  return fmt::format(
      "ERR nothing done: the reply would have more than {} MiB; ask for fewer values at a time",
      bytes_max >> 20);
}

std::optional<ReplyValue> ReplyReader::Next() {
  ByteReader reader(rest_);
  ReplyValue value{.kind = static_cast<ReplyKind>(reader.U8())};
  switch (value.kind) {
    case ReplyKind::kNull:
    case ReplyKind::kNoArray:
      break;
    case ReplyKind::kInteger:
      value.number = static_cast<int64_t>(reader.U64());
      break;
    case ReplyKind::kDouble:
    case ReplyKind::kLongDouble:
      value.real = std::bit_cast<double>(reader.U64());
      break;
    case ReplyKind::kBulk:
    case ReplyKind::kStatus:
    case ReplyKind::kError:
      value.text = reader.Bytes();
      break;
    case ReplyKind::kArray:
    case ReplyKind::kSet:
    case ReplyKind::kMap:
    case ReplyKind::kPairs:
      value.number = static_cast<int64_t>(reader.Varint());
      break;
    default:
      return std::nullopt;
  }
  if (!reader.ok()) return std::nullopt;
  rest_ = reader.rest();
  return value;
}

std::optional<ReplyEvent> ReplyReader::NextEvent() {
  while (rest_.size() < 2 || rest_[0] != ReplyEvent::kTag) {
    if (!Next()) return std::nullopt;
  }
  const char letter = rest_[1];
  rest_.remove_prefix(2);
  const auto name = Next();
  const auto expires_ms = Next();
  if (!name || !expires_ms) return std::nullopt;
  return ReplyEvent{letter, name->text, expires_ms->number};
}

}  // namespace eddy::types
