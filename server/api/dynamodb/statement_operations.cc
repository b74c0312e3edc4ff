// The operations that run PartiQL statements. A statement takes the steps of the operation that it
// becomes, under that operation's name in ACL rules. Only the replies have another form.
#include <algorithm>
#include <deque>
#include <utility>
#include <variant>
#include <vector>

#include "server/api/dynamodb/item_operations.h"
#include "server/api/dynamodb/operations.h"
#include "server/api/dynamodb/page_operations.h"
#include "server/api/dynamodb/partiql/statement_requests.h"
#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/requests/shape.h"

namespace eddy::dynamodb {

using partiql::BatchPart;
using partiql::Selection;
using server::TableWrite;
using server::Task;
using tables::ItemResult;
using tables::Value;

namespace {

// Until the size of an item is known.
constexpr size_t kFirstStatementReads = 8;

Call CallAs(Call call, const access::Command& operation) {
  call.command = operation;
  if ((operation.categories & access::kWrite) == 0) call.invocation = {};
  return call;
}

Task<Answer> RefusedStatement(ApiError error) { co_return std::unexpected(std::move(error)); }

// `item` is empty if there is none.
std::string ReplyWithItem(std::string_view item, const Capacity& capacity) {
  JsonWriter out;
  out.text()->reserve(2 * item.size());
  out.BeginObject().Name("Items").BeginArray();
  if (!item.empty()) WriteAttributes(&out, item);
  capacity.WriteOne(&out.EndArray());
  return out.EndObject().Take();
}

Task<Answer> SelectItem(Call call, ReadRequest request) {
  const TableRead& read = request.reads.front();
  if (Checked<void> may = AuthorizeRead(call, read); !may) co_return std::unexpected(may.error());
  auto reading = call.service->reader().Get(NameOfItem(read, read.keys.front()));
  Result<std::string> item = co_await reading;
  if (!item) co_return std::unexpected(call.ErrorOf(item.error()));
  Capacity capacity(request.capacity);
  ChargeRead(read, *item, &capacity);
  co_return ReplyWithItem(Shown(read, *std::move(item)), capacity);
}

// Gives what the statement returns; empty: nothing. `capacity` must outlive the task.
Task<Checked<std::string>> RunWrite(Call call, TableWrite write, Capacity* capacity) {
  call.command = CommandOfWrite(write.write);
  if (Checked<void> may = AuthorizeWrite(call, write); !may) co_return std::unexpected(may.error());
  const bool inserts = write.write.kind == tables::ItemWrite::Kind::kPut;
  const server::TableRef table = write.table;
  capacity->Include(*table);
  auto writing = call.service->writer().Write(std::move(write), call.invocation);
  Result<ItemResult> result = co_await writing;
  if (inserts && result && result->outcome == ItemResult::Outcome::kConditionFailed) {
    co_return Refusal(ErrorType::kDuplicateItem, std::string(kDuplicateItem));
  }
  if (auto failure = FailureOf(call, result)) co_return std::unexpected(*std::move(failure));
  capacity->AddWrite(*table, *result, Capacity::Rate::kConsistent);
  if (Value(result->attributes).payload().empty()) result->attributes.clear();
  co_return std::move(result->attributes);
}

Task<Answer> ChangeItem(Call call, WriteRequest request) {
  // The capacity borrows the table.
  const server::TableRef table = request.writes.front().table;
  Capacity capacity(request.capacity);
  const auto writing = RunWrite(std::move(call), std::move(request.writes.front()), &capacity);
  Checked<std::string> returned = co_await writing;
  if (!returned) co_return std::unexpected(std::move(returned.error()));
  co_return ReplyWithItem(*returned, capacity);
}

Checked<void> AuthorizeSelection(const Call& call, const Selection& selection) {
  if (selection.partitions.empty()) return AuthorizePage(call, selection.query, Value());
  for (const std::string& partition : selection.partitions) {
    if (Checked<void> may = AuthorizePage(call, selection.query, Value(partition)); !may)
      return may;
  }
  return {};
}

Task<Result<server::ItemPage>> ReadSelectedRange(const Call& call, const Selection& selection,
                                                 size_t range, const server::PageRequest& page) {
  server::ItemReader& reader = call.service->reader();
  if (selection.scans) return reader.Scan(page, {});
  return reader.Query(page, selection.ranges[range], selection.query.reverse);
}

// The ranges fill one page, one after the other, and share its limits and its memory charge.
Task<Answer> SelectPage(Call call, Selection selection) {
  if (Checked<void> may = AuthorizeSelection(call, selection); !may) {
    co_return std::unexpected(may.error());
  }
  server::TableContext& context = call.service->context();
  const auto admission = context.AdmitReply();
  const server::TableContext::Charged charge = co_await admission;
  if (!charge) co_return std::unexpected(call.ErrorOf(charge.error()));
  const MonotonicTime until = context.now().monotonic + context.deadline() / 2;
  const PageQuery& query = selection.query;
  server::PageRequest rest = ProjectedPage(query);
  rest.charge = charge->get();
  Capacity capacity(query.capacity);
  capacity.Include(*query.page.table);
  JsonWriter out;
  out.BeginObject().Name("Items").BeginArray();
  size_t range = selection.first_range;
  while (range < selection.range_count()) {
    const auto reading = ReadSelectedRange(call, selection, range, rest);
    Result<server::ItemPage> page = co_await reading;
    if (!page) co_return std::unexpected(call.ErrorOf(page.error()));
    size_t bytes = 0;
    for (const std::string& item : page->items) bytes += item.size();
    out.text()->reserve(out.size() + 2 * bytes);
    for (const std::string& item : page->items) ShowItem(query, item, &out);
    rest.charge->GrowTo(out.size());
    if (capacity.is_wanted()) ChargePage(query, *page, &capacity);
    rest.start = std::move(page->last_key);
    if (!rest.start.empty() || ++range == selection.range_count()) break;
    if (context.now().monotonic >= until) break;
    // A page without a last key has reached neither limit.
    rest.limit -= static_cast<uint32_t>(page->items.size());
    for (const std::string& item : page->items) rest.bytes_before += Value(item).StoredBytes();
  }
  out.EndArray();
  if (range < selection.range_count()) {
    out.Name("NextToken").String(selection.TokenAt(range, rest.start));
  }
  if (!rest.start.empty()) WriteAttributes(&out.Name("LastEvaluatedKey"), rest.start);
  capacity.WriteOne(&out);
  co_return out.EndObject().Take();
}

std::string_view BatchCodeOf(ErrorType type) {
  switch (type) {
    case ErrorType::kValidation:
      return "ValidationError";
    case ErrorType::kResourceNotFound:
      return "ResourceNotFound";
    case ErrorType::kDuplicateItem:
      return "DuplicateItem";
    case ErrorType::kConditionalCheckFailed:
      return "ConditionalCheckFailed";
    case ErrorType::kAccessDenied:
      return "AccessDenied";
    case ErrorType::kThrottling:
      return "ThrottlingError";
    default:
      return "InternalServerError";
  }
}

// The reply to BatchExecuteStatement, from the outcomes of its statements in their order.
class StatementResponses {
 public:
  explicit StatementResponses(CapacityReport report) : capacity_(report) {
    out_.BeginObject().Name("Responses").BeginArray();
  }

