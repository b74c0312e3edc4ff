// Apart from the rest of Client, since the table of commands brings every type of Redis with it.
#include <utility>

#include "base/text/words.h"
#include "client/client.h"
#include "model/types/command.h"
#include "model/types/reply.h"

namespace eddy::client {

Result<wire::ClientReply> Client::Run(std::string bucket, std::string key,
                                      const std::vector<std::string_view>& words) {
  const types::Manner manner = words.empty() ? types::Manner::kUnknown : types::MannerOf(words[0]);
  if (manner == types::Manner::kUnknown) {
    return Fail(Code::kInvalidArgument,
                "the first word names no command on one key: docs/develop/redis.md lists them");
  }
  wire::ClientRequest request{.bucket = std::move(bucket), .key = std::move(key)};
  if (manner == types::Manner::kLooks) {
    request.action = wire::GetAction{.words = PackWords(words)};
  } else {
    request.action = wire::EditAction{.words = PackWords(words)};
  }
  wire::ClientReply reply = Execute(std::move(request), true);
  if (reply.error) return std::unexpected(*std::move(reply.error));
  const auto first = types::ReplyReader(reply.result).Next();
  if (!first) return Fail(Code::kUnsupported, "the node does not support commands: upgrade it");
  if (first->kind == types::ReplyKind::kError) {
    return Fail(Code::kInvalidArgument, std::string(first->text));
  }
  return reply;
}

}  // namespace eddy::client
