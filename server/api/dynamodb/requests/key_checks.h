// Checks of keys, items and updates against the definition of their table. Those of types are apart
// from those of lengths, because a transaction reports the two differently. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "model/tables/expression.h"
#include "model/tables/item_write.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::dynamodb {

using TableMap = std::map<std::string, server::TableRef, std::less<>>;

inline constexpr std::string_view kKeyMismatch =
    "The provided key element does not match the schema";
inline constexpr std::string_view kNoSuchResource = "Requested resource not found";

// Null if the validation has failed, now or before.
server::TableRef FindTable(const TableMap& known, std::string_view name_or_arn,
                           Validation* validation);

// Calls `visit(attribute, bytes_max)` for the partition key, and then for the sort key.
template <class Visit>
void ForEachKey(const tables::KeySchema& schema, Visit visit) {
  visit(schema.partition, tables::kPartitionKeyBytesMax);
  if (schema.sort) visit(*schema.sort, tables::kSortKeyBytesMax);
}
bool IsKeyAttribute(const tables::KeySchema& schema, std::string_view name);
// Of the table and its indexes, by name, each once.
std::vector<tables::KeyAttribute> KeyAttributesOf(const insight::Table& table);
// Whether the index shows that attribute of an item.
bool Projects(const insight::Table& table, const insight::TableIndex& index, std::string_view name);

// Whether the attributes of the key are there, with their types. Others may be there too.
bool HasKeyTypes(const tables::KeySchema& schema, tables::Value attributes);
// A key has no others.
void CheckKeyTypes(const tables::KeySchema& schema, tables::Value key, Validation* validation);
void CheckKeyLengths(const tables::KeySchema& schema, tables::Value attributes,
                     Validation* validation);
void CheckKeyLength(std::string_view name, tables::Value value, size_t bytes_max,
                    Validation* validation);

// Of the keys of the table and its indexes, as far as they can be known before the item is read.
void CheckWriteTypes(const insight::Table& table, const tables::ItemWrite& write,
                     Validation* validation);
void CheckWriteLengths(const insight::Table& table, const tables::ItemWrite& write,
                       Validation* validation);

void CheckKeyIsNotUpdated(const insight::Table& table, const tables::ItemWrite& write,
                          Validation* validation);
// Refuses a path that leads into a key attribute.
void CheckKeyPaths(const insight::Table& table, const std::optional<tables::Expression>& expression,
                   Validation* validation);

}  // namespace eddy::dynamodb
