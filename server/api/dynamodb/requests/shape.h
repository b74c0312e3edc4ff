// The types and constraints of a request's members, as data, and the check of a request against
// them. It is the first that DynamoDB makes. Members that a shape lacks are ignored. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"

namespace eddy::dynamodb {

struct Shape;

struct Field {
  enum Flag : uint8_t {
    kRequired = 1,
    kNamedIfMissing = 2,  // required, with a message of its own
    // Messages about it and its parts show no value, and keep the capitals of names.
    kHidesValue = 4,
  };

  std::string_view name;
  const Shape* shape = nullptr;
  uint8_t flags = 0;
};

struct Shape {
  enum class Kind : uint8_t {
    kString,
    kName,       // a string of letters, digits and "_.-"
    kTableName,  // a name, or the ARN of a table
    kBinary,
    kBoolean,
    kInteger,
    kLong,
    kList,
    kMap,
    kMapByTable,  // its bounds are those of each value
    kStructure,
    kAttributeValue,  // its parts are checked when it is read
  };

  Kind kind = Kind::kString;
  // Of the length, or of a number's value.
  int64_t min = INT64_MIN;
  int64_t max = INT64_MAX;
  std::string_view choices = {};   // of a string, as the message lists them; empty: any
  const Shape* element = nullptr;  // of a list or a map
  std::string_view name = {};      // of a structure
  std::span<const Field> fields = {};
};

// Null: Eddy has no such operation.
const Shape* ShapeOfRequest(std::string_view operation);

void CheckShape(Json request, const Shape& shape, Validation* validation);
// False, with an error, unless the value is null or can be converted to that kind.
bool CheckKind(Json value, Shape::Kind kind, Validation* validation);

struct TableArn {
  std::string_view account;
  std::string_view table;
};
// Of "arn:aws:dynamodb:REGION:ACCOUNT:table/NAME". Borrows from `text`.
std::optional<TableArn> ParseTableArn(std::string_view text);
// Requests may name a table by its ARN.
std::string_view TableNameIn(std::string_view name_or_arn);
bool HasOnlyNameCharacters(std::string_view text);

}  // namespace eddy::dynamodb