  Capacity* capacity() { return &capacity_; }
  size_t bytes() const { return out_.size(); }

  // `item` is empty if the statement returns none.
  void Add(const BatchPart& part, const Checked<std::string>& item) {
    out_.BeginObject();
    if (!item) AddError(item.error());
    if (!part.table.empty()) out_.Name("TableName").String(part.table);
    if (item && !item->empty()) WriteAttributes(&out_.Name("Item"), *item);
    out_.EndObject();
    if (item || item.error().type < ErrorType::kThrottling) has_final_outcome_ = true;
  }

  // SDKs repeat only whole requests, so the batch fails if a retry may help every statement.
  Answer Finish() {
    if (!has_final_outcome_ && gravest_) return std::unexpected(*std::move(gravest_));
    capacity_.WriteList(&out_.EndArray());
    return out_.EndObject().Take();
  }

 private:
  void AddError(const ApiError& error) {
    out_.Name("Error").BeginObject().Name("Code").String(BatchCodeOf(error.type));
    out_.Name("Message").String(error.PrintableMessage());
    if (!error.members.empty()) out_.Raw(error.members);
    out_.EndObject();
    // One unknown outcome must not hide behind an error that says nothing was written.
    if (!gravest_ || gravest_->HttpStatus() == 400 || error.HttpStatus() == 500) gravest_ = error;
  }

