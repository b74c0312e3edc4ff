#include "server/api/redis/commands/resp_dump.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "model/rdb/encoder.h"
#include "model/types/reply.h"
#include "model/types/transfer.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

WallTime DumpedExpiry(int64_t ms) {
  return ms == -1 ? lattice::Sibling::kNever : WallTime(std::chrono::milliseconds(ms));
}

void RenderDump(const wire::ClientReply& reply, RespWriter* writer) {
  const auto first = types::ReplyReader(reply.result).Next();
  if (first && first->kind == types::ReplyKind::kError) return writer->Error(first->text);
  const auto key = RespDumpedKey(reply);
  key ? writer->Bulk(rdb::EncodeDump(key->value)) : writer->Null();
}

}  // namespace

void RespRunDump(const RespCall& call) {
  call.pipeline.Run(RespSteps::Way::Command(call.client.database, call.arguments[1], {"EDDY.DUMP"}),
                    RenderDump);
}

void RespRunRestore(const RespCall& call) {
  std::vector<std::string_view> words = {"RESTORE"};
  words.insert(words.end(), call.arguments.begin() + 2, call.arguments.end());
  // Any other payload goes to the key as it is: it is one of Eddy 0.1, or is refused there.
  std::string converted;
  if (auto value = rdb::ReadDump(words[2])) {
    if (value->refused) return call.Error("ERR cannot restore the key: " + value->refused->text);
    if (value->collection.type == types::Type::kNone) {
      value->collection = {.type = types::Type::kString,
                           .elements = {{.value = std::move(value->bytes)}}};
    }
    converted = types::PayloadOf(value->collection);
    words[2] = converted;
  }
  call.pipeline.Run(RespSteps::Way::Command(call.client.database, call.arguments[1], words));
}

std::optional<rdb::Key> RespDumpedKey(const wire::ClientReply& reply) {
  using types::Type;
  WholeKey whole = WholeKeyIn(reply);
  const Type type = types::TypeNamed(whole.type);
  if (type == Type::kNone || whole.elements.empty()) return std::nullopt;
  rdb::Key key{.name = {}, .expires_at = DumpedExpiry(whole.expires_ms), .value = {}};
  if (type == Type::kString) {
    key.value.bytes = std::move(whole.elements.front());
    return key;
  }
  key.value.collection.type = type;
  size_t at = 0;
  const auto next = [&] {
    return at < whole.elements.size() ? std::move(whole.elements[at++]) : std::string();
  };
  while (at < whole.elements.size()) {
    types::Collection::Element& element = key.value.collection.elements.emplace_back();
    if (type != Type::kList && type != Type::kHyperLogLog) element.name = next();
    if (type == Type::kSortedSet) {
      element.score = types::ParseScore(next()).value_or(0);
    } else if (type != Type::kSet) {
      element.value = next();
    }
    if (type == Type::kHash) {
      element.expires_at = DumpedExpiry(types::ParseInteger(next()).value_or(-1));
    }
  }
  return key;
}

}  // namespace eddy::server
