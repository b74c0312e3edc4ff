// The operations that read and write items by their keys: alone, in batches and in transactions.
#include "server/api/dynamodb/item_operations.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "server/api/dynamodb/partiql/columns.h"
#include "server/api/dynamodb/requests/attribute_values.h"

namespace eddy::dynamodb {

using server::TableRef;
using server::Task;
using tables::ItemResult;
using tables::ItemWrite;
using tables::Value;

namespace {

constexpr size_t kBatchReplyBytesMax = 16 * 1024 * 1024;
// Of its JSON, in which a number of three bytes can take 130.
constexpr size_t kBatchTextBytesMax = 2 * kBatchReplyBytesMax;
// Bounds the items that a batch holds beyond its reply.
constexpr size_t kBatchReadsAtOnce = 32;
// Until the size of an item is known.
constexpr size_t kBatchFirstReads = 8;
constexpr std::string_view kConditionFailed = "The conditional request failed";

// A condition tells about the item, so it needs the permission to read.
access::Touch TouchOf(const ItemWrite& write) {
  if (write.kind == ItemWrite::Kind::kCheck) return access::Touch::kReads;
  const bool reads = write.condition || write.returns != ItemWrite::Returns::kNone;
  return reads ? access::Touch::kBoth : access::Touch::kWrites;
}

Checked<ReadRequest> Authorized(const Call& call, Checked<ReadRequest> request) {
  if (!request) return request;
  for (const TableRead& read : request->reads) {
    if (Checked<void> may = AuthorizeRead(call, read); !may) return std::unexpected(may.error());
  }
  return request;
}

Checked<WriteRequest> Authorized(const Call& call, Checked<WriteRequest> request) {
  if (!request || call.is_unlimited()) return request;
  for (const server::TableWrite& write : request->writes) {
    if (Checked<void> may = AuthorizeWrite(call, write); !may) return std::unexpected(may.error());
  }
  return request;
}

// The reply to BatchGetItem, from the outcomes of its keys in their order.
class BatchReply {
 public:
  explicit BatchReply(CapacityReport report) : capacity_(report) {
    found_.BeginObject().Name("Responses").BeginObject();
  }

  bool is_full() const {
    return bytes_ > kBatchReplyBytesMax || found_.size() > kBatchTextBytesMax;
  }
  bool has_processed() const { return has_processed_; }
  // An estimate of its memory with this many more items. Text is copied when it grows and is sent.
  size_t MemoryWith(size_t items) const { return 2 * (found_.size() + items * item_bytes_max_); }

  // nullopt: the key was not read.
  void Add(const TableRead& read, const std::string& key, std::optional<std::string> item) {
    if (&key == &read.keys.front()) found_.Name(read.given_name).BeginArray();
    if (item) bytes_ += Value(*item).StoredBytes();
    if (item) item_bytes_max_ = std::max(item_bytes_max_, item->size());
    if (!item || is_full()) {
      WriteAttributes(&keys_left_, key);
    } else {
      has_processed_ = true;
      ChargeRead(read, *item, &capacity_);
      if (!item->empty()) WriteAttributes(&found_, Shown(read, *std::move(item)));
    }
    if (&key != &read.keys.back()) return;
    found_.EndArray();
    if (keys_left_.size() == 0) return;
    left_.Name(read.given_name).BeginObject().Raw(read.given_members);
    left_.Name("Keys")
        .BeginArray()
        .Raw(std::exchange(keys_left_, {}).Take())
        .EndArray()
        .EndObject();
  }

  std::string Finish() {
    found_.EndObject().Name("UnprocessedKeys").BeginObject().Raw(left_.Take()).EndObject();
    capacity_.WriteList(&found_);
    return found_.EndObject().Take();
  }

