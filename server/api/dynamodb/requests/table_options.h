// The members of CreateTable and UpdateTable that only change a table's Details. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/api/dynamodb/requests/table_details.h"

namespace eddy::dynamodb {

inline constexpr std::string_view kInsteadOfReplicas =
    "create the table with the tag eddy:bucket, in a bucket with regions";

// What a request gives to a table or an index.
struct Throughput {
  Units provisioned;
  Units on_demand_max;
  Units warm;

  explicit operator bool() const { return provisioned || on_demand_max || warm; }
};
Throughput ReadThroughput(Json owner, Validation* validation);
void SetThroughput(const Throughput& wanted, int64_t now_ms, Details* details);

// What is empty stays as it is.
struct TableOptions {
  void ApplyTo(int64_t now_ms, Details* details, Validation* validation) const;

  std::string billing;
  Throughput throughput;
  std::string table_class;
  std::optional<bool> is_protected = {};
  std::optional<std::string> kms_key = {};
};
// It also refuses the members that Eddy leaves out, such as replicas.
TableOptions ReadTableOptions(Json request, Validation* validation);

}  // namespace eddy::dynamodb
