#include "server/api/dynamodb/tables/index_entries.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "model/record/record.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "storage/records/record_codec.h"

namespace eddy::server {

namespace {

// All entries have one dot, which no node has made, so that a removal covers a write it has not
// seen.
std::string RecordOfEntry(bool is_removed) {
  const lattice::Dot dot{.actor = {.high = 0x656e747279000000, .low = 0}, .counter = 1};
  lattice::Record record;
  record.Put({}, {.dot = dot}, {});
  if (is_removed) record.Delete(lattice::CausalContext(record.context()));
  return storage::EncodeRecord(record);
}

wire::ClientRequest RequestOfEntry(const insight::Table& table, std::string_view item_key,
                                   const tables::Entry& entry, bool removes) {
  return {.bucket = table.BucketOfIndex(entry.index_id),
          .key = tables::EntryKey{entry.index_key, item_key, entry.stamp}.Encode(),
          .action = wire::RestoreAction{RecordOfEntry(removes)}};
}

}  // namespace

Task<Status> IndexEntries::Write(TableRef table, std::string item_key,
                                 std::vector<tables::Entry> entries, RequestScope scope) {
  // The replica that coordinates one may fail. Another one takes the second try.
  constexpr int kTries = 2;
  for (int tries = 1; !entries.empty(); ++tries) {
    std::vector<Future<wire::ClientReply>> replies;
    replies.reserve(entries.size());
    for (const tables::Entry& entry : entries) {
      replies.push_back(context_.Submit(RequestOfEntry(*table, item_key, entry, false), scope));
    }
    std::vector<tables::Entry> unknown;
    for (size_t place = 0; place < entries.size(); ++place) {
      const Future<wire::ClientReply>& awaited = replies[place];
      const wire::ClientReply reply = co_await awaited;
      if (!reply.error) {
        ++context_.counters().entries_written;
      } else if (reply.error->code != Code::kUnknownOutcome) {
        co_return std::unexpected(*reply.error);
      } else if (tries == kTries) {
        co_return Fail(Code::kUnavailable,
                       "nothing written: too few replicas of an index have answered; try again");
      } else {
        unknown.push_back(std::move(entries[place]));
      }
    }
    entries = std::move(unknown);
  }
  co_return Status();
}

void IndexEntries::Remove(const insight::Table& table, const std::string& item_key,
                          const std::vector<tables::Entry>& entries) {
  for (const tables::Entry& entry : entries) {
    ++context_.counters().entries_removed;
    std::ignore = context_.Submit(RequestOfEntry(table, item_key, entry, true), kBackgroundScope);
  }
}

void IndexEntries::NoteStale(TableRef table, const tables::EntryKey& key, uint64_t index_id) {
  constexpr size_t kCleaningMax = 256;
  // A fence would make a write that is still under way begin anew.
  constexpr int kDeadlinesOfWrite = 5;
  ++context_.counters().stale_entries;
  const bool is_old =
      context_.now().wall - key.stamp.made_at > kDeadlinesOfWrite * context_.deadline();
  // In a global table the item may be on its way from another region.
  if (!is_old || !catalogue_.IsLinearizable(*table) || cleaning_.size() >= kCleaningMax) return;
  if (!cleaning_.insert(key.Encode()).second) return;
  context_.Detach(Clean(std::move(table), std::string(key.item_key),
                        {index_id, std::string(key.index_key), key.stamp}));
}

Task<Status> IndexEntries::Clean(TableRef table, std::string item_key, tables::Entry entry) {
  tables::ItemCommand fence{.kind = tables::ItemCommand::Kind::kFence};
  fence.entries.push_back(entry);
  UseDefinition(*table, true, &fence);
  const auto sent =
      context_.Submit(EditRequest(table->Bucket(), item_key, WordsOf(fence)), kBackgroundScope);
  const wire::ClientReply answer = co_await sent;
  cleaning_.erase(tables::EntryKey{entry.index_key, item_key, entry.stamp}.Encode());
  const Result<tables::ItemReply> reply = ItemReplyIn(answer);
  if (!reply) co_return std::unexpected(reply.error());
  if (std::ranges::count(reply->named, entry) == 0) Remove(*table, item_key, fence.entries);
  co_return Status();
}

}  // namespace eddy::server
