// Reads the conditions, actions and paths of a PartiQL statement into the trees that DynamoDB's
// expressions also become (model/tables/expression.h). Pure.
//
//   condition = all (OR all)*
//   all       = negation (AND negation)*
//   negation  = NOT* term (comparator term | NOT? BETWEEN term AND term | IS NOT? type
//                          | NOT? IN ("[" term,+ "]" | "(" term,+ ")"))?
//   term      = literal | path | function "(" term,+ ")" | "(" condition ")"
//   set       = path "=" (sum | (SET_ADD | SET_DELETE) "(" path "," literal ")")
//   sum       = term (("+" | "-") term)*, whose terms hold sums instead of conditions and terms
//   path      = name ("." name | "[" index "]" | "[" string "]")*
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "model/tables/expression.h"
#include "model/tables/expression_mistakes.h"
#include "server/api/dynamodb/partiql/literals.h"
#include "server/api/dynamodb/partiql/tokens.h"

namespace eddy::dynamodb::partiql {

// After a refusal, the trees that it returns mean nothing.
class TermReader {
 public:
  using Expression = tables::Expression;

  TermReader(TokenReader* tokens, LiteralReader* literals)
      : tokens_(*tokens), literals_(*literals) {}

  // No Operator::kAnd in it has another as its operand. A comparison of a path with a value has the
  // path first.
  Expression Condition();
  // What follows SET and REMOVE, up to a comma.
  Expression SetAction();
  Expression RemoveAction();
  Expression Path() { return PathFrom(tokens_.TakeName()); }

  // For after the last term: refuses wrong operands, and the overlapping paths of an update.
  void Finish(const Expression* update);

 private:
  using Operator = tables::Operator;

  // These may also return an operand, because a parenthesis can open either.
  Expression Junction(Operator op);
  Expression Negation();
  Expression Predicate();
  Expression Term();

  Expression Operand();
  Expression Sum();
  Expression Call(const Token& name);
  Expression ChangeOfSet(Expression target);
  Expression TypeTest(const Token& first, Expression operand);
  Expression Membership(Expression operand);
  Expression PathFrom(std::string attribute);
  tables::PathStep Subscript();

  // `first`: the token with which the tree began.
  void RequireCondition(const Token& first, const Expression& tree);
  void RequireOperand(const Token& first, const Expression& tree);
  void RefuseUnsupportedOperator();
  Expression WithCheckedOperands(std::string_view name, Expression operation);
  // These two bound the recursion, and the depth of the trees.
  void CountOperator();
  void Open();
  void Close();

  TokenReader& tokens_;
  LiteralReader& literals_;
  tables::Mistakes mistakes_{tables::ExpressionKind::kCondition};
  bool in_update_ = false;
  size_t operators_ = 0;
  size_t depth_ = 0;
};

}  // namespace eddy::dynamodb::partiql
