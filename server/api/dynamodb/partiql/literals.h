// Reads the values of a PartiQL statement into their encoding (model/tables/value.h). Pure.
//
//   literal = "?" | string | ("+" | "-")? number | TRUE | FALSE | NULL
//           | "[" literal,* "]" | "<<" literal,+ ">>" | "{" (literal ":" literal),* "}"
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "server/api/dynamodb/partiql/tokens.h"

namespace eddy::dynamodb::partiql {

// After a refusal, the values that it returns mean nothing.
class LiteralReader {
 public:
  // Each "?" takes the next of the encoded `parameters`, and leaves it empty.
  LiteralReader(TokenReader* tokens, std::span<std::string> parameters)
      : tokens_(*tokens), parameters_(parameters) {}

  bool AtLiteral() const;
  std::string AttributeValue() { return Literal(1); }
  // A map, whose attributes may be as deep as any other value.
  std::string Item();
  // For after the last literal.
  void CheckParametersAreUsed();

 private:
  // `depth`: as Value::Depth counts, of the place where the value stands in an attribute.
  std::string Literal(size_t depth);
  std::string Parameter(size_t depth);
  std::string Number();
  std::string List(size_t depth);
  std::string Map(size_t depth);
  std::string Set(size_t depth);

  TokenReader& tokens_;
  std::span<std::string> parameters_;  // those that are left
};

}  // namespace eddy::dynamodb::partiql
