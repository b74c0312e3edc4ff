#include "server/api/dynamodb/tables/item_requests.h"

#include <utility>

#include "base/bytes.h"
#include "model/types/reply.h"

namespace eddy::server {

void UseDefinition(const insight::Table& table, bool is_linearizable,
                   tables::ItemCommand* command) {
  command->header.known_id = table.newest_id;
  command->is_global = !is_linearizable;
  const bool has_events = table.stream && command->kind == tables::ItemCommand::Kind::kWrite;
  command->stream = has_events ? table.stream->id : 0;
  if (has_events) command->view = table.stream->view;
  command->indexes.clear();
  for (const insight::TableIndex& index : table.indexes) {
    for (const uint64_t id : {index.id, index.building_id, index.retired_id}) {
      if (id != 0) command->indexes.push_back({id, index.name, index.keys});
    }
  }
}

std::vector<std::string> WordsOf(const tables::ItemCommand& command) {
  std::vector<std::string> words;
  words.reserve(3);
  words.emplace_back(command.name());
  words.push_back(command.header.Encode());
  words.push_back(command.EncodeBody());
  return words;
}

wire::ClientRequest EditRequest(std::string bucket, std::string key,
                                const std::vector<std::string>& words) {
  wire::EditAction edit;
  for (const std::string& word : words) AppendBytes(&edit.words, word);
  return {.bucket = std::move(bucket), .key = std::move(key), .action = std::move(edit)};
}

wire::ClientRequest StepsRequest(const std::vector<types::KeyStep>& steps, size_t anchor) {
  return {.bucket = steps[anchor].bucket,
          .key = steps[anchor].key,
          .action = wire::EditAction{types::PackSteps(steps)}};
}

wire::ClientRequest GetRequest(std::string bucket, std::string_view key) {
  return {.bucket = std::move(bucket), .key = std::string(key), .action = wire::GetAction()};
}

wire::ClientRequest VoteRequest(const insight::Table& table, std::string key) {
  tables::ItemCommand vote{.kind = tables::ItemCommand::Kind::kVote};
  UseDefinition(table, /*is_linearizable=*/true, &vote);
  return EditRequest(table.Bucket(), std::move(key), WordsOf(vote));
}

wire::ClientRequest TrimRequest(const insight::Table& table, std::string key, uint64_t stream,
                                uint64_t through) {
  // It needs the indexes, because it gives the item another dot, from which stamps may be derived.
  tables::ItemCommand trim{.kind = tables::ItemCommand::Kind::kTrim, .trimmed = through};
  UseDefinition(table, /*is_linearizable=*/true, &trim);
  trim.stream = stream;
  return EditRequest(table.Bucket(), std::move(key), WordsOf(trim));
}

Result<tables::ItemReply> ItemReplyIn(std::string_view result) {
  const auto value = types::ReplyReader(result).Next();
  std::optional<tables::ItemReply> reply = tables::ItemReply::Decode(value ? value->text : "");
  if (!reply) return Fail(Code::kUnknownOutcome, "the item's leader has sent a malformed reply");
  return *std::move(reply);
}

Result<tables::ItemReply> ItemReplyIn(const wire::ClientReply& reply) {
  return reply.error ? std::unexpected(*reply.error) : ItemReplyIn(reply.result);
}

tables::StoredItem StoredItemIn(const wire::ClientReply& reply) {
  if (reply.siblings.empty()) return {};
  // A restore can join a second value. The same one wins as in Record::LastWriter.
  const wire::ShownSibling* last = &reply.siblings.front();
  for (const wire::ShownSibling& sibling : reply.siblings) {
    if (sibling.timestamp >= last->timestamp) last = &sibling;
  }
  return tables::StoredItem(last->value, last->dot);
}

std::string SystemKeyOf(std::string_view name) {
  return tables::RangeOf(name, {.kind = tables::SortCondition::Kind::kEqual}).from;
}

}  // namespace eddy::server
