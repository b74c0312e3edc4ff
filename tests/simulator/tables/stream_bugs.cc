#include "tests/simulator/tables/stream_bugs.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "model/tables/stream_batch.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "storage/fetch.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

wire::ClientReply SuccessWith(std::string_view text) {
  wire::ClientReply reply;
  types::ReplyWriter(&reply.result).Status(text);
  return reply;
}

void KeepOwnUntrimmed(tables::StreamBatch* batch) {
  std::vector<tables::StreamRecord> records;
  size_t bytes = SIZE_MAX;
  batch->Read({}, SIZE_MAX, &bytes, &records);
  std::erase_if(batch->untrimmed, [&](const auto& item) {
    return std::ranges::count(records, item.first, &tables::StreamRecord::key) == 0;
  });
}

}  // namespace

bool StreamBugs::PlantInRequest(wire::ClientRequest* request, Done* done, const Submit& submit) {
  if (!IsOfStreams(bug_) || !IsOrderedBucket(request->bucket)) return true;
  if (std::holds_alternative<wire::GetAction>(request->action)) return PlantInRead(*request, done);
  if (const auto* const list = std::get_if<wire::ListAction>(&request->action)) {
    // Only the closing of a stream asks for this many in the background.
    if (bug_ != PlantedBug::kCloseWithoutScan || !request->is_background || list->limit != 512) {
      return true;
    }
    (*done)({.result = std::string(1, 1)});
    return false;
  }
  const auto* const edit = std::get_if<wire::EditAction>(&request->action);
  const auto words = edit == nullptr ? std::nullopt : UnpackWords(edit->words);
  if (!words) return true;
  if (words->front() == tables::kAddRowCommand) {
    return PlantInBatch(request, words->back(), done, submit);
  }
  if (!words->front().starts_with(tables::kItemCommand)) return true;
  tables::ItemCommand command = tables::ItemCommand::DecodeBody(words->back()).value();
  command.header = tables::HeaderIn(edit->words);
  return PlantInCommand(request, std::move(command), done, submit);
}

bool StreamBugs::PlantInRead(const wire::ClientRequest& request, Done* done) {
  if (bug_ == PlantedBug::kFloorUnchecked && answers_batch_) {
    (*done)({});
    return false;
  }
  if (bug_ != PlantedBug::kMoverReadsOneReplica || !is_ticking_ || request.is_background) {
    return true;
  }
  const std::string key = storage::EncodeKey(
      {ring::TokenOf(request.bucket, request.key).value, request.bucket, request.key});
  std::string row;
  const auto read =
      storage::ReadRecord(&engine_, storage::Space::kData, key, storage::Tier::kDisk, &row);
  if (!read || !storage::EventsIn(key, row)) return true;
  wire::ClientReply reply;
  const lattice::Record record = storage::DecodeRecord(row).value();
  for (const lattice::Sibling& sibling : record.siblings()) {
    reply.siblings.push_back({sibling.dot, sibling.timestamp, sibling.expires_at, sibling.value});
  }
  (*done)(std::move(reply));
  return false;
}

bool StreamBugs::PlantInBatch(wire::ClientRequest* request, std::string_view encoded, Done* done,
                              const Submit& submit) {
  tables::StreamBatch batch = tables::StreamBatch::Decode(encoded).value();
  if (bug_ == PlantedBug::kUntrimmedNotCarried) KeepOwnUntrimmed(&batch);
  const std::string_view name =
      bug_ == PlantedBug::kBatchUnconditional ? "SET" : tables::kAddRowCommand;
  *request =
      server::EditRequest(request->bucket, request->key, {std::string(name), batch.Encode()});
  if (bug_ == PlantedBug::kTrimBeforeBatch) {
    submit(std::move(*request), [](wire::ClientReply&& /*reply*/) {});
    (*done)(SuccessWith("OK"));
    return false;
  }
  *done = [this, told = std::move(*done)](wire::ClientReply&& reply) mutable {
    answers_batch_ = true;
    told(std::move(reply));
    answers_batch_ = false;
  };
  return true;
}

bool StreamBugs::PlantInCommand(wire::ClientRequest* request, tables::ItemCommand command,
                                Done* done, const Submit& submit) {
  using enum tables::ItemCommand::Kind;
  const auto request_of = [request](const tables::ItemCommand& changed) {
    return server::EditRequest(request->bucket, request->key, server::WordsOf(changed));
  };
  if (command.kind == kWrite && command.stream != 0) stream_ = command.stream;
  if ((bug_ == PlantedBug::kStreamFromFeed && command.kind == kWrite && command.stream != 0) ||
      (bug_ == PlantedBug::kFenceDropsEvents && command.kind == kFence && stream_ != 0)) {
    const tables::ItemCommand trim{.kind = kTrim, .indexes = command.indexes, .stream = stream_};
    submit(request_of(trim), [](wire::ClientReply&& /*reply*/) {});
  }
  if (bug_ == PlantedBug::kTrimTakesAll && command.kind == kTrim) {
    command.trimmed = 0;
    *request = request_of(command);
  }
  const bool is_unawaited = bug_ == PlantedBug::kTrimUnawaited && command.kind == kTrim;
  const bool is_skipped =
      bug_ == PlantedBug::kEnableWithoutVotes && command.kind == kVote && command.indexes.empty();
  if (is_unawaited) submit(std::move(*request), [](wire::ClientReply&& /*reply*/) {});
  if (is_unawaited || is_skipped) (*done)(SuccessWith(tables::ItemReply().Encode()));
  return !is_unawaited && !is_skipped;
}

bool StreamBugs::ShowsEvents(const storage::WaitingEvents* events, bool is_leader) const {
  return bug_ != PlantedBug::kOnlyLeaderMarks || events == nullptr || is_leader;
}

Result<storage::MarkPage> StreamBugs::ListMarks(std::string_view from, size_t marks_max) const {
  if (bug_ == PlantedBug::kMarksInMemory) return storage::MarkPage();
  return storage::ListMarks(&engine_, from, marks_max);
}

}  // namespace eddy::sim
