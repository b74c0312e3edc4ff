// A parsed condition, update or projection, with its placeholders replaced. Pure. The functions
// here take any tree that ReadExpression accepts, and any bytes as an item.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "model/tables/value.h"

namespace eddy::tables {

// Into a map by `name`, or into a list by `index`.
struct PathStep {
  std::string name = {};
  std::optional<uint32_t> index = {};

  friend bool operator==(const PathStep&, const PathStep&) = default;
};
// Begins with a name, and has at most kDepthMax steps.
using Path = std::vector<PathStep>;
// Type::kNone if the item has nothing there.
Value ValueAt(const Path& path, Value item);

// Numbers travel; never renumber. The comments give the operands.
enum class Operator : uint8_t {
  // Operands.
  kPath = 0,
  kValue = 1,
  kSize = 2,         // operand
  kIfNotExists = 3,  // path, operand
  kListAppend = 4,   // operand, operand
  kPlus = 5,
  kMinus = 6,

  // Conditions. With a missing attribute only kNotEqual and kNotExists hold, as do the legacy NE
  // and NULL. The legacy NOT_CONTAINS is kNot of kContains.
  kEqual = 7,  // operand, operand
  kNotEqual = 8,
  kLess = 9,
  kAtMost = 10,
  kGreater = 11,
  kAtLeast = 12,
  kBeginsWith = 13,
  kContains = 14,
  kHasType = 15,
  kBetween = 16,  // operand, lower bound, upper bound
  kIn = 17,       // operand, one or more candidates
  kExists = 18,   // path
  kNotExists = 19,
  kNot = 20,  // condition
  kAnd = 21,  // any number of conditions; it holds if there is none
  kOr = 22,

  // Actions.
  kSet = 23,     // path, operand
  kRemove = 24,  // path
  kAdd = 25,     // path, value
  kDelete = 26,
  // As AttributeUpdates has them: ADD also appends to a list, and the error texts differ.
  kLegacyAdd = 27,
  kLegacyDelete = 28,

  kUpdate = 29,      // any number of actions, whose paths do not overlap
  kProjection = 30,  // any number of paths
};

struct Expression {
  Operator op = Operator::kAnd;
  Path path = {};          // of kPath
  std::string value = {};  // of kValue: encoded
  std::vector<Expression> operands = {};

  // A top-level attribute: dots and brackets in the name mean nothing.
  static Expression OfAttribute(std::string_view name);
  static Expression OfValue(Value value);
  static Expression Of(Operator op, std::vector<Expression> operands);

  friend bool operator==(const Expression&, const Expression&) = default;
};

// Above what 300 operators can reach.
inline constexpr size_t kExpressionDepthMax = 320;

// The form in which an expression travels to the key leader.
void AppendExpression(std::string* out, const Expression& expression);
// nullopt for bytes that AppendExpression has not written.
std::optional<Expression> ReadExpression(ByteReader* reader);

// A top-level attribute at which a path begins. Borrows from the expression.
struct TouchedAttribute {
  std::string_view name;
  bool nested = false;                 // the path continues into the attribute
  const Expression* action = nullptr;  // the action that writes the path; null: it is only read
};
// One for each path, in the order of the text.
std::vector<TouchedAttribute> TouchedAttributes(const Expression& expression);

// `item` may be absent.
bool Holds(const Expression& condition, Value item);
// kInvalidArgument, with DynamoDB's text. It checks the depth of the result, but not its size,
// except that it gives up on a result of many times kItemBytesMax. For an item that does not exist,
// pass the attributes of its key.
[[nodiscard]] Result<std::string> ApplyUpdate(const Expression& update, Value item);
// What UPDATED_OLD and UPDATED_NEW show of an item; empty: nothing.
enum class Image : uint8_t { kOld, kNew };
std::string ProjectUpdated(const Expression& update, Value item, Image image);
// An item without any of the paths gives the empty map.
std::string Project(const Expression& projection, Value item);

}  // namespace eddy::tables