 private:
  Capacity capacity_;
  JsonWriter found_;
  JsonWriter left_;
  JsonWriter keys_left_;  // of the current table
  size_t bytes_ = 0;
  size_t item_bytes_max_ = 0;
  bool has_processed_ = false;
};

// What the reply to a write says about its item, kept because the write itself is given away.
struct Written {
  TableRef table;
  std::string collection = {};  // the partition key as a map; empty: it is not reported
  uint64_t bytes = 0;
  bool is_insert = false;
};

std::vector<Written> NoteWrites(const WriteRequest& request) {
  std::vector<Written> written;
  for (const auto& [table, write] : request.writes) {
    Written& each = written.emplace_back(Written{table});
    each.is_insert = request.is_of_statements && write.kind == ItemWrite::Kind::kPut;
    if (request.capacity != CapacityReport::kNone) each.bytes = Value(write.item).StoredBytes();
    if (!request.reports_collections || write.kind == ItemWrite::Kind::kCheck ||
        std::ranges::none_of(table->indexes, &insight::TableIndex::is_local)) {
      continue;
    }
    const std::string& name = table->keys.partition.name;
    each.collection = tables::MakeMap({{name, Value(write.item).Find(name)}});
  }
  return written;
}

// The estimate warns DynamoDB's clients of its limit of 10 GB for a collection. Eddy has no such
// limit and does not measure collections, so it gives the lowest range.
void WriteCollection(JsonWriter* out, std::string_view key) {
  WriteAttributes(&out->BeginObject().Name("ItemCollectionKey"), key);
  out->Name("SizeEstimateRangeGB").Raw("[0.0,1.0]").EndObject();
}

void WriteCollections(JsonWriter* out, std::span<const Written> written) {
  std::map<std::string_view, std::set<std::string_view>> by_table;
  for (const Written& each : written) {
    if (!each.collection.empty()) by_table[each.table->name].insert(each.collection);
  }
  if (by_table.empty()) return;
  out->Name("ItemCollectionMetrics").BeginObject();
  for (const auto& [table, keys] : by_table) {
    out->Name(table).BeginArray();
    for (const std::string_view key : keys) WriteCollection(out, key);
    out->EndArray();
  }
  out->EndObject();
}

Task<Answer> WriteOneItem(Call call, Checked<WriteRequest> decoded) {
  decoded = Authorized(call, std::move(decoded));
  if (!decoded) co_return std::unexpected(decoded.error());
  const std::vector<Written> written = NoteWrites(*decoded);
  auto writing = call.service->writer().Write(std::move(decoded->writes.front()), call.invocation);
  const Result<ItemResult> result = co_await writing;
  if (auto failure = FailureOf(call, result)) co_return std::unexpected(*std::move(failure));
  JsonWriter out;
  out.BeginObject();
  if (!Value(result->attributes).payload().empty()) {
    WriteAttributes(&out.Name("Attributes"), result->attributes);
  }
  Capacity capacity(decoded->capacity);
  capacity.AddWrite(*written.front().table, *result, Capacity::Rate::kConsistent);
  capacity.WriteOne(&out);
  if (!written.front().collection.empty()) {
    WriteCollection(&out.Name("ItemCollectionMetrics"), written.front().collection);
  }
  co_return out.EndObject().Take();
}

// The writes of one table are next to each other.
void WriteUnprocessed(JsonWriter* out, const WriteRequest& request, std::span<const size_t> left) {
  out->Name("UnprocessedItems").BeginObject();
  const std::string* open_table = nullptr;
  for (const size_t position : left) {
    const std::string& name = request.given_names[position];
    if (open_table == nullptr || *open_table != name) {
      if (open_table != nullptr) out->EndArray();
      out->Name(name).BeginArray();
      open_table = &name;
    }
    const ItemWrite& write = request.writes[position].write;
    const bool is_put = write.kind == ItemWrite::Kind::kPut;
    out->BeginObject().Name(is_put ? "PutRequest" : "DeleteRequest").BeginObject();
    WriteAttributes(&out->Name(is_put ? "Item" : "Key"), write.item);
    out->EndObject().EndObject();
  }
  if (open_table != nullptr) out->EndArray();
  out->EndObject();
}

ApiError TransactionError(const Call& call, const Error& error, size_t actions) {
  // SDKs repeat a request that was throttled, but not one that was canceled.
  if (error.reason != Reason::kContended) return call.ErrorOf(error);
  // The node does not say which of the items was in the way.
  const std::vector<CancellationReason> reasons(
      actions, {"TransactionConflict", "Transaction is ongoing for the item"});
  return Cancellation(reasons);
}

ApiError CancellationBy(std::span<const ItemResult> results, std::span<const Written> written) {
  std::vector<CancellationReason> reasons;
  for (const ItemResult& result : results) {
    const bool is_insert = written[reasons.size()].is_insert;
    CancellationReason& reason = reasons.emplace_back();
    if (result.outcome == ItemResult::Outcome::kInvalid) {
      reason = {"ValidationError", result.message};
    } else if (result.outcome == ItemResult::Outcome::kConditionFailed && is_insert) {
      reason = {"DuplicateItem", std::string(kDuplicateItem)};
    } else if (result.outcome == ItemResult::Outcome::kConditionFailed) {
      reason = {"ConditionalCheckFailed", std::string(kConditionFailed), result.attributes};
    }
  }
  return Cancellation(reasons);
}

std::string CommittedReply(const server::TransactionResult& result,
                           std::span<const Written> written, const WriteRequest& request) {
  // DynamoDB bills a repeated transaction as a read of its items.
  const bool is_repeated = result.results.empty();
  Capacity capacity(request.capacity);
  for (size_t i = 0; i < written.size(); ++i) {
    const insight::Table& table = *written[i].table;
    if (is_repeated) {
      capacity.AddRead(table, nullptr, written[i].bytes, Capacity::Rate::kTransactional);
    } else {
      capacity.AddWrite(table, result.results[i], Capacity::Rate::kTransactional);
    }
  }
  JsonWriter out;
  out.BeginObject();
  if (request.is_of_statements) out.Name("Responses").BeginArray().EndArray();
  capacity.WriteList(&out, is_repeated ? "ReadCapacityUnits" : "WriteCapacityUnits");
  WriteCollections(&out, written);
  return out.EndObject().Take();
}

}  // namespace

const access::Command& CommandOfWrite(const ItemWrite& write) {
  if (write.kind == ItemWrite::Kind::kCheck) return kGetAction;
  if (write.kind == ItemWrite::Kind::kPut) return kPutAction;
  return write.kind == ItemWrite::Kind::kUpdate ? kUpdateAction : kDeleteAction;
}

Checked<void> AuthorizeRead(const Call& call, const TableRead& read) {
  if (call.is_unlimited()) return {};
  for (const std::string& key : read.keys) {
    const Call::Use use{read.table->name, access::Touch::kReads,
                        Value(key).Find(read.table->keys.partition.name), &kGetAction};
    if (Checked<void> may = call.Authorize(use); !may) return may;
  }
  return {};
}

Checked<void> AuthorizeWrite(const Call& call, const server::TableWrite& write) {
  const Value partition = Value(write.write.item).Find(write.table->keys.partition.name);
  return call.Authorize(
      {write.table->name, TouchOf(write.write), partition, &CommandOfWrite(write.write)});
}

server::ItemName NameOfItem(const TableRead& read, std::string_view attributes) {
  return {read.table, tables::KeyOf(read.table->keys, Value(attributes)).value_or("")};
}

void ChargeRead(const TableRead& read, std::string_view item, Capacity* capacity) {
  if (!capacity->is_wanted()) return;
  capacity->AddRead(*read.table, nullptr, Value(item).StoredBytes(),
                    read.is_consistent ? Capacity::Rate::kConsistent : Capacity::Rate::kEventual);
}

std::string Shown(const TableRead& read, std::string item) {
  if (read.filter && !tables::Holds(*read.filter, Value(item))) return {};
  if (item.empty() || !read.projection) return item;
  if (read.shows_columns) return partiql::ColumnsOf(*read.projection, Value(item));
  return tables::Project(*read.projection, Value(item));
}

std::optional<ApiError> FailureOf(const Call& call, const Result<ItemResult>& result) {
  if (!result) return call.ErrorOf(result.error());
  if (result->outcome == ItemResult::Outcome::kDone) return std::nullopt;
  if (result->outcome == ItemResult::Outcome::kInvalid) {
    return ApiError{ErrorType::kValidation, result->message};
  }
  JsonWriter members;
  if (!result->attributes.empty()) WriteAttributes(&members.Name("Item"), result->attributes);
  return ApiError{ErrorType::kConditionalCheckFailed, std::string(kConditionFailed),
                  members.Take()};
}

server::Invocation InvocationOfPart(server::Invocation whole, size_t position) {
  if (!whole.id.IsNone()) whole.id.client = Hash64(std::to_string(position), whole.id.client);
  return whole;
}

Task<Answer> GetItem(Call call, Json request) {
  const auto decoded = Authorized(call, DecodeGetItem(request, call.known_tables()));
  if (!decoded) co_return std::unexpected(decoded.error());
  const TableRead& read = decoded->reads.front();
  auto reading = call.service->reader().Get(NameOfItem(read, read.keys.front()));
  Result<std::string> item = co_await reading;
  if (!item) co_return std::unexpected(call.ErrorOf(item.error()));
  Capacity capacity(decoded->capacity);
  ChargeRead(read, *item, &capacity);
  JsonWriter out;
  out.text()->reserve(2 * item->size());
  out.BeginObject();
  if (!item->empty()) WriteAttributes(&out.Name("Item"), Shown(read, *std::move(item)));
  capacity.WriteOne(&out);
  co_return out.EndObject().Take();
}

Task<Answer> BatchGetItem(Call call, Json request) {
  const auto decoded = Authorized(call, DecodeBatchGet(request, call.known_tables()));
  if (!decoded) co_return std::unexpected(decoded.error());
  std::vector<std::pair<const TableRead*, const std::string*>> keys;
  for (const TableRead& read : decoded->reads) {
    for (const std::string& key : read.keys) keys.emplace_back(&read, &key);
  }
  server::TableContext& context = call.service->context();
  const server::RequestScope scope{.arrival = context.now().monotonic};
  const auto admission = context.AdmitReply();
  const server::TableContext::Charged charge = co_await admission;
  if (!charge) co_return std::unexpected(call.ErrorOf(charge.error()));
  BatchReply reply(decoded->capacity);
  std::deque<Task<Result<std::string>>> reading;
  std::optional<Error> error;
  size_t started = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    const size_t end = std::min(keys.size(), i + (i == 0 ? kBatchFirstReads : kBatchReadsAtOnce));
    (*charge)->GrowTo(reply.MemoryWith(reading.size()));
    // After an error nothing more is begun, so the batch ends within about one deadline. Once a key
    // has been left out for lack of memory, so are all that follow.
    while (started >= i && started < end && !error && !reply.is_full() &&
           (*charge)->TryGrowTo(reply.MemoryWith(reading.size() + 1))) {
      const auto [read, key] = keys[started++];
      reading.push_back(call.service->reader().Get(NameOfItem(*read, *key), scope));
    }
    std::optional<std::string> item;
    if (!reading.empty()) {
      const Task<Result<std::string>> first = std::move(reading.front());
      reading.pop_front();
      Result<std::string> result = co_await first;
      if (result) {
        item = *std::move(result);
      } else {
        error = result.error();
      }
    }
    reply.Add(*keys[i].first, *keys[i].second, std::move(item));
  }
  if (error && !reply.has_processed()) co_return std::unexpected(call.ErrorOf(*error));
  co_return reply.Finish();
}

