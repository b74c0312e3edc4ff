// Attribute values, between DynamoDB's JSON and their encoding (model/tables/value.h). Pure.
#pragma once

#include <string>
#include <string_view>

#include "model/tables/value.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"

namespace eddy::dynamodb {

inline constexpr std::string_view kItemTooLarge = "Item size has exceeded the maximum allowed size";
inline constexpr std::string_view kNestedTooDeeply =
    "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels "
    "beyond supported limit";

void CheckAttributeName(std::string_view name, Validation* validation);

// Of {"S": "text"} and the like. Both give up on what is several times as large as an item, and
// return nothing after an error.
std::string ReadValue(Json value, Validation* validation);
// Of an item or a key: {"name": {"S": "text"}}.
std::string ReadAttributes(Json attributes, Validation* validation);

void WriteAttributes(JsonWriter* out, std::string_view encoded_map);

}  // namespace eddy::dynamodb
