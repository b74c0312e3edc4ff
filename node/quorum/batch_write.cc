#include "node/quorum/batch_write.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

void BatchWrite::Add(std::string key, storage::EditVerb edit) {
  rows_.push_back({std::move(key), std::move(edit)});
}

void BatchWrite::AddJoin(std::string key, std::string record) {
  rows_.push_back({.key = std::move(key), .edit = {}, .record = std::move(record)});
}

void BatchWrite::AppendVerbs(const storage::StoreVerb& pattern,
                             std::vector<storage::StoreVerb>* verbs) {
  for (Row& row : rows_) {
    storage::StoreVerb& verb = verbs->emplace_back(pattern);
    verb.key = row.key;
    verb.continues_batch = &row != &rows_.back();
    if (storage::StoresDraft(pattern)) {
      verb.action = storage::JoinVerb{
          .record = row.record,
          .of_draft = storage::JoinVerb::OfDraft{row.patch, row.remembered_since}};
    } else if (applied_ != 0) {
      verb.action = storage::JoinVerb{row.record};
    } else if (row.record.empty()) {
      verb.action = std::move(row.edit);
    } else {
      verb.action = storage::JoinVerb{.record = std::move(row.record), .shows_record = true};
    }
  }
}

bool BatchWrite::TakeResult(storage::StoreResult* result) {
  if (result->stage == storage::Stage::kDurable) return ++durable_ % rows_.size() == 0;
  Row& row = rows_[applied_];
  row.record = *std::move(result->record);
  if (result->patch.size() < row.record.size()) row.patch = std::move(result->patch);
  row.remembered_since = result->remembered_since;
  bytes_ += BytesOf(row);
  return ++applied_ == rows_.size();
}

bool BatchWrite::SendsPatches() const {
  // With several messages, a refusal would not say which records to send again.
  return IsOneMessage() &&
         std::ranges::any_of(rows_, [](const Row& row) { return !row.patch.empty(); });
}

std::vector<wire::WriteRequest> BatchWrite::MessagesTo(std::span<const PeerIndex> peers,
                                                       const wire::WriteRequest& pattern,
                                                       bool patches) {
  std::vector<wire::WriteRequest> messages;
  size_t bytes = 0;
  for (const Row& row : rows_) {
    const std::string& record = patches && !row.patch.empty() ? row.patch : row.record;
    bytes += BytesOf(row);
    if (!messages.empty() && bytes <= kMessageBytesMax) {
      messages.back().more.push_back({row.key, record});
      continue;
    }
    wire::WriteRequest& message = messages.emplace_back(pattern);
    message.key = row.key;
    message.record = record;
    bytes = BytesOf(row);
  }
  for (const PeerIndex peer : peers) unacknowledged_[peer] = messages.size();
  return messages;
}

}  // namespace eddy::node
