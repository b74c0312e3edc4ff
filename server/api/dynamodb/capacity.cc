#include "server/api/dynamodb/capacity.h"

#include <algorithm>
#include <numeric>
#include <optional>

#include "base/bytes.h"

namespace eddy::dynamodb {

using insight::Table;
using insight::TableIndex;
using tables::Value;

namespace {

constexpr uint64_t kReadUnitBytes = 4096;
constexpr uint64_t kWriteUnitBytes = 1024;

uint64_t UnitsOf(uint64_t bytes, uint64_t unit_bytes) {
  return std::max<uint64_t>((bytes + unit_bytes - 1) / unit_bytes, 1);
}

// DynamoDB removes the old copy and writes a new one, or rewrites a copy that keeps its key.
uint64_t IndexWriteUnits(const Table& table, const TableIndex& index, Value before, Value after) {
  const std::optional<std::string> old_key = tables::KeyOf(index.keys, before);
  const std::optional<std::string> new_key = tables::KeyOf(index.keys, after);
  const std::string old_copy = old_key ? ProjectOntoIndex(table, index, before) : "";
  const std::string new_copy = new_key ? ProjectOntoIndex(table, index, after) : "";
  if (old_copy == new_copy) return 0;
  const auto units = [](const std::string& copy) {
    return copy.empty() ? 0 : UnitsOf(Value(copy).StoredBytes(), kWriteUnitBytes);
  };
  return old_key == new_key ? std::max(units(old_copy), units(new_copy))
                            : units(old_copy) + units(new_copy);
}

void WriteUnits(JsonWriter* out, uint64_t halves, std::string_view also) {
  const std::string units = fmt::format("{}.{}", halves / 2, halves % 2 * 5);
  out->Name("CapacityUnits").Raw(units);
  if (!also.empty()) out->Name(also).Raw(units);
}

}  // namespace

std::string ProjectOntoIndex(const Table& table, const TableIndex& index, Value item) {
  std::string shown = tables::MakeValue(tables::Type::kMap, "");
  for (const auto& [name, value] : item.attributes()) {
    if (!Projects(table, index, name)) continue;
    AppendBytes(&shown, name);
    AppendBytes(&shown, value.encoded());
  }
  return shown;
}

void Capacity::Include(const Table& table) {
  if (is_wanted()) Of(table);
}

void Capacity::AddRead(const Table& table, const TableIndex* index, uint64_t bytes, Rate rate) {
  if (!is_wanted()) return;
  OfTable& used = Of(table);
  uint64_t& halves = index == nullptr
                         ? used.halves
                         : used.index_halves[static_cast<size_t>(index - table.indexes.data())];
  halves += UnitsOf(bytes, kReadUnitBytes) * static_cast<uint64_t>(rate);
}

void Capacity::AddWrite(const Table& table, const tables::ItemResult& result, Rate rate) {
  if (!is_wanted()) return;
  OfTable& used = Of(table);
  used.halves += UnitsOf(std::max(result.old_bytes, result.new_bytes), kWriteUnitBytes) *
                 static_cast<uint64_t>(rate);
  for (size_t i = 0; i < table.indexes.size(); ++i) {
    used.index_halves[i] += 2 * IndexWriteUnits(table, table.indexes[i], Value(result.old_image),
                                                Value(result.new_image));
  }
}

void Capacity::WriteOne(JsonWriter* out) const {
  if (!tables_.empty()) Write(&out->Name("ConsumedCapacity"), tables_.front(), {});
}

void Capacity::WriteList(JsonWriter* out, std::string_view also) const {
  if (!is_wanted()) return;
  out->Name("ConsumedCapacity").BeginArray();
  for (const OfTable& used : tables_) Write(out, used, also);
  out->EndArray();
}

Capacity::OfTable& Capacity::Of(const Table& table) {
  const auto found = std::ranges::find(tables_, &table, &OfTable::table);
  if (found != tables_.end()) return *found;
  return tables_.emplace_back(OfTable{&table, 0, std::vector<uint64_t>(table.indexes.size())});
}

void Capacity::Write(JsonWriter* out, const OfTable& used, std::string_view also) const {
  out->BeginObject().Name("TableName").String(used.table->name);
  WriteUnits(out, std::accumulate(used.index_halves.begin(), used.index_halves.end(), used.halves),
             also);
  if (report_ == CapacityReport::kIndexes) {
    WriteUnits(&out->Name("Table").BeginObject(), used.halves, also);
    out->EndObject();
    for (const bool local : {true, false}) {
      JsonWriter members;
      for (size_t i = 0; i < used.index_halves.size(); ++i) {
        const TableIndex& index = used.table->indexes[i];
        if (index.is_local != local || used.index_halves[i] == 0) continue;
        WriteUnits(&members.Name(index.name).BeginObject(), used.index_halves[i], also);
        members.EndObject();
      }
      if (members.size() == 0) continue;
      out->Name(local ? "LocalSecondaryIndexes" : "GlobalSecondaryIndexes");
      out->BeginObject().Raw(members.Take()).EndObject();
    }
  }
  out->EndObject();
}

}  // namespace eddy::dynamodb
