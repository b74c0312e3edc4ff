// A PartiQL statement with its parameters put in, before its table is known. Pure.
//
//   statement = (select | EXISTS "(" select ")" | insert | update | delete) ";"?
//   select    = SELECT ("*" | path,+) FROM name ("." name)? where? (ORDER BY order,+)?
//   order     = name (ASC | DESC)?
//   insert    = INSERT INTO name VALUE literal
//   update    = UPDATE name (SET set,+ | REMOVE path,+)+ where? returning?
//   delete    = DELETE FROM name where? returning?
//   where     = WHERE condition
//   returning = RETURNING (ALL | MODIFIED) (OLD | NEW) "*"
//
// "x,+" is one or more, with commas between them. The other rules are in terms.h and literals.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/tables/expression.h"
#include "model/tables/item_write.h"
#include "server/api/dynamodb/requests/api_error.h"

namespace eddy::dynamodb::partiql {

inline constexpr size_t kColumnsMax = 1000;

struct Statement {
  enum class Kind : uint8_t { kSelect, kExists, kInsert, kUpdate, kDelete };
  struct Order {
    std::string attribute;
    bool descends = false;
  };

  Kind kind = Kind::kSelect;
  std::string table = {};
  std::string index = {};                          // empty: the table itself
  std::optional<tables::Expression> columns = {};  // nullopt: all attributes
  // All of them have to hold. None is an Operator::kAnd.
  std::vector<tables::Expression> conditions = {};
  std::vector<Order> order = {};
  std::string item = {};  // of an INSERT
  std::optional<tables::Expression> update = {};
  tables::ItemWrite::Returns returns = tables::ItemWrite::Returns::kNone;
};

// `parameters` are encoded values, and are moved from. Each only ever becomes a value. Every error
// is a ValidationException.
Checked<Statement> ParseStatement(std::string_view text, std::span<std::string> parameters);

}  // namespace eddy::dynamodb::partiql
