#include "server/api/dynamodb/requests/table_details.h"

#include "server/api/dynamodb/requests/json.h"

namespace eddy::dynamodb {

namespace {

// The names are stored; never change them.
template <class Self, class Visit>
void ForEachNumber(Self& details, Visit visit) {
  visit("read_units", details.provisioned.read);
  visit("write_units", details.provisioned.write);
  visit("read_units_max", details.on_demand_max.read);
  visit("write_units_max", details.on_demand_max.write);
  visit("warm_read_units", details.warm.read);
  visit("warm_write_units", details.warm.write);
  visit("increased_at_ms", details.increased_at_ms);
  visit("decreased_at_ms", details.decreased_at_ms);
  visit("decreases", details.decreases);
  visit("recovery_days", details.recovery_days);
  visit("on_demand_since_ms", details.on_demand_since_ms);
}

}  // namespace

Details Details::Decode(std::string_view json) {
  JsonParser parser;
  const Json stored = parser.Parse(json).value_or(Json());
  Details details{.is_protected = stored["deletion_protection"].is_true(),
                  .table_class = std::string(stored["table_class"].text()),
                  .kms_key = std::string(stored["kms_key"].text())};
  ForEachNumber(details, [&](const char* name, int64_t& value) { value = stored[name].integer(); });
  for (const auto [key, value] : stored["tags"].members()) details.tags.emplace(key, value.text());
  return details;
}

std::string Details::Encode() const {
  JsonWriter out;
  out.BeginObject();
  ForEachNumber(*this, [&](const char* name, int64_t value) {
    if (value != 0) out.Name(name).Integer(value);
  });
  if (is_protected) out.Name("deletion_protection").Boolean(true);
  if (!table_class.empty()) out.Name("table_class").String(table_class);
  if (!kms_key.empty()) out.Name("kms_key").String(kms_key);
  if (!tags.empty()) {
    out.Name("tags").BeginObject();
    for (const auto& [key, value] : tags) out.Name(key).String(value);
    out.EndObject();
  }
  return out.EndObject().Take();
}

}  // namespace eddy::dynamodb