Task<Answer> TransactGetItems(Call call, Json request) {
  const TableMap& known = call.known_tables();
  return ReadAtomically(std::move(call), DecodeTransactGet(request, known));
}

Task<Answer> ReadAtomically(Call call, Checked<ReadRequest> request) {
  const auto decoded = Authorized(call, std::move(request));
  if (!decoded) co_return std::unexpected(decoded.error());
  const std::vector<TableRead>& reads = decoded->reads;
  std::vector<server::ItemName> names;
  names.reserve(reads.size());
  for (const TableRead& read : reads) names.push_back(NameOfItem(read, read.keys.front()));
  auto reading = call.service->reader().GetAtomically(std::move(names));
  Result<std::vector<std::string>> items = co_await reading;
  if (!items) co_return std::unexpected(TransactionError(call, items.error(), reads.size()));
  size_t bytes = 0;
  for (const std::string& item : *items) bytes += Value(item).StoredBytes();
  if (bytes > kTransactionBytesMax) {
    co_return Refusal(
        ErrorType::kValidation,
        fmt::format("Transaction payload size cannot exceed 4MB. Payload Size: {}", bytes));
  }
  Capacity capacity(decoded->capacity);
  JsonWriter out;
  out.BeginObject().Name("Responses").BeginArray();
  for (size_t i = 0; i < reads.size(); ++i) {
    std::string& item = (*items)[i];
    capacity.AddRead(*reads[i].table, nullptr, Value(item).StoredBytes(),
                     Capacity::Rate::kTransactional);
    const std::string shown = Shown(reads[i], std::move(item));
    out.BeginObject();
    if (!Value(shown).payload().empty()) WriteAttributes(&out.Name("Item"), shown);
    out.EndObject();
  }
  capacity.WriteList(&out.EndArray(), "ReadCapacityUnits");
  co_return out.EndObject().Take();
}

