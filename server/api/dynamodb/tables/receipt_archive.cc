#include "server/api/dynamodb/tables/receipt_archive.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/tables/receipts.h"
#include "server/api/dynamodb/tables/item_requests.h"

namespace eddy::server {

namespace {

std::string KeyOfReceiptArchive(const ItemPart& part, uint64_t archive) {
  std::string name = "receipts/";
  AppendU64(&name, Hash64(part.key, part.table->id));
  AppendU64(&name, archive);
  return SystemKeyOf(name);
}

wire::ClientRequest RequestToArchive(const ItemPart& part, const tables::ItemReply& demand) {
  const std::chrono::seconds lifetime = tables::Receipts::kKeptFor;
  return EditRequest(part.table->SystemBucket(), KeyOfReceiptArchive(part, demand.archive),
                     {"SET", demand.to_archive, "EX", std::to_string(lifetime.count())});
}

Result<tables::ItemResult> ResultInArchive(const wire::ClientReply& stored,
                                           const tables::ItemCommand& command) {
  if (!stored.error && !stored.siblings.empty()) {
    const tables::Receipts receipts(stored.siblings.front().value);
    const auto effect = receipts.Replay(command.header.invocation, command.EncodeBody(), {});
    auto reply = effect ? tables::ItemReply::Decode(effect->reply) : std::nullopt;
    if (reply && reply->archive == 0) return std::move(reply->result);
  }
  return Fail(Code::kUnknownOutcome,
              "the write has run, but the values that it returned are unavailable; read the item");
}

}  // namespace

Task<uint64_t> StoreReceiptArchive(TableContext* context, const ItemPart* part,
                                   tables::ItemReply demand) {
  const auto sent = context->Submit(RequestToArchive(*part, demand), part->scope);
  const wire::ClientReply answer = co_await sent;
  // A full disk or an outage of other replicas must not block the item. So it keeps its images
  // while it has room, and then gives them up.
  const bool has_failed_before = part->command.header.archive == tables::Receipts::kFailedArchive;
  if (answer.error && !has_failed_before) co_return tables::Receipts::kFailedArchive;
  co_return demand.archive;
}

Task<Result<tables::ItemResult>> ReplayFromArchive(TableContext* context, const ItemPart* part,
                                                   uint64_t archive) {
  const auto sent = context->Submit(
      GetRequest(part->table->SystemBucket(), KeyOfReceiptArchive(*part, archive)), part->scope);
  const wire::ClientReply stored = co_await sent;
  co_return ResultInArchive(stored, part->command);
}

}  // namespace eddy::server
