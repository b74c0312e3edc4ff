#include "server/api/dynamodb/tables/restored_items.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "storage/records/record_codec.h"
#include "wire/restore_request.h"

namespace eddy::server {

namespace {

Task<Result<std::string>> WriteRestoredItem(TableService* service, TableRef table,
                                            wire::ClientRequest request) {
  auto& put = std::get<wire::PutAction>(request.action);
  std::optional<uint64_t> replaced_hash;
  if (!put.context.empty()) replaced_hash = ByteReader(put.context).U64();
  TableWrite write{.table = table, .write = {.item = std::move(put.value)}};
  if (write.write.item.empty()) {
    write.write.kind = tables::ItemWrite::Kind::kDelete;
    write.write.item = tables::AttributesOf(table->keys, request.key);
  }
  if (tables::KeyOf(table->keys, tables::Value(write.write.item)) != request.key) {
    co_return Fail(Code::kInvalidArgument, "nothing restored: the item has another key");
  }
  const auto writing =
      service->writer().Restore(std::move(write), replaced_hash, request.restore_run);
  const Result<tables::ItemResult> result = co_await writing;
  if (!result) co_return std::unexpected(result.error());
  using Verdict = tables::ItemResult::Outcome;
  if (result->outcome == Verdict::kInvalid) co_return Fail(Code::kInvalidArgument, result->message);
  co_return std::string(result->outcome == Verdict::kDone ? "" : wire::kItemChanged);
}

Task<Result<std::string>> ListRestoredItems(TableService* service, TableRef table,
                                            wire::ClientRequest request) {
  const auto& list = std::get<wire::ListAction>(request.action);
  PageRequest wanted{
      .table = table, .limit = list.limit, .scope = {.restore_run = request.restore_run}};
  if (list.cursor != 0) wanted.start = tables::AttributesOf(table->keys, request.key);
  const auto scanning = service->reader().Scan(std::move(wanted), {});
  const Result<ItemPage> page = co_await scanning;
  if (!page) co_return std::unexpected(page.error());
  std::string keys;
  const auto append = [&](const std::string& item) {
    AppendBytes(&keys, tables::KeyOf(table->keys, tables::Value(item)).value_or(""));
  };
  append(page->last_key);
  for (const std::string& item : page->items) append(item);
  co_return keys;
}

Task<Result<std::string>> RefuseRestoredItems(Error error) {
  co_return std::unexpected(std::move(error));
}

Task<Status> AnswerRestore(TableContext* context, Task<Result<std::string>> work, RequestId id,
                           Front::Done done) {
  if (work.done()) {
    // Front::Submit never answers from inside.
    const Future<bool> pause = context->Pause(Duration());
    co_await pause;
  }
  Result<std::string> result = co_await work;
  wire::ClientReply reply{.id = id};
  if (result) {
    reply.result = *std::move(result);
  } else {
    reply.error = result.error();
  }
  done(std::move(reply));
  co_return Status();
}

std::optional<Task<Result<std::string>>> BeginRestoreOfItems(TableService* service,
                                                             wire::ClientRequest* request) {
  const node::BucketTable& buckets = service->context().host().buckets();
  const auto items = buckets.item_buckets().find(request->bucket);
  const TableRef table = items == buckets.item_buckets().end()
                             ? nullptr
                             : service->catalogue().Find(items->second.table);
  if (const auto* const join = std::get_if<wire::RestoreAction>(&request->action)) {
    if (table == nullptr || table->indexes.empty()) return std::nullopt;
    const auto record = storage::DecodeOutline(join->record);
    if (!record || record->IsTombstone()) return std::nullopt;
    return RefuseRestoredItems({Code::kUnsupported,
                                "nothing restored: the table has got an index since the restore "
                                "began; continue the restore"});
  }
  if (!wire::IsRestoreOfItems(*request)) return std::nullopt;
  if (table == nullptr) {
    const Status known = buckets.CheckTable(request->bucket);
    return RefuseRestoredItems(
        known ? Error{Code::kInvalidArgument, "nothing restored: there is no such table"}
              : known.error());
  }
  if (request->IsWrite()) return WriteRestoredItem(service, table, std::move(*request));
  return ListRestoredItems(service, table, std::move(*request));
}

}  // namespace

bool ServeRestoredItems(TableService* service, wire::ClientRequest* request, Front::Done* done) {
  const RequestId id = request->id;
  auto work = BeginRestoreOfItems(service, request);
  if (!work) return false;
  service->context().Detach(
      AnswerRestore(&service->context(), *std::move(work), id, std::move(*done)));
  return true;
}

}  // namespace eddy::server