Task<Answer> PutItem(Call call, Json request) {
  const TableMap& known = call.known_tables();
  return WriteOneItem(std::move(call), DecodeWrite(ItemWrite::Kind::kPut, request, known));
}

Task<Answer> UpdateItem(Call call, Json request) {
  const TableMap& known = call.known_tables();
  return WriteOneItem(std::move(call), DecodeWrite(ItemWrite::Kind::kUpdate, request, known));
}

Task<Answer> DeleteItem(Call call, Json request) {
  const TableMap& known = call.known_tables();
  return WriteOneItem(std::move(call), DecodeWrite(ItemWrite::Kind::kDelete, request, known));
}

Task<Answer> BatchWriteItem(Call call, Json request) {
  const auto decoded = Authorized(call, DecodeBatchWrite(request, call.known_tables()));
  if (!decoded) co_return std::unexpected(decoded.error());
  std::vector<Written> written = NoteWrites(*decoded);
  std::vector<Task<Result<ItemResult>>> writing;
  for (const server::TableWrite& write : decoded->writes) {
    writing.push_back(
        call.service->writer().Write(write, InvocationOfPart(call.invocation, writing.size())));
  }
  Capacity capacity(decoded->capacity);
  std::vector<size_t> left;
  std::optional<ApiError> gravest;
  for (size_t i = 0; i < writing.size(); ++i) {
    const Task<Result<ItemResult>>& one = writing[i];
    const Result<ItemResult> result = co_await one;
    std::optional<ApiError> failure = FailureOf(call, result);
    if (!failure) {
      capacity.AddWrite(*written[i].table, *result, Capacity::Rate::kConsistent);
      continue;
    }
    left.push_back(i);
    written[i].collection.clear();
    // One unknown outcome must not hide behind the 400 of another write.
    if (!gravest || gravest->HttpStatus() == 400) gravest = std::move(failure);
  }
  if (left.size() == writing.size()) co_return std::unexpected(*std::move(gravest));
  JsonWriter out;
  WriteUnprocessed(&out.BeginObject(), *decoded, left);
  WriteCollections(&out, written);
  capacity.WriteList(&out);
  co_return out.EndObject().Take();
}

Task<Answer> TransactWriteItems(Call call, Json request) {
  const TableMap& known = call.known_tables();
  return WriteAtomically(std::move(call), DecodeTransactWrite(request, known));
}

Task<Answer> WriteAtomically(Call call, Checked<WriteRequest> request) {
  using Outcome = server::TransactionResult::Outcome;
  auto decoded = Authorized(call, std::move(request));
  if (!decoded) co_return std::unexpected(decoded.error());
  const std::vector<Written> written = NoteWrites(*decoded);
  auto writing =
      call.service->writer().Transact(std::move(decoded->writes), decoded->token, call.invocation);
  const Result<server::TransactionResult> result = co_await writing;
  if (!result) co_return std::unexpected(TransactionError(call, result.error(), written.size()));
  if (result->outcome == Outcome::kCanceled)
    co_return std::unexpected(CancellationBy(result->results, written));
  if (result->outcome == Outcome::kTokenMismatch) {
    co_return Refusal(ErrorType::kIdempotentParameterMismatch,
                      "The ClientRequestToken was used for a request with other parameters within "
                      "the last 10 minutes");
  }
  co_return CommittedReply(*result, written, *decoded);
}

}  // namespace eddy::dynamodb