  Capacity capacity_;
  JsonWriter out_;
  bool has_final_outcome_ = false;
  std::optional<ApiError> gravest_;
};

// Gives what the statement returns. `part` and `capacity` must outlive the task.
Task<Checked<std::string>> RunBatchRead(Call call, const BatchPart* part,
                                        server::RequestScope scope, Capacity* capacity) {
  if (!part->action) co_return std::unexpected(part->action.error());
  const auto& read = std::get<TableRead>(*part->action);
  if (Checked<void> may = AuthorizeRead(call, read); !may) co_return std::unexpected(may.error());
  capacity->Include(*read.table);
  auto reading = call.service->reader().Get(NameOfItem(read, read.keys.front()), scope);
  Result<std::string> item = co_await reading;
  if (!item) co_return std::unexpected(call.ErrorOf(item.error()));
  ChargeRead(read, *item, capacity);
  co_return Shown(read, *std::move(item));
}

Task<Answer> ReadStatements(Call call, std::vector<BatchPart> parts, CapacityReport report) {
  server::TableContext& context = call.service->context();
  const server::RequestScope scope{.arrival = context.now().monotonic};
  const auto admission = context.AdmitReply();
  const server::TableContext::Charged charge = co_await admission;
  if (!charge) co_return std::unexpected(call.ErrorOf(charge.error()));
  StatementResponses responses(report);
  size_t item_bytes_max = 0;
  // Text is copied when it grows and is sent.
  const auto memory_with = [&](size_t items) {
    return 2 * (responses.bytes() + items * item_bytes_max);
  };
  std::deque<Task<Checked<std::string>>> reading;
  size_t started = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    const size_t end =
        std::min(parts.size(), item_bytes_max == 0 ? i + kFirstStatementReads : SIZE_MAX);
    (*charge)->GrowTo(memory_with(reading.size()));
    // Once a statement has been left out for lack of memory, so are all that follow.
    while (started >= i && started < end && (*charge)->TryGrowTo(memory_with(reading.size() + 1))) {
      reading.push_back(RunBatchRead(call, &parts[started++], scope, responses.capacity()));
    }
    if (reading.empty()) {
      responses.Add(parts[i], Refusal(ErrorType::kThrottling,
                                      "This node has no memory for more items; try again"));
      continue;
    }
    const Task<Checked<std::string>> first = std::move(reading.front());
    reading.pop_front();
    const Checked<std::string> item = co_await first;
    if (item) item_bytes_max = std::max(item_bytes_max, item->size());
    responses.Add(parts[i], item);
  }
  co_return responses.Finish();
}

Task<Answer> WriteStatements(Call call, std::vector<BatchPart> parts, CapacityReport report) {
  StatementResponses responses(report);
  const server::Invocation whole = call.invocation;
  std::vector<Task<Checked<std::string>>> writing;
  for (BatchPart& part : parts) {
    if (!part.action) {
      writing.push_back(RefusedStatement(part.action.error()));
      continue;
    }
    // The part keeps its table, which the capacity borrows.
    auto& write = std::get<TableWrite>(*part.action);
    call.invocation = InvocationOfPart(whole, writing.size());
    writing.push_back(RunWrite(call, {write.table, std::move(write.write)}, responses.capacity()));
  }
  for (size_t i = 0; i < parts.size(); ++i) {
    const Task<Checked<std::string>>& one = writing[i];
    const Checked<std::string> returned = co_await one;
    responses.Add(parts[i], returned);
  }
  co_return responses.Finish();
}

bool NamesUnknownTable(const partiql::ParsedBatch& batch, const TableMap& known) {
  return std::ranges::any_of(batch.statements, [&](const auto& statement) {
    return statement && !known.contains(TableNameIn(statement->table));
  });
}

}  // namespace

Task<Answer> ExecuteStatement(Call call, Json request) {
  Checked<partiql::StatementRequest> decoded =
      partiql::DecodeStatement(request, call.known_tables());
  if (!decoded) return RefusedStatement(std::move(decoded.error()));
  if (auto* const read = std::get_if<ReadRequest>(&*decoded)) {
    return SelectItem(CallAs(std::move(call), kGetAction), std::move(*read));
  }
  if (auto* const write = std::get_if<WriteRequest>(&*decoded)) {
    return ChangeItem(std::move(call), std::move(*write));
  }
  auto& selection = std::get<Selection>(*decoded);
  const access::Command& operation = selection.scans ? kScanCommand : kQueryCommand;
  return SelectPage(CallAs(std::move(call), operation), std::move(selection));
}

Task<Answer> BatchExecuteStatement(Call call, Json request) {
  Checked<partiql::ParsedBatch> batch = partiql::ParseBatch(request);
  if (!batch) co_return std::unexpected(std::move(batch.error()));
  // The table may be so new that this node has not heard of it.
  if (NamesUnknownTable(*batch, call.known_tables())) {
    const Task<Status> syncing = call.service->catalogue().Sync();
    const Status synced = co_await syncing;
    if (!synced) co_return Refusal(ErrorType::kServiceUnavailable, synced.error().text);
  }
  const bool writes = batch->writes;
  const CapacityReport report = batch->capacity;
  auto parts = partiql::PlanBatch(*std::move(batch), call.known_tables());
  if (!parts) co_return std::unexpected(std::move(parts.error()));
  if (writes) {
    const auto writing = WriteStatements(std::move(call), *std::move(parts), report);
    co_return co_await writing;
  }
  const auto reading =
      ReadStatements(CallAs(std::move(call), kGetAction), *std::move(parts), report);
  co_return co_await reading;
}

Task<Answer> ExecuteTransaction(Call call, Json request) {
  auto decoded = partiql::DecodeTransaction(request, call.known_tables());
  if (!decoded) return RefusedStatement(std::move(decoded.error()));
  if (auto* const reads = std::get_if<ReadRequest>(&*decoded)) {
    return ReadAtomically(CallAs(std::move(call), kTransactGetCommand), std::move(*reads));
  }
  return WriteAtomically(CallAs(std::move(call), kTransactWriteCommand),
                         std::get<WriteRequest>(*std::move(decoded)));
}

}  // namespace eddy::dynamodb
