#include "server/api/redis/resp_reply.h"

#include "model/types/reply.h"
#include "model/types/structures/number.h"

namespace eddy::server {

namespace {

using types::ReplyKind;
using types::ReplyValue;

void Write(const ReplyValue& value, RespWriter* writer) {
  const auto size = static_cast<size_t>(value.number);
  switch (value.kind) {
    case ReplyKind::kNull:
      return writer->Null();
    case ReplyKind::kNoArray:
      return writer->NoArray();
    case ReplyKind::kInteger:
      return writer->Integer(value.number);
    case ReplyKind::kDouble:
      return writer->Double(types::FormatScore(value.real));
    case ReplyKind::kLongDouble:
      return writer->Double(types::FormatFloat(value.real));
    case ReplyKind::kBulk:
      return writer->Bulk(value.text);
    case ReplyKind::kStatus:
      return writer->Simple(value.text);
    case ReplyKind::kError:
      return writer->Error(value.text);
    case ReplyKind::kArray:
      return writer->Array(size);
    case ReplyKind::kSet:
      return writer->Set(size);
    case ReplyKind::kMap:
      return writer->Map(size);
    case ReplyKind::kPairs:
      return writer->Array(writer->version() == RespVersion::k3 ? size : 2 * size);
  }
}

}  // namespace

void RespWriteReply(std::string_view reply, RespWriter* writer) {
  types::ReplyReader reader(reply);
  while (const auto value = reader.Next()) {
    Write(*value, writer);
    if (value->kind != ReplyKind::kPairs || writer->version() != RespVersion::k3) continue;
    // In RESP3 each pair is an array of its own.
    for (int64_t pair = 0; pair < value->number; ++pair) {
      writer->Array(2);
      for (int part = 0; part < 2; ++part) {
        if (const auto of = reader.Next()) Write(*of, writer);
      }
    }
  }
}

}  // namespace eddy::server
