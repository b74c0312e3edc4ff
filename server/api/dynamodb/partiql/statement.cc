#include "server/api/dynamodb/partiql/statement.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

#include "server/api/dynamodb/partiql/columns.h"
#include "server/api/dynamodb/partiql/literals.h"
#include "server/api/dynamodb/partiql/terms.h"
#include "server/api/dynamodb/partiql/tokens.h"

namespace eddy::dynamodb::partiql {

using tables::Expression;
using tables::Operator;

namespace {

// The words with which SQL goes on where DynamoDB's PartiQL ends, and the clauses that they begin.
constexpr auto kUnsupportedClauses = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"LIMIT", "LIMIT"},
    {"OFFSET", "OFFSET"},
    {"GROUP", "GROUP BY"},
    {"HAVING", "HAVING"},
    {"JOIN", "JOIN"},
    {"INNER", "JOIN"},
    {"LEFT", "JOIN"},
    {"RIGHT", "JOIN"},
    {"CROSS", "JOIN"},
    {"UNION", "UNION"},
    {"AS", "AS"},
    {"ON", "ON CONFLICT"},
    {"RETURNING", "RETURNING"},
});

// Each column copies its value, so columns inside each other multiply the size of a reply.
constexpr size_t kOverlapsMax = 2;

bool HasTooManyOverlaps(std::span<const Expression> columns) {
  if (columns.size() <= kOverlapsMax + 1) return false;
  std::vector<const tables::Path*> paths;
  for (const Expression& column : columns) paths.push_back(&column.path);
  const auto step_order = [](const tables::PathStep& step) {
    return std::tie(step.index, step.name);
  };
  std::ranges::sort(paths, [&](const tables::Path* left, const tables::Path* right) {
    return std::ranges::lexicographical_compare(*left, *right, {}, step_order, step_order);
  });
  std::vector<const tables::Path*> outer;  // those that the current path continues
  for (const tables::Path* const path : paths) {
    while (!outer.empty() &&
           std::ranges::mismatch(*outer.back(), *path).in1 != outer.back()->end()) {
      outer.pop_back();
    }
    if (outer.size() > kOverlapsMax) return true;
    outer.push_back(path);
  }
  return false;
}

class StatementParser {
 public:
  StatementParser(std::string_view text, std::span<std::string> parameters, Validation* validation)
      : tokens_(text, validation), literals_(&tokens_, parameters), terms_(&tokens_, &literals_) {}

  Statement Parse() && {
    if (tokens_.Accept("SELECT")) {
      Select();
    } else if (tokens_.Accept("INSERT")) {
      Insert();
    } else if (tokens_.Accept("UPDATE")) {
      Update();
    } else if (tokens_.Accept("DELETE")) {
      Delete();
    } else if (tokens_.Accept("EXISTS")) {
      Exists();
    } else {
      tokens_.Refuse(fmt::format("{}Expected data manipulation", kMalformed));
    }
    End();
    literals_.CheckParametersAreUsed();
    terms_.Finish(statement_.update ? &*statement_.update : nullptr);
    return std::move(statement_);
  }

 private:
  using Kind = Statement::Kind;
  using Returns = tables::ItemWrite::Returns;

  void Select() {
    if (!tokens_.Accept("*")) Columns();
    tokens_.Expect("FROM");
    Table();
    Where();
    if (!tokens_.Accept("ORDER")) return;
    tokens_.Expect("BY");
    do {
      Statement::Order& order = statement_.order.emplace_back();
      order.attribute = tokens_.TakeName();
      order.descends = !tokens_.Accept("ASC") && tokens_.Accept("DESC");
    } while (tokens_.Accept(","));
  }

  void Exists() {
    tokens_.Expect("(");
    tokens_.Expect("SELECT");
    Select();
    tokens_.Expect(")");
    statement_.kind = Kind::kExists;
  }

  void Insert() {
    statement_.kind = Kind::kInsert;
    tokens_.Expect("INTO");
    Table();
    tokens_.Expect("VALUE");
    statement_.item = literals_.Item();
  }

  void Update() {
    statement_.kind = Kind::kUpdate;
    Table();
    Expression& update = statement_.update.emplace(Expression{.op = Operator::kUpdate});
    while (tokens_.next().Is("SET") || tokens_.next().Is("REMOVE")) {
      const bool sets = tokens_.Take().Is("SET");
      do {
        update.operands.push_back(sets ? terms_.SetAction() : terms_.RemoveAction());
      } while (tokens_.Accept(","));
    }
    if (update.operands.empty()) tokens_.RefuseNext("SET or REMOVE");
    Where();
    Returning();
  }

