#include "node/commands/large_command.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/words.h"
#include "node/requests/get_op.h"
#include "storage/record_codec.h"
#include "wire/context_token.h"

namespace eddy::node {

namespace {

// A plain read, which names no command: it gets the key's context, and a summary or the record.
std::optional<wire::ClientReply> ShowLargeKey(WallTime now, const Run::Key& key,
                                              const EditQueue::Edit& edit) {
  types::ChunkedKey& chunked = *key.large->chunked;
  const wire::GetAction& look = *edit.look;
  const auto shown = chunked.Show();
  if (!shown) return std::nullopt;
  wire::ClientReply reply;
  if (look.record && look.values) {
    const auto whole = chunked.Whole();
    if (!whole) return std::nullopt;
    if (*whole) {
      reply.result = storage::EncodeRecord(**whole);
    } else {
      reply.error = whole->error();
    }
  } else if (look.values && shown->type != types::Type::kNone) {
    reply.error = GetOp::HoldsAnotherType(shown->type);
  }
  const auto own = storage::DecodeRecord(key.opened.record);
  const types::Elements text(*own, now);
  const bool is_string = text.type() == types::Type::kString;
  if (is_string) reply.error.reset();
  reply.context = wire::EncodeContextToken(own->context(), edit.coordination.bucket,
                                           edit.coordination.client_key);
  if (shown->type == types::Type::kNone || own->siblings().empty()) return reply;
  wire::ShownSibling& sibling = reply.siblings.emplace_back(
      wire::ShownSibling{own->siblings().back().dot, shown->written_at, shown->expires_at});
  if (is_string && look.values) {
    sibling.value = text.text();
  } else {
    sibling.left_out_bytes =
        static_cast<uint32_t>(std::min<size_t>(shown->bytes, std::numeric_limits<uint32_t>::max()));
  }
  return reply;
}

}  // namespace

std::optional<wire::ClientReply> RunOnLargeKey(WallTime now, const Run::Key& key,
                                               const Run::Request& request) {
  const EditQueue::Edit& edit = request.edit;
  const std::string& packed = edit.look ? edit.look->words : edit.words;
  if (packed.empty()) return ShowLargeKey(now, key, edit);
  auto result = key.large->chunked->Run(*UnpackWords(packed), request.random);
  if (!result) return std::nullopt;
  return wire::ClientReply{.result = *std::move(result)};
}

}  // namespace eddy::node
