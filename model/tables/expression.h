// A parsed condition, update or projection, with its placeholders replaced. Pure.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/status.h"
#include "model/tables/value.h"

namespace eddy::tables {

struct Expression {};

// The form in which an expression travels to the key leader.
void AppendExpression(std::string* out, const Expression& expression);
// nullopt for bytes that AppendExpression has not written.
std::optional<Expression> ReadExpression(ByteReader* reader);

// `item` may be absent.
bool Holds(const Expression& condition, Value item);
// kInvalidArgument, with DynamoDB's text. It checks the depth of the result, but not its size.
[[nodiscard]] Result<std::string> ApplyUpdate(const Expression& update, Value item);
// What UPDATED_OLD and UPDATED_NEW show of an item; empty: nothing.
enum class Image : uint8_t { kOld, kNew };
std::string ProjectUpdated(const Expression& update, Value item, Image image);
// An item without any of the paths gives the empty map.
std::string Project(const Expression& projection, Value item);

}  // namespace eddy::tables