  void Delete() {
    statement_.kind = Kind::kDelete;
    tokens_.Expect("FROM");
    Table();
    Where();
    Returning();
  }

  void Columns() {
    std::vector<Expression>& columns =
        statement_.columns.emplace(Expression{.op = Operator::kProjection}).operands;
    std::map<std::string, size_t> by_name;
    do {
      const Token first = tokens_.next();
      Expression column = terms_.Path();
      if (tokens_.next().Is("(")) {
        tokens_.RefuseAt(first,
                         "Unexpected path component: SELECT takes no functions or aggregates");
      }
      const auto [named, is_new] = by_name.emplace(ColumnName(column.path), columns.size());
      if (is_new) {
        columns.push_back(std::move(column));
      } else if (columns[named->second] != column) {
        tokens_.RefuseAt(first,
                         fmt::format("Duplicate identifiers in select clause: {}", named->first));
      }
      if (columns.size() > kColumnsMax) {
        tokens_.RefuseAt(first, fmt::format("SELECT names more than {} attributes", kColumnsMax));
      }
    } while (tokens_.Accept(","));
    if (tokens_.next().Is("AS")) tokens_.RefuseAt(tokens_.next(), "Aliasing is not supported");
    if (HasTooManyOverlaps(columns)) {
      tokens_.Refuse(
          fmt::format("SELECT names a path inside more than {} of its other paths", kOverlapsMax));
    }
  }

  void Table() {
    statement_.table = tokens_.TakeName();
    if (tokens_.next().Is("-")) tokens_.RefuseNext("double quotes around a name with a hyphen");
    if (tokens_.next().Is(",")) {
      tokens_.RefuseAt(tokens_.next(), "Only select from a single table or index is supported");
    }
    if (!tokens_.Accept(".")) return;
    if (statement_.kind != Kind::kSelect) {
      tokens_.Refuse("This operation is not supported on an index");
    }
    statement_.index = tokens_.TakeName();
    if (tokens_.next().Is(".")) {
      tokens_.Refuse("A path may contain at most 2 components in the FROM clause");
    }
  }

  void Where() {
    if (!tokens_.Accept("WHERE")) return;
    Expression condition = terms_.Condition();
    if (condition.op == Operator::kAnd) {
      statement_.conditions = std::move(condition.operands);
    } else {
      statement_.conditions.push_back(std::move(condition));
    }
  }

  void Returning() {
    if (!tokens_.Accept("RETURNING")) return;
    const bool all = tokens_.Accept("ALL");
    if (!all && !tokens_.Accept("MODIFIED")) tokens_.RefuseNext("ALL or MODIFIED");
    const bool old = tokens_.Accept("OLD");
    if (!old && !tokens_.Accept("NEW")) tokens_.RefuseNext("OLD or NEW");
    tokens_.Expect("*");
    if (all) {
      statement_.returns = old ? Returns::kAllOld : Returns::kAllNew;
    } else {
      statement_.returns = old ? Returns::kUpdatedOld : Returns::kUpdatedNew;
    }
    if (statement_.kind == Kind::kUpdate || statement_.returns == Returns::kAllOld) return;
    tokens_.Refuse(
        fmt::format("Invalid returning clause: RETURNING {} {} *. Only RETURNING ALL OLD * is "
                    "allowed in DELETE statements.",
                    all ? "ALL" : "MODIFIED", old ? "OLD" : "NEW"));
  }

  void End() {
    tokens_.Accept(";");
    if (tokens_.next().kind == Token::Kind::kEnd) return;
    for (const auto& [word, clause] : kUnsupportedClauses) {
      if (!tokens_.next().Is(word)) continue;
      tokens_.RefuseAt(tokens_.next(), fmt::format("Unsupported clause: {}", clause));
    }
    tokens_.RefuseNext("the end of the statement");
  }

  TokenReader tokens_;
  LiteralReader literals_;
  TermReader terms_;
  Statement statement_;
};

}  // namespace

Checked<Statement> ParseStatement(std::string_view text, std::span<std::string> parameters) {
  Validation validation;
  Statement statement = StatementParser(text, parameters, &validation).Parse();
  if (!validation.ok()) return validation.error();
  return statement;
}

}  // namespace eddy::dynamodb::partiql
