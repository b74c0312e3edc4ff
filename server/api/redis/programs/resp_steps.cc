#include "server/api/redis/programs/resp_steps.h"

#include <algorithm>
#include <memory>

#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "node/routing/bucket.h"
#include "server/api/redis/resp_error.h"
#include "server/api/redis/resp_reply.h"

namespace eddy::server {

RespSteps::Asking RespSteps::Way::Ask(std::vector<wire::ClientRequest> requests) {
  struct Gathered {
    std::vector<wire::ClientReply> replies;
    size_t count = 0;
    std::move_only_function<void(std::vector<wire::ClientReply>)> resolve;
  };
  Asking asking;
  const auto gathered = std::make_shared<Gathered>();
  gathered->replies.resize(requests.size());
  gathered->resolve = asking.Callback();
  if (requests.empty()) gathered->resolve({});
  for (size_t i = 0; i < requests.size(); ++i) {
    const bool writes = requests[i].IsWrite();
    if (writes) pipeline_.NoteRequest(requests[i].bucket, requests[i].key);
    front_->Submit(std::move(requests[i]),
                   [gathered, i, writes, handle = pipeline_](wire::ClientReply&& reply) {
                     if (writes) handle.NoteWrite(reply);
                     gathered->replies[i] = std::move(reply);
                     if (++gathered->count < gathered->replies.size()) return;
                     gathered->resolve(std::move(gathered->replies));
                   });
  }
  return asking;
}

RespSteps::Asking RespSteps::Way::Ask(wire::ClientRequest request) {
  Asking asking;
  const bool writes = request.IsWrite();
  if (writes) pipeline_.NoteRequest(request.bucket, request.key);
  front_->Submit(std::move(request), [resolve = asking.Callback(), writes,
                                      handle = pipeline_](wire::ClientReply&& reply) {
    if (writes) handle.NoteWrite(reply);
    std::vector<wire::ClientReply> replies;
    replies.push_back(std::move(reply));
    resolve(std::move(replies));
  });
  return asking;
}

wire::ClientRequest RespSteps::Way::Command(uint32_t database, std::string_view key,
                                            const std::vector<std::string_view>& words) {
  wire::ClientRequest request;
  request.bucket = node::BucketTable::RedisBucket(database);
  request.key = key;
  if (types::MannerOf(words.front()) == types::Manner::kLooks) {
    request.action = wire::GetAction{.words = PackWords(words)};
  } else {
    request.action = wire::EditAction{.words = PackWords(words)};
  }
  return request;
}

RespReads RespSteps::Way::ReadWhole(const std::vector<std::string>& keys) {
  return {front_, keys.size(), [database = database_, &keys](size_t index) {
            return Command(database, keys[index], {"EDDY.DUMP"});
          }};
}

void RespSteps::Way::Answer(const wire::ClientReply& reply) {
  if (!Failed(reply)) Finish([&](RespWriter* writer) { RespWriteReply(reply.result, writer); });
}

bool RespSteps::Way::Failed(const std::vector<wire::ClientReply>& replies) {
  return std::ranges::any_of(replies, [&](const wire::ClientReply& one) { return Failed(one); });
}

bool RespSteps::Way::Failed(const wire::ClientReply& reply) {
  if (reply.error) {
    const bool starting = reply.error->code == Code::kUnavailable && IsStarting(front_->Status());
    const std::string text = RespErrorText(reply, starting);
    RespIsTemporary(*reply.error) ? TemporaryError(text) : Error(text);
    return true;
  }
  const auto value = types::ReplyReader(reply.result).Next();
  const bool is_error = value && value->kind == types::ReplyKind::kError;
  if (is_error) Error(value->text);
  return is_error;
}

bool RespSteps::Way::FailedMidway(const std::vector<wire::ClientReply>& replies) {
  for (const wire::ClientReply& reply : replies) {
    if (!reply.error) continue;
    TemporaryError(RespHalfDoneText(RespErrorText(reply, false)));
    return true;
  }
  return Failed(replies);
}

bool RespSteps::Way::SomeFailed(const std::vector<wire::ClientReply>& replies) {
  const bool all_refused = std::ranges::all_of(replies, [](const wire::ClientReply& reply) {
    return reply.error && reply.error->code != Code::kUnknownOutcome;
  });
  return all_refused ? Failed(replies) : FailedMidway(replies);
}

int64_t NumberIn(const wire::ClientReply& reply) {
  const auto value = types::ReplyReader(reply.result).Next();
  return value ? value->number : 0;
}

bool IsFailedStep(const wire::ClientReply& reply) {
  const auto first = types::ReplyReader(reply.result).Next();
  return reply.error || (first && first->kind == types::ReplyKind::kError);
}

bool IsPlaceholderReply(const wire::ClientReply& reply) {
  const auto first = types::ReplyReader(reply.result).Next();
  return first && first->kind == types::ReplyKind::kStatus;
}

WholeKey WholeKeyIn(const wire::ClientReply& reply) {
  WholeKey whole;
  types::ReplyReader reader(reply.result);
  reader.Next();
  if (const auto type = reader.Next()) whole.type = type->text;
  if (const auto expires_ms = reader.Next()) whole.expires_ms = expires_ms->number;
  while (const auto element = reader.Next()) whole.elements.emplace_back(element->text);
  return whole;
}

wire::ClientRequest LoadWhole(uint32_t database, std::string_view key, const WholeKey& whole) {
  const std::string expires_ms = std::to_string(whole.expires_ms);
  std::vector<std::string_view> words = {"EDDY.LOAD", whole.type, expires_ms};
  words.insert(words.end(), whole.elements.begin(), whole.elements.end());
  return RespSteps::Way::Command(database, key, words);
}

bool IsDumpOfNoKey(const wire::ClientReply& dump) {
  types::ReplyReader reader(dump.result);
  reader.Next();
  const auto type = reader.Next();
  return type && type->text == "none";
}

wire::ClientRequest LoadDumped(uint32_t database, std::string_view key,
                               const wire::ClientReply& dump) {
  types::ReplyReader reader(dump.result);
  reader.Next();
  const auto type = reader.Next();
  const auto expiry = reader.Next();
  const std::string expires_ms = std::to_string(expiry ? expiry->number : -1);
  std::vector<std::string_view> words = {"EDDY.LOAD", type ? type->text : "", expires_ms};
  while (const auto element = reader.Next()) words.push_back(element->text);
  return RespSteps::Way::Command(database, key, words);
}

}  // namespace eddy::server
