#include "server/api/dynamodb/requests/key_checks.h"

#include <algorithm>

#include "server/api/dynamodb/requests/shape.h"

namespace eddy::dynamodb {

using insight::Table;
using insight::TableIndex;
using tables::ItemWrite;
using tables::KeyAttribute;
using tables::KeySchema;
using tables::Operator;
using tables::Value;

namespace {

std::string EmptyKeyText(Value value) {
  return fmt::format("The AttributeValue for a key attribute cannot contain an empty {} value.",
                     value.type() == tables::Type::kBinary ? "binary" : "string");
}

// Calls `visit(index, attribute, bytes_max, value)` for each index key that the write is known to
// set.
template <class Visit>
void ForEachIndexValue(const Table& table, const ItemWrite& write, Visit visit) {
  const auto written = [&](std::string_view name) {
    if (write.kind == ItemWrite::Kind::kPut) return Value(write.item).Find(name);
    if (!write.update) return Value();
    for (const tables::Expression& action : write.update->operands) {
      const tables::Path& path = action.operands.front().path;
      if (path.size() != 1 || path.front().name != name) continue;
      const tables::Expression& operand = action.operands.back();
      return operand.op == Operator::kValue ? Value(operand.value) : Value();
    }
    return Value();
  };
  for (const TableIndex& index : table.indexes) {
    ForEachKey(index.keys, [&](const KeyAttribute& attribute, size_t bytes_max) {
      if (const Value value = written(attribute.name)) visit(index, attribute, bytes_max, value);
    });
  }
}

}  // namespace

server::TableRef FindTable(const TableMap& known, std::string_view name_or_arn,
                           Validation* validation) {
  const auto found = known.find(TableNameIn(name_or_arn));
  if (found == known.end()) {
    validation->Refuse({.type = ErrorType::kResourceNotFound,
                        .message = std::string(kNoSuchResource),
                        .missing_table = std::string(TableNameIn(name_or_arn))});
  }
  return validation->ok() ? found->second : nullptr;
}

bool IsKeyAttribute(const KeySchema& schema, std::string_view name) {
  return schema.partition.name == name || (schema.sort && schema.sort->name == name);
}

std::vector<KeyAttribute> KeyAttributesOf(const Table& table) {
  std::vector<KeyAttribute> attributes;
  const auto add = [&](const KeyAttribute& attribute, size_t /*bytes_max*/) {
    const auto at = std::ranges::lower_bound(attributes, attribute.name, {}, &KeyAttribute::name);
    if (at == attributes.end() || at->name != attribute.name) attributes.insert(at, attribute);
  };
  ForEachKey(table.keys, add);
  for (const TableIndex& index : table.indexes) ForEachKey(index.keys, add);
  return attributes;
}

bool Projects(const Table& table, const TableIndex& index, std::string_view name) {
  return index.projection == TableIndex::Projection::kAll || IsKeyAttribute(table.keys, name) ||
         IsKeyAttribute(index.keys, name) || std::ranges::count(index.included, name) > 0;
}

bool HasKeyTypes(const KeySchema& schema, Value attributes) {
  return attributes.Find(schema.partition.name).type() == schema.partition.type &&
         (!schema.sort || attributes.Find(schema.sort->name).type() == schema.sort->type);
}

void CheckKeyTypes(const KeySchema& schema, Value key, Validation* validation) {
  if (key.Count() != (schema.sort ? 2U : 1U) || !HasKeyTypes(schema, key)) {
    validation->Refuse("{}", kKeyMismatch);
  }
}

void CheckKeyLengths(const KeySchema& schema, Value attributes, Validation* validation) {
  ForEachKey(schema, [&](const KeyAttribute& attribute, size_t bytes_max) {
    const Value value = attributes.Find(attribute.name);
    if (value.type() == attribute.type)
      CheckKeyLength(attribute.name, value, bytes_max, validation);
  });
}

void CheckKeyLength(std::string_view name, Value value, size_t bytes_max, Validation* validation) {
  if (value.payload().empty()) {
    validation->Refuse("One or more parameter values are not valid. {} Key: {}",
                       EmptyKeyText(value), name);
  }
  if (value.payload().size() <= bytes_max) return;
  if (bytes_max == tables::kPartitionKeyBytesMax) {
    validation->RefuseParameter("Size of hashkey has exceeded the maximum size limit of{} bytes",
                                bytes_max);
  } else {
    validation->RefuseParameter(
        "Aggregated size of all range keys has exceeded the size limit of {} bytes", bytes_max);
  }
}

void CheckWriteTypes(const Table& table, const ItemWrite& write, Validation* validation) {
  const Value item(write.item);
  if (write.kind != ItemWrite::Kind::kPut) CheckKeyTypes(table.keys, item, validation);
  ForEachKey(table.keys, [&](const KeyAttribute& attribute, size_t /*bytes_max*/) {
    const Value value = item.Find(attribute.name);
    if (!value) validation->RefuseParameter("Missing the key {} in the item", attribute.name);
    if (value.type() == attribute.type) return;
    validation->RefuseParameter("Type mismatch for key {} expected: {} actual: {}", attribute.name,
                                tables::NameOf(attribute.type), tables::NameOf(value.type()));
  });
  const auto check = [&](const TableIndex& index, const KeyAttribute& attribute,
                         size_t /*bytes_max*/, Value value) {
    if (value.type() == attribute.type) return;
    validation->RefuseParameter(
        "Type mismatch for Index Key {} Expected: {} Actual: {} IndexName: {}", attribute.name,
        tables::NameOf(attribute.type), tables::NameOf(value.type()), index.name);
  };
  ForEachIndexValue(table, write, check);
}

void CheckWriteLengths(const Table& table, const ItemWrite& write, Validation* validation) {
  CheckKeyLengths(table.keys, Value(write.item), validation);
  const auto check = [&](const TableIndex& index, const KeyAttribute& attribute, size_t bytes_max,
                         Value value) {
    if (value.type() != attribute.type) return;
    const size_t bytes = value.payload().size();
    if (bytes > bytes_max) {
      validation->RefuseParameter(
          "Size limit exceeded for Index Key {} Actual Size: {} bytes Max Size: {} bytes "
          "IndexName: {}",
          attribute.name, bytes, bytes_max, index.name);
    } else if (bytes == 0 && write.update) {
      validation->Refuse(
          "One or more parameter values are not valid. The update expression attempted to update a "
          "secondary index key to a value that is not supported. {}",
          EmptyKeyText(value));
    } else if (bytes == 0) {
      validation->Refuse(
          "One or more parameter values are not valid. A value specified for a secondary index key "
          "is not supported. {} IndexName: {}, IndexKey: {}",
          EmptyKeyText(value), index.name, attribute.name);
    }
  };
  ForEachIndexValue(table, write, check);
}

void CheckKeyIsNotUpdated(const Table& table, const ItemWrite& write, Validation* validation) {
  if (!write.update) return;
  ForEachKey(table.keys, [&](const KeyAttribute& attribute, size_t /*bytes_max*/) {
    for (const tables::Expression& action : write.update->operands) {
      if (action.operands.front().path.front().name != attribute.name) continue;
      validation->RefuseParameter("Cannot update attribute {}. This attribute is part of the key",
                                  attribute.name);
    }
  });
}

void CheckKeyPaths(const Table& table, const std::optional<tables::Expression>& expression,
                   Validation* validation) {
  if (!expression) return;
  for (const tables::TouchedAttribute& touched : tables::TouchedAttributes(*expression)) {
    if (!touched.nested) continue;
    const auto has_it = [&](const TableIndex& index) {
      return IsKeyAttribute(index.keys, touched.name);
    };
    const bool is_of_table = IsKeyAttribute(table.keys, touched.name);
    if (!is_of_table && std::ranges::none_of(table.indexes, has_it)) continue;
    validation->Refuse(
        "Key attributes must be scalars; list random access '[]' and map lookup '.' are not "
        "allowed: {}: {}",
        is_of_table ? "Key" : "IndexKey", touched.name);
  }
}

}  // namespace eddy::dynamodb
