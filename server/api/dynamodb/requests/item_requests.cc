#include "server/api/dynamodb/requests/item_requests.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/requests/expressions.h"

namespace eddy::dynamodb {

using tables::ItemWrite;
using tables::Value;

namespace {

using WriteKind = ItemWrite::Kind;

constexpr size_t kBatchKeysMax = 100;
constexpr size_t kBatchWritesMax = 25;
constexpr size_t kProjectionsBytesMax = 4 * 1024 * 1024;
constexpr std::string_view kDuplicateActions =
    "Transaction request cannot include multiple operations on one item";

constexpr ExpressionParameters kOfRead{{"ProjectionExpression"}, {"AttributesToGet"}};
constexpr ExpressionParameters kOfPut{{"ConditionExpression"}, {"Expected", "ConditionalOperator"}};
constexpr ExpressionParameters kOfUpdate{{"UpdateExpression", "ConditionExpression"},
                                         {"AttributeUpdates", "Expected", "ConditionalOperator"}};

// In the order of ItemWrite::Kind and ItemWrite::Returns.
constexpr auto kActionNames =
    std::to_array<std::string_view>({"Put", "Update", "Delete", "ConditionCheck"});
constexpr auto kReturnNames =
    std::to_array<std::string_view>({"NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"});

// Transactions have no legacy parameters.
enum class Within : uint8_t { kNothing, kTransaction };

ExpressionParameters ParametersWithin(Within within, const ExpressionParameters& all) {
  return within == Within::kTransaction ? ExpressionParameters{all.modern} : all;
}

// A key that does not fit its table cancels a transaction, where it fails another request. Only the
// first one is named.
class Mismatches {
 public:
  void Note(const Validation& of_action) {
    if (of_action.ok() || has_any_) return reasons_.push_back({});
    reasons_.push_back({"ValidationError", of_action.error().error().message});
    has_any_ = true;
  }
  void Report(Validation* validation) const {
    if (has_any_) validation->Refuse(Cancellation(reasons_));
  }

