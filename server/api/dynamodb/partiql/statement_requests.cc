#include "server/api/dynamodb/partiql/statement_requests.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "server/api/dynamodb/partiql/key_ranges.h"
#include "server/api/dynamodb/requests/attribute_values.h"

namespace eddy::dynamodb::partiql {

using server::TableRef;
using server::TableWrite;
using tables::Expression;
using tables::ItemWrite;
using tables::Operator;

namespace {

using StatementKind = Statement::Kind;

// Of one statement, like the placeholders of one request.
constexpr size_t kParametersBytesMax = 2 * 1024 * 1024;
constexpr std::string_view kExistsOutsideTransaction =
    "EXISTS can only be used in ExecuteTransaction write requests.";

Checked<GivenStatement> ReadStatement(Json entry) {
  const std::string_view text = entry["Statement"].text();
  const Json given = entry["Parameters"];
  Validation validation;
  uint64_t fingerprint = Hash64(text);
  std::vector<std::string> parameters;
  parameters.reserve(std::min(given.size(), text.size()));
  size_t bytes = 0;
  for (const Json parameter : given.elements()) {
    // These are too many already, and the parser will say so.
    if (parameters.size() > text.size()) break;
    const std::string& value = parameters.emplace_back(ReadValue(parameter, &validation));
    fingerprint = Hash64(value, fingerprint);
    bytes += value.size();
    if (bytes > kParametersBytesMax) {
      validation.Refuse("The parameters of a statement have more than {} bytes together",
                        kParametersBytesMax);
    }
    if (!validation.ok()) return validation.error();
  }
  Checked<Statement> statement = ParseStatement(text, parameters);
  if (!statement) return std::unexpected(std::move(statement.error()));
  return GivenStatement{*std::move(statement), entry["ConsistentRead"].is_true(),
                        entry["ReturnValuesOnConditionCheckFailure"].text() == "ALL_OLD",
                        fingerprint};
}

Checked<GivenStatement> ReadOutsideTransaction(Json entry) {
  Checked<GivenStatement> statement = ReadStatement(entry);
  if (statement && statement->kind == StatementKind::kExists) {
    return Refusal(ErrorType::kValidation, std::string(kExistsOutsideTransaction));
  }
  return statement;
}

// nullopt: it does not name the whole key of its table, and is unchanged.
std::optional<TableRead> ReadOfItem(GivenStatement* select, const TableRef& table,
                                    Validation* validation) {
  if (!select->index.empty()) return std::nullopt;
  std::optional<std::string> key = TakeKey(table->keys, &select->conditions, validation);
  if (!key) return std::nullopt;
  CheckOrder(*select, table->keys, validation);
  TableRead read{.table = table,
                 .keys = {},
                 .projection = std::move(select->columns),
                 .shows_columns = true,
                 .is_consistent = select->is_consistent};
  read.keys.push_back(*std::move(key));
  if (!select->conditions.empty()) {
    read.filter = Expression::Of(Operator::kAnd, std::move(select->conditions));
  }
  CheckKeyPaths(*table, read.projection, validation);
  CheckKeyPaths(*table, read.filter, validation);
  return read;
}

std::string KeyIsMissingIn(std::string_view operation) {
  return fmt::format(
      "Select statements within {} must specify the primary key in the where clause.", operation);
}

// `op` is kExists or kNotExists.
Expression TestOfItem(Operator op, const insight::Table& table) {
  Expression test{.op = op};
  test.operands.push_back(Expression::OfAttribute(table.keys.partition.name));
  return test;
}

// Checks only the key in its WHERE.
ItemWrite WriteOfItem(GivenStatement statement, const insight::Table& table,
                      Validation* validation) {
  if (statement.kind == StatementKind::kInsert) {
    return {.item = std::move(statement.item),
            .condition = TestOfItem(Operator::kNotExists, table)};
  }
  std::vector<Expression>& conditions = statement.conditions;
  std::optional<std::string> key = TakeKey(table.keys, &conditions, validation);
  if (statement.kind == StatementKind::kExists && (!key || conditions.empty())) {
    validation->Refuse("EXISTS() must contain a single item read with additional condition");
  } else if (!key) {
    validation->Refuse("Where clause does not contain a mandatory equality on all key attributes");
  }
  ItemWrite write{.kind = ItemWrite::Kind::kDelete,
                  .item = std::move(key).value_or(""),
                  .update = std::move(statement.update),
                  .returns = statement.returns,
                  .returns_old_on_failure = statement.returns_old_on_failure};
  if (statement.kind != StatementKind::kDelete) {
    write.kind = write.update ? ItemWrite::Kind::kUpdate : ItemWrite::Kind::kCheck;
    conditions.push_back(TestOfItem(Operator::kExists, table));
    write.condition = Expression::Of(Operator::kAnd, std::move(conditions));
  } else if (!conditions.empty()) {
    // Deleting an item that does not exist succeeds, whatever the conditions say.
    write.condition = Expression{.op = Operator::kOr};
    write.condition->operands.push_back(TestOfItem(Operator::kNotExists, table));
    write.condition->operands.push_back(Expression::Of(Operator::kAnd, std::move(conditions)));
  }
  return write;
}

void CheckInsertedBytes(const Statement& statement, Validation* validation) {
  if (tables::Value(statement.item).StoredBytes() > tables::kItemBytesMax) {
    validation->Refuse("{}", kItemTooLarge);
  }
}

// Outside a transaction.
TableWrite CheckedWrite(GivenStatement statement, const TableRef& table, CapacityReport capacity,
                        Validation* validation) {
  CheckInsertedBytes(statement, validation);
  TableWrite write{table, WriteOfItem(std::move(statement), *table, validation)};
  if (validation->ok()) CheckWrite(*table, write.write, validation);
  PrepareForReport(capacity, &write);
  return write;
}

StatementRequest PlanSelect(GivenStatement select, const TableRef& table, Json request,
                            Validation* validation) {
  const CapacityReport capacity = CapacityReportOf(request);
  const Json token = request["NextToken"];
  if (std::optional<TableRead> read = ReadOfItem(&select, table, validation)) {
    if (token) validation->Refuse("NextToken does not match request");
    ReadRequest one{.reads = {}, .capacity = capacity};
    one.reads.push_back(*std::move(read));
    return one;
  }
  PageQuery query{.page = {.table = table, .limit = LimitOf(request)},
                  .is_consistent = select.is_consistent,
                  .capacity = capacity};
  const uint64_t fingerprint = select.fingerprint;
  Selection selection = PlanSelection(std::move(select), std::move(query), validation);
  selection.fingerprint = fingerprint;
  if (token && validation->ok()) selection.ResumeAt(token.text(), validation);
  return selection;
}

std::unexpected<ApiError> BlameStatement(size_t position, ApiError error) {
  if (error.type == ErrorType::kValidation) {
    error.message =
        fmt::format("Validation failed in TransactStatements[{}]: {}", position, error.message);
  }
  return std::unexpected(std::move(error));
}

Checked<GivenStatement> ReadInTransaction(Json entry) {
  Checked<GivenStatement> statement = ReadStatement(entry);
  if (!statement) return statement;
  Validation validation;
  if (statement->returns != ItemWrite::Returns::kNone) {
    validation.Refuse("RETURNING clause is not supported in ExecuteTransaction.");
  }
  if (!statement->index.empty()) {
    validation.Refuse("Reads on indices are not supported within transactions.");
  }
  CheckInsertedBytes(*statement, &validation);
  if (!validation.ok()) return validation.error();
  return statement;
}

Checked<ReadRequest> PlanTransactGet(std::vector<GivenStatement> selects, Json request,
                                     const TableMap& known) {
  ReadRequest decoded{.reads = {}, .capacity = CapacityReportOf(request)};
  std::vector<std::string_view> names;
  for (GivenStatement& select : selects) {
    Validation validation;
    const TableRef table = FindTable(known, select.table, &validation);
    if (!validation.ok()) return validation.error();
    std::optional<TableRead> read = ReadOfItem(&select, table, &validation);
    if (!read) validation.Refuse("{}", KeyIsMissingIn("ExecuteTransaction"));
    if (!validation.ok()) return BlameStatement(names.size(), validation.error().error());
    decoded.reads.push_back(*std::move(read));
    names.push_back(table->name);
  }
  return BindTransactGet(std::move(decoded), names, known);
}

Checked<WriteRequest> PlanTransactWrite(std::vector<GivenStatement> statements, Json request,
                                        const TableMap& known) {
  WriteRequest decoded{.writes = {}, .is_of_statements = true};
  std::vector<std::string_view> names;
  size_t bytes = 0;
  for (GivenStatement& statement : statements) {
    Validation validation;
    const TableRef table = FindTable(known, statement.table, &validation);
    if (!validation.ok()) return validation.error();
    decoded.writes.push_back({table, WriteOfItem(std::move(statement), *table, &validation)});
    if (!validation.ok()) {
      // As in TransactWriteItems, a key that does not fit its table cancels the transaction.
      std::vector<CancellationReason> reasons(statements.size());
      reasons[names.size()] = {"ValidationError", validation.error().error().message};
      return std::unexpected(Cancellation(reasons));
    }
    CountTransactionBytes(decoded.writes.back().write, &bytes, &validation);
    if (!validation.ok()) return validation.error();
    names.push_back(table->name);
  }
  return BindTransactWrite(std::move(decoded), names, request, known);
}

BatchPart PlanBatchPart(GivenStatement statement, CapacityReport capacity, const TableMap& known) {
  Validation validation;
  const TableRef table = FindTable(known, statement.table, &validation);
  if (!validation.ok()) return {"", validation.error()};
  BatchPart part{.table = table->name, .action = {}};
  if (statement.kind != StatementKind::kSelect) {
    part.action = CheckedWrite(std::move(statement), table, capacity, &validation);
  } else if (std::optional<TableRead> read = ReadOfItem(&statement, table, &validation)) {
    part.action = *std::move(read);
  } else {
    validation.Refuse("{}", KeyIsMissingIn("BatchExecuteStatement"));
  }
  if (!validation.ok()) part.action = validation.error();
  return part;
}

}  // namespace

Checked<StatementRequest> DecodeStatement(Json request, const TableMap& known) {
  Checked<GivenStatement> statement = ReadOutsideTransaction(request);
  if (!statement) return std::unexpected(std::move(statement.error()));
  Validation validation;
  const TableRef table = FindTable(known, statement->table, &validation);
  if (!validation.ok()) return validation.error();
  if (statement->kind == StatementKind::kSelect) {
    StatementRequest select = PlanSelect(*std::move(statement), table, request, &validation);
    if (!validation.ok()) return validation.error();
    return select;
  }
  if (request["NextToken"]) validation.Refuse("NextToken does not match request");
  WriteRequest one{.writes = {}, .capacity = CapacityReportOf(request), .is_of_statements = true};
  one.writes.push_back(CheckedWrite(*std::move(statement), table, one.capacity, &validation));
  if (!validation.ok()) return validation.error();
  return one;
}

Checked<TransactionRequest> DecodeTransaction(Json request, const TableMap& known) {
  std::vector<GivenStatement> statements;
  for (const Json entry : request["TransactStatements"].elements()) {
    Checked<GivenStatement> statement = ReadInTransaction(entry);
    if (!statement) return BlameStatement(statements.size(), std::move(statement.error()));
    statements.push_back(*std::move(statement));
  }
  const auto selects = std::ranges::count(statements, StatementKind::kSelect, &Statement::kind);
  if (selects == 0) return PlanTransactWrite(std::move(statements), request, known);
  if (selects == std::ssize(statements)) {
    return PlanTransactGet(std::move(statements), request, known);
  }
  return Refusal(ErrorType::kValidation,
                 "ExecuteTransaction API does not support both read and write operations in the "
                 "same request.");
}

Checked<ParsedBatch> ParseBatch(Json request) {
  ParsedBatch batch{.statements = {}, .capacity = CapacityReportOf(request)};
  batch.statements.reserve(request["Statements"].size());
  bool reads = false;
  for (const Json entry : request["Statements"].elements()) {
    const auto& statement = batch.statements.emplace_back(ReadOutsideTransaction(entry));
    if (statement) {
      (statement->kind == StatementKind::kSelect ? reads : batch.writes) = true;
    } else if (statement.error().type == ErrorType::kSerialization) {
      return std::unexpected(statement.error());
    }
  }
  if (reads && batch.writes) {
    return Refusal(ErrorType::kValidation,
                   "Read and write requests together in the same batch is not supported.");
  }
  return batch;
}

Checked<std::vector<BatchPart>> PlanBatch(ParsedBatch batch, const TableMap& known) {
  std::vector<BatchPart> parts;
  parts.reserve(batch.statements.size());
  NamedItems named;
  for (Checked<GivenStatement>& statement : batch.statements) {
    if (!statement) {
      parts.push_back({"", std::unexpected(std::move(statement.error()))});
      continue;
    }
    parts.push_back(PlanBatchPart(*std::move(statement), batch.capacity, known));
    if (!parts.back().action) continue;
    const auto* const read = std::get_if<TableRead>(&*parts.back().action);
    const auto* const write = std::get_if<TableWrite>(&*parts.back().action);
    const bool is_new = read != nullptr ? named.Add(*read->table, read->keys.front())
                                        : named.Add(*write->table, write->write.item);
    if (!is_new) return Refusal(ErrorType::kValidation, std::string(kDuplicateKeys));
  }
  return parts;
}

}  // namespace eddy::dynamodb::partiql
