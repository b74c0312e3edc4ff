// What only DynamoDB's API knows of a table or an index: insight::Table::details. None of it
// changes how items are stored or served. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace eddy::dynamodb {

// 0: not set.
struct Units {
  int64_t read = 0;
  int64_t write = 0;

  explicit operator bool() const { return read != 0 || write != 0; }
  friend bool operator==(const Units&, const Units&) = default;
};

struct Details {
  // What is missing or malformed has its default.
  static Details Decode(std::string_view json);
  std::string Encode() const;

  Units provisioned = {};  // not set: the table is billed by request
  Units on_demand_max = {};
  Units warm = {};
  int64_t increased_at_ms = 0;
  int64_t decreased_at_ms = 0;
  int64_t decreases = 0;  // on the day of the last one

  // Of a table.
  int64_t on_demand_since_ms = 0;
  int64_t recovery_days = 0;  // as the client has asked; 0: it has not
  bool is_protected = false;
  std::string table_class = {};
  std::string kms_key = {};  // empty: there is no SSEDescription
  std::map<std::string, std::string> tags = {};
};

}  // namespace eddy::dynamodb