 private:
  std::vector<CancellationReason> reasons_;
  bool has_any_ = false;
};

template <class Request>
Checked<Request> Conclude(Request request, const Validation& validation) {
  if (!validation.ok()) return validation.error();
  return request;
}

// Of its values and names, which placeholders can make far longer than the request.
size_t BytesOf(const tables::Expression& expression) {
  size_t bytes = expression.value.size();
  for (const tables::PathStep& step : expression.path) bytes += step.name.size();
  for (const tables::Expression& operand : expression.operands) bytes += BytesOf(operand);
  return bytes;
}

void CountProjection(const TableRead& read, size_t* bytes, Validation* validation) {
  if (read.projection) *bytes += BytesOf(*read.projection);
  if (*bytes > kProjectionsBytesMax) {
    validation->Refuse("The projections of the request name more than {} bytes together",
                       kProjectionsBytesMax);
  }
}

// Without its table.
TableRead ReadGet(Json get, Within within, Validation* validation) {
  const ExpressionParameters parameters = ParametersWithin(within, kOfRead);
  CheckExpressionStyle(get, parameters, validation);
  TableRead read{.is_consistent = get["ConsistentRead"].is_true()};
  read.keys.push_back(ReadAttributes(get["Key"], validation));
  read.projection = ReadExpressions(get, parameters, validation).projection;
  return read;
}

std::string EchoOfBatchMembers(Json entry) {
  JsonWriter out;
  if (const Json flag = entry["ConsistentRead"]) out.Name("ConsistentRead").Boolean(flag.is_true());
  if (const Json text = entry["ProjectionExpression"]) {
    out.Name("ProjectionExpression").String(text.text());
  }
  if (const Json names = entry["ExpressionAttributeNames"]) {
    out.Name("ExpressionAttributeNames").BeginObject();
    for (const auto [key, name] : names.members()) out.Name(key).String(name.text());
    out.EndObject();
  }
  if (const Json names = entry["AttributesToGet"]) {
    out.Name("AttributesToGet").BeginArray();
    for (const Json name : names.elements()) out.String(name.text());
    out.EndArray();
  }
  return out.Take();
}

ItemWrite ReadKeyOrItem(WriteKind kind, Json request, Validation* validation) {
  const bool is_put = kind == WriteKind::kPut;
  ItemWrite write{.kind = kind,
                  .item = ReadAttributes(request[is_put ? "Item" : "Key"], validation)};
  if (is_put && Value(write.item).StoredBytes() > tables::kItemBytesMax) {
    validation->Refuse("{}", kItemTooLarge);
  }
  return write;
}

ItemWrite ReadWrite(WriteKind kind, Json request, Within within, Validation* validation) {
  const ExpressionParameters parameters =
      ParametersWithin(within, kind == WriteKind::kUpdate ? kOfUpdate : kOfPut);
  CheckExpressionStyle(request, parameters, validation);
  ItemWrite write = ReadKeyOrItem(kind, request, validation);
  if (const Json returns = request["ReturnValues"]; returns && within == Within::kNothing) {
    write.returns = static_cast<ItemWrite::Returns>(
        std::ranges::find(kReturnNames, returns.text()) - kReturnNames.begin());
    if (kind != WriteKind::kUpdate && write.returns > ItemWrite::Returns::kAllOld) {
      validation->Refuse("ReturnValues can only be ALL_OLD or NONE");
    }
  }
  write.returns_old_on_failure = request["ReturnValuesOnConditionCheckFailure"].text() == "ALL_OLD";
  Expressions expressions = ReadExpressions(request, parameters, validation);
  write.condition = std::move(expressions.condition);
  write.update = std::move(expressions.update);
  return write;
}

// Requires that each write has its table, unless the validation has failed.
Checked<WriteRequest> ConcludeWrites(WriteRequest decoded, Json request,
                                     const Validation& validation) {
  if (!validation.ok()) return validation.error();
  decoded.capacity = CapacityReportOf(request);
  decoded.reports_collections = request["ReturnItemCollectionMetrics"].text() == "SIZE";
  for (server::TableWrite& write : decoded.writes) PrepareForReport(decoded.capacity, &write);
  return decoded;
}

// The member of a TransactWriteItem that is set.
std::pair<WriteKind, Json> ActionOf(Json entry, Validation* validation) {
  std::pair<WriteKind, Json> action;
  size_t count = 0;
  for (size_t i = 0; i < kActionNames.size(); ++i) {
    if (!entry[kActionNames[i]]) continue;
    action = {static_cast<WriteKind>(i), entry[kActionNames[i]]};
    ++count;
  }
  if (count != 1) {
    validation->Refuse("TransactItems can only contain one of Check, Put, Update or Delete");
  }
  return action;
}

// Of what the writes mean, because a client may order the members of its JSON differently.
Digest DigestOfWrites(std::span<const server::TableWrite> writes) {
  std::string bytes;
  for (const auto& [table, write] : writes) {
    AppendBytes(&bytes, table->name);
    AppendU8(&bytes, static_cast<uint8_t>(write.kind));
    AppendBytes(&bytes, write.item);
    for (const auto* expression : {&write.condition, &write.update}) {
      AppendU8(&bytes, expression->has_value() ? 1 : 0);
      if (*expression) tables::AppendExpression(&bytes, **expression);
    }
  }
  return Hash128(bytes);
}

}  // namespace

CapacityReport CapacityReportOf(Json request) {
  const std::string_view choice = request["ReturnConsumedCapacity"].text();
  if (choice == "INDEXES") return CapacityReport::kIndexes;
  return choice == "TOTAL" ? CapacityReport::kTotal : CapacityReport::kNone;
}

Checked<ReadRequest> DecodeGetItem(Json request, const TableMap& known) {
  Validation validation;
  ReadRequest decoded{.capacity = CapacityReportOf(request)};
  TableRead& read = decoded.reads.emplace_back(ReadGet(request, Within::kNothing, &validation));
  read.table = FindTable(known, request["TableName"].text(), &validation);
  if (!validation.ok()) return validation.error();
  CheckKeyTypes(read.table->keys, Value(read.keys.front()), &validation);
  CheckKeyLengths(read.table->keys, Value(read.keys.front()), &validation);
  CheckKeyPaths(*read.table, read.projection, &validation);
  return Conclude(std::move(decoded), validation);
}

Checked<ReadRequest> DecodeBatchGet(Json request, const TableMap& known) {
  Validation validation;
  ReadRequest decoded{.capacity = CapacityReportOf(request)};
  const Json entries = request["RequestItems"];
  if (entries.size() == 0) {
    validation.Refuse("The requestItems parameter is required for BatchGetItem");
  }
  size_t count = 0;
  size_t bytes = 0;
  for (const auto [name, entry] : entries.members()) {
    if (!entry) validation.RefuseParameter("Keys are required for table {}", name);
    count += entry["Keys"].size();
    if (count > kBatchKeysMax)
      validation.Refuse("Too many items requested for the BatchGetItem call");
    CheckExpressionStyle(entry, kOfRead, &validation);
    if (!validation.ok()) return validation.error();
    TableRead& read = decoded.reads.emplace_back(
        TableRead{.projection = ReadExpressions(entry, kOfRead, &validation).projection,
                  .is_consistent = entry["ConsistentRead"].is_true(),
                  .given_name = std::string(name),
                  .given_members = EchoOfBatchMembers(entry)});
    CountProjection(read, &bytes, &validation);
    for (const Json key : entry["Keys"].elements()) {
      std::string attributes = ReadAttributes(key, &validation);
      if (std::ranges::count(read.keys, attributes) > 0) validation.Refuse("{}", kDuplicateKeys);
      read.keys.push_back(std::move(attributes));
    }
  }
  for (TableRead& read : decoded.reads) {
    read.table = FindTable(known, read.given_name, &validation);
    if (!validation.ok()) break;
    for (const std::string& key : read.keys) {
      CheckKeyTypes(read.table->keys, Value(key), &validation);
      CheckKeyLengths(read.table->keys, Value(key), &validation);
    }
    CheckKeyPaths(*read.table, read.projection, &validation);
  }
  return Conclude(std::move(decoded), validation);
}

Checked<ReadRequest> DecodeTransactGet(Json request, const TableMap& known) {
  Validation validation;
  ReadRequest decoded{.capacity = CapacityReportOf(request)};
  std::vector<std::string_view> names;
  size_t bytes = 0;
  for (const Json entry : request["TransactItems"].elements()) {
    if (!entry) validation.Refuse("TransactItems can only contain Get");
    decoded.reads.push_back(ReadGet(entry["Get"], Within::kTransaction, &validation));
    CountProjection(decoded.reads.back(), &bytes, &validation);
    names.push_back(entry["Get"]["TableName"].text());
  }
  if (!validation.ok()) return validation.error();
  return BindTransactGet(std::move(decoded), names, known);
}

Checked<ReadRequest> BindTransactGet(ReadRequest decoded, std::span<const std::string_view> names,
                                     const TableMap& known) {
  Validation validation;
  NamedItems named;
  Mismatches mismatches;
  for (size_t i = 0; i < names.size(); ++i) {
    TableRead& read = decoded.reads[i];
    read.table = FindTable(known, names[i], &validation);
    if (!validation.ok()) break;
    Validation types;
    CheckKeyTypes(read.table->keys, Value(read.keys.front()), &types);
    mismatches.Note(types);
    CheckKeyLengths(read.table->keys, Value(read.keys.front()), &validation);
    CheckKeyPaths(*read.table, read.projection, &validation);
    if (!named.Add(*read.table, read.keys.front())) validation.Refuse("{}", kDuplicateActions);
  }
  mismatches.Report(&validation);
  return Conclude(std::move(decoded), validation);
}

Checked<WriteRequest> DecodeWrite(WriteKind kind, Json request, const TableMap& known) {
  Validation validation;
  ItemWrite write = ReadWrite(kind, request, Within::kNothing, &validation);
  server::TableRef table = FindTable(known, request["TableName"].text(), &validation);
  if (!validation.ok()) return validation.error();
  CheckWrite(*table, write, &validation);
  WriteRequest decoded;
  decoded.writes.push_back({std::move(table), std::move(write)});
  return ConcludeWrites(std::move(decoded), request, validation);
}

Checked<WriteRequest> DecodeBatchWrite(Json request, const TableMap& known) {
  Validation validation;
  WriteRequest decoded;
  const Json entries = request["RequestItems"];
  if (entries.size() == 0) {
    validation.Refuse("The requestItems parameter is required for BatchWriteItem");
  }
  for (const auto [name, list] : entries.members()) {
    if (decoded.writes.size() + list.size() > kBatchWritesMax) {
      validation.Refuse("Too many items requested for the BatchWriteItem call");
    }
    if (!validation.ok()) break;
    for (const Json entry : list.elements()) {
      const Json put = entry["PutRequest"];
      const Json erase = entry["DeleteRequest"];
      if (!put == !erase) {
        validation.Refuse(
            "Supplied AttributeValue has more than one datatypes set, must contain exactly one of "
            "the supported datatypes");
      }
      const WriteKind kind = put ? WriteKind::kPut : WriteKind::kDelete;
      decoded.writes.push_back({nullptr, ReadKeyOrItem(kind, put ? put : erase, &validation)});
      decoded.given_names.emplace_back(name);
    }
  }
  NamedItems named;
  for (size_t i = 0; i < decoded.writes.size(); ++i) {
    auto& [table, write] = decoded.writes[i];
    table = FindTable(known, decoded.given_names[i], &validation);
    if (!validation.ok()) break;
    if (!HasKeyTypes(table->keys, Value(write.item))) validation.Refuse("{}", kKeyMismatch);
    CheckWriteTypes(*table, write, &validation);
    CheckWriteLengths(*table, write, &validation);
    if (!named.Add(*table, write.item)) validation.Refuse("{}", kDuplicateKeys);
  }
  return ConcludeWrites(std::move(decoded), request, validation);
}

Checked<WriteRequest> DecodeTransactWrite(Json request, const TableMap& known) {
  Validation validation;
  WriteRequest decoded;
  std::vector<std::string_view> names;
  size_t bytes = 0;
  for (const Json entry : request["TransactItems"].elements()) {
    const auto [kind, action] = ActionOf(entry, &validation);
    decoded.writes.push_back({nullptr, ReadWrite(kind, action, Within::kTransaction, &validation)});
    names.push_back(action["TableName"].text());
    CountTransactionBytes(decoded.writes.back().write, &bytes, &validation);
    if (!validation.ok()) return validation.error();
  }
  return BindTransactWrite(std::move(decoded), names, request, known);
}

Checked<WriteRequest> BindTransactWrite(WriteRequest decoded,
                                        std::span<const std::string_view> names, Json request,
                                        const TableMap& known) {
  Validation validation;
  NamedItems named;
  Mismatches mismatches;
  for (size_t i = 0; i < names.size(); ++i) {
    auto& [table, write] = decoded.writes[i];
    table = FindTable(known, names[i], &validation);
    if (!validation.ok()) return validation.error();
    Validation types;
    CheckWriteTypes(*table, write, &types);
    mismatches.Note(types);
    CheckKeyIsNotUpdated(*table, write, &validation);
    CheckWriteLengths(*table, write, &validation);
    CheckKeyPaths(*table, write.update, &validation);
    if (!named.Add(*table, write.item)) validation.Refuse("{}", kDuplicateActions);
  }
  mismatches.Report(&validation);
  if (const Json token = request["ClientRequestToken"]) {
    decoded.token = {std::string(token.text()), DigestOfWrites(decoded.writes)};
  }
  return ConcludeWrites(std::move(decoded), request, validation);
}

bool NamedItems::Add(const insight::Table& table, std::string_view attributes) {
  std::optional<std::string> key = tables::KeyOf(table.keys, Value(attributes));
  return !key || keys_.emplace(table.id, *std::move(key)).second;
}

void CheckWrite(const insight::Table& table, const ItemWrite& write, Validation* validation) {
  if (write.update) CheckKeyTypes(table.keys, Value(write.item), validation);
  CheckKeyIsNotUpdated(table, write, validation);
  CheckWriteTypes(table, write, validation);
  CheckWriteLengths(table, write, validation);
  CheckKeyPaths(table, write.update, validation);
}

void PrepareForReport(CapacityReport report, server::TableWrite* write) {
  write->write.returns_images = report != CapacityReport::kNone && !write->table->indexes.empty();
}

void CountTransactionBytes(const ItemWrite& write, size_t* bytes, Validation* validation) {
  *bytes += Value(write.item).StoredBytes() + (write.update ? BytesOf(*write.update) : 0) +
            (write.condition ? BytesOf(*write.condition) : 0);
  if (*bytes > kTransactionBytesMax) {
    validation->Refuse("Transaction payload size cannot exceed 4MB. Payload Size: {}", *bytes);
  }
}

ApiError Cancellation(std::span<const CancellationReason> reasons) {
  std::vector<std::string_view> codes;
  JsonWriter out;
  out.Name("CancellationReasons").BeginArray();
  for (const auto& [code, message, item] : reasons) {
    codes.push_back(code);
    out.BeginObject().Name("Code").String(code);
    if (!item.empty()) WriteAttributes(&out.Name("Item"), item);
    if (!message.empty()) out.Name("Message").String(message);
    out.EndObject();
  }
  return {ErrorType::kTransactionCanceled,
          "Transaction cancelled, please refer cancellation reasons for specific reasons " +
              Bracketed(codes),
          out.EndArray().Take()};
}

}  // namespace eddy::dynamodb
