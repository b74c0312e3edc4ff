#include "client/transaction.h"

#include "base/text/words.h"
#include "model/types/reply.h"

namespace eddy::client {

Result<std::optional<std::string>> Transaction::Read(const std::string& bucket,
                                                     const std::string& key) {
  const Name name(bucket, key);
  if (const auto own = written_.find(name); own != written_.end()) return own->second;
  const std::string_view show[] = {"EDDY.SHOW"};
  const wire::ClientReply reply =
      execute_({.bucket = bucket, .key = key, .action = wire::GetAction{.words = PackWords(show)}});
  if (reply.error) return std::unexpected(*reply.error);
  types::ReplyReader reader(reply.result);
  if (const auto first = reader.Next(); first && first->kind == types::ReplyKind::kError) {
    return Fail(Code::kInvalidArgument, std::string(first->text));
  }
  const auto version = reader.Next();
  const auto value = reader.Next();
  if (!version || !value) return Fail(Code::kUnsupported, "the node does not support transactions");
  const auto [known, fresh] = seen_.emplace(name, version->text);
  if (!fresh && known->second != version->text) {
    return Fail(Code::kConflict, "the key has changed since this transaction has read it");
  }
  if (value->kind == types::ReplyKind::kNull) return std::nullopt;
  return std::string(value->text);
}

void Transaction::Write(const std::string& bucket, const std::string& key, std::string value) {
  written_[{bucket, key}] = std::move(value);
}

void Transaction::Delete(const std::string& bucket, const std::string& key) {
  written_[{bucket, key}] = std::nullopt;
}

Status Transaction::Commit() {
  std::vector<types::KeyStep> steps;
  for (const auto& [name, version] : seen_) {
    steps.push_back(
        types::CheckStep(name.first, name.second, version.empty() ? "!*" : "=" + version));
  }
  for (const auto& [name, value] : written_) {
    steps.push_back(
        {name.first, name.second,
         value ? std::vector<std::string>{"SET", *value} : std::vector<std::string>{"DEL"}});
  }
  if (steps.empty()) return {};
  wire::ClientRequest request;
  request.bucket = steps.front().bucket;
  request.key = steps.front().key;
  request.action = wire::EditAction{.words = types::PackSteps(steps)};
  const wire::ClientReply reply = execute_(std::move(request));
  if (reply.error) return std::unexpected(*reply.error);
  const auto read = types::ReadStepsReply(reply.result);
  if (!read) return Fail(Code::kUnsupported, "the node does not support transactions: upgrade it");
  if (!read->failed) return {};
  const auto said = types::ReplyReader(read->replies.back()).Next();
  if (said && said->kind == types::ReplyKind::kError) {
    return Fail(Code::kInvalidArgument, std::string(said->text));
  }
  return Fail(Code::kConflict,
              "nothing written: a key has changed since it was read; run the transaction again");
}

}  // namespace eddy::client
