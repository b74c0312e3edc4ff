// Items in DynamoDB's JSON, handled as text. That keeps numbers exact, and takes linear time for
// items with many attributes. Pure functions, which require valid JSON.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace eddy::tools {

struct JsonPart {
  std::string_view name;  // as it is written, with its quotes; empty in an array
  std::string_view value;
};

// The members of an object or the elements of an array. They borrow from `json`.
std::vector<JsonPart> JsonPartsOf(std::string_view json);
// Empty if the object has no such member.
std::string_view JsonMember(std::string_view object, std::string_view name);

// {"id":{"N":"7"}} becomes {"id":7}. Sets become arrays, and binaries stay in Base64.
std::string PlainItem(std::string_view item);

}  // namespace eddy::tools
