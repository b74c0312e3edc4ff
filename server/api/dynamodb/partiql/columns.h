// What a SELECT with a list of paths shows of an item. Unlike a ProjectionExpression it keeps no
// nesting: each path becomes an attribute of its own, so a.b[2] is shown as "b[2]". Pure.
#pragma once

#include <string>

#include "model/tables/expression.h"

namespace eddy::dynamodb::partiql {

std::string ColumnName(const tables::Path& path);
// `projection`: an Operator::kProjection.
std::string ColumnsOf(const tables::Expression& projection, tables::Value item);

}  // namespace eddy::dynamodb::partiql
