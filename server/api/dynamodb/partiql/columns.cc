#include "server/api/dynamodb/partiql/columns.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/core.h>

namespace eddy::dynamodb::partiql {

std::string ColumnName(const tables::Path& path) {
  std::string name;
  for (const tables::PathStep& step : path) {
    name = step.index ? fmt::format("{}[{}]", name, *step.index) : step.name;
  }
  return name;
}

std::string ColumnsOf(const tables::Expression& projection, tables::Value item) {
  const std::vector<tables::Expression>& columns = projection.operands;
  if (std::ranges::all_of(columns, [](const auto& column) { return column.path.size() == 1; })) {
    return tables::Project(projection, item);
  }
  std::vector<std::string> names;
  names.reserve(columns.size());
  std::vector<std::pair<std::string_view, tables::Value>> attributes;
  for (const tables::Expression& column : columns) {
    const tables::Value value = tables::ValueAt(column.path, item);
    if (value) attributes.emplace_back(names.emplace_back(ColumnName(column.path)), value);
  }
  return tables::MakeMap(std::move(attributes));
}

}  // namespace eddy::dynamodb::partiql
