// Tables for the tests of PartiQL.
#pragma once

#include <memory>

#include "server/api/dynamodb/requests/key_checks.h"

namespace eddy::dynamodb {

// "tab" has the keys p (a string) and s (a number). Its local index "near" sorts by the string g
// and projects only keys. Its global index "far" has the key g, and also projects a.
inline TableMap SampleTables() {
  using Projection = insight::TableIndex::Projection;
  const tables::KeyAttribute p{"p", tables::Type::kString};
  const tables::KeyAttribute s{"s", tables::Type::kNumber};
  const tables::KeyAttribute g{"g", tables::Type::kString};
  insight::Table table{.name = "tab", .id = 1, .keys = {p, s}, .newest_id = 3};
  table.indexes.push_back({.name = "near",
                           .keys = {p, g},
                           .is_local = true,
                           .projection = Projection::kKeysOnly,
                           .id = 2});
  table.indexes.push_back(
      {.name = "far", .keys = {g}, .projection = Projection::kInclude, .included = {"a"}, .id = 3});
  return {{"tab", std::make_shared<const insight::Table>(table)}};
}

}  // namespace eddy::dynamodb
