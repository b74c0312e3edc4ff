#include "server/api/dynamodb/requests/table_options.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace eddy::dynamodb {

namespace {

constexpr int64_t kUnitsMax = 1'000'000'000'000;
constexpr int64_t kDayMs = 24 * 60 * 60 * 1000;

constexpr std::string_view kUnitsOnDemand =
    "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is "
    "PAY_PER_REQUEST";

struct LeftOut {
  std::string_view member;
  std::string_view why;
};
constexpr auto kLeftOut = std::to_array<LeftOut>({
    {"ResourcePolicy", "use ACL rules"},
    {"ReplicaUpdates", kInsteadOfReplicas},
    {"GlobalTableSourceArn", kInsteadOfReplicas},
    {"GlobalTableSettingsReplicationMode", kInsteadOfReplicas},
    {"GlobalTableWitnessUpdates", kInsteadOfReplicas},
    {"MultiRegionConsistency", kInsteadOfReplicas},
    {"VectorIndexes", "it has no vector search"},
    {"VectorIndexUpdates", "it has no vector search"},
});

void RefuseLeftOut(Json request, Validation* validation) {
  for (const auto& [member, why] : kLeftOut) {
    if (request[member]) validation->Refuse("Eddy does not support {}: {}", member, why);
  }
}

}  // namespace

Throughput ReadThroughput(Json owner, Validation* validation) {
  const auto read = [&](std::string_view group, std::string_view name) {
    const Json units = owner[group][name];
    // -1 removes a maximum.
    if (units && (units.integer() > kUnitsMax || units.integer() == 0 || units.integer() < -1)) {
      validation->Refuse("Given value {} for {} is out of bounds", units.integer(), name);
    }
    return units.integer();
  };
  return {{read("ProvisionedThroughput", "ReadCapacityUnits"),
           read("ProvisionedThroughput", "WriteCapacityUnits")},
          {read("OnDemandThroughput", "MaxReadRequestUnits"),
           read("OnDemandThroughput", "MaxWriteRequestUnits")},
          {read("WarmThroughput", "ReadUnitsPerSecond"),
           read("WarmThroughput", "WriteUnitsPerSecond")}};
}

void SetThroughput(const Throughput& wanted, int64_t now_ms, Details* details) {
  const Units before = details->provisioned;
  const auto set = [](const Units& given, Units* units) {
    if (given.read != 0) units->read = std::max<int64_t>(given.read, 0);
    if (given.write != 0) units->write = std::max<int64_t>(given.write, 0);
  };
  set(wanted.provisioned, &details->provisioned);
  set(wanted.on_demand_max, &details->on_demand_max);
  set(wanted.warm, &details->warm);
  const Units& after = details->provisioned;
  if (!before) return;
  if (after.read > before.read || after.write > before.write) details->increased_at_ms = now_ms;
  if (after.read < before.read || after.write < before.write) {
    const bool is_same_day = details->decreased_at_ms / kDayMs == now_ms / kDayMs;
    details->decreases = is_same_day ? std::min(details->decreases, kUnitsMax) + 1 : 1;
    details->decreased_at_ms = now_ms;
  }
}

void TableOptions::ApplyTo(int64_t now_ms, Details* details, Validation* validation) const {
  const bool was_on_demand = !details->provisioned;
  const bool on_demand = billing.empty() ? was_on_demand : billing == "PAY_PER_REQUEST";
  if (on_demand && throughput.provisioned) validation->RefuseParameter("{}", kUnitsOnDemand);
  if (!on_demand && throughput.on_demand_max) {
    validation->RefuseParameter(
        "MaxReadRequestUnits and MaxWriteRequestUnits for OnDemandThroughput cannot be specified "
        "when table BillingMode is PROVISIONED");
  }
  if (on_demand && (!was_on_demand || details->on_demand_since_ms == 0)) {
    details->on_demand_since_ms = now_ms;
  }
  (on_demand ? details->provisioned : details->on_demand_max) = {};
  SetThroughput(throughput, now_ms, details);
  if (is_protected) details->is_protected = *is_protected;
  if (kms_key) details->kms_key = *kms_key;
  if (!table_class.empty()) details->table_class = table_class;
}

TableOptions ReadTableOptions(Json request, Validation* validation) {
  RefuseLeftOut(request, validation);
  TableOptions options{.billing = std::string(request["BillingMode"].text()),
                       .throughput = ReadThroughput(request, validation),
                       .table_class = std::string(request["TableClass"].text())};
  if (const Json flag = request["DeletionProtectionEnabled"]) options.is_protected = flag.is_true();
  if (const Json sse = request["SSESpecification"]) {
    const std::string_view key = sse["KMSMasterKeyId"].text();
    options.kms_key = !sse["Enabled"].is_true() ? "" : key.empty() ? "alias/aws/dynamodb" : key;
  }
  return options;
}

}  // namespace eddy::dynamodb
