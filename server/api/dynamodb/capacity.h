// The capacity that DynamoDB would bill for a request, by table and index. Eddy reports it and
// limits nothing by it. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "model/tables/item_write.h"
#include "server/api/dynamodb/requests/item_requests.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::dynamodb {

// What the index shows of an item.
std::string ProjectOntoIndex(const insight::Table& table, const insight::TableIndex& index,
                             tables::Value item);

// Borrows the tables that it is given.
class Capacity {
 public:
  // In half units, for each 4 KB read or 1 KB written.
  enum class Rate : uint8_t { kEventual = 1, kConsistent = 2, kTransactional = 4 };

  explicit Capacity(CapacityReport report) : report_(report) {}
  bool is_wanted() const { return report_ != CapacityReport::kNone; }

  // Gives the table its place in the list, for parts of a request that end in any order.
  void Include(const insight::Table& table);
  // `index` is null for the table itself.
  void AddRead(const insight::Table& table, const insight::TableIndex* index, uint64_t bytes,
               Rate rate);
  void AddWrite(const insight::Table& table, const tables::ItemResult& result, Rate rate);

  // They write the member ConsumedCapacity, if it is wanted. Transactions repeat each figure under
  // the name `also`.
  void WriteOne(JsonWriter* out) const;
  void WriteList(JsonWriter* out, std::string_view also = {}) const;

 private:
  struct OfTable {
    const insight::Table* table = nullptr;
    uint64_t halves = 0;
    std::vector<uint64_t> index_halves;  // in the order of the table's indexes
  };

  OfTable& Of(const insight::Table& table);
  void Write(JsonWriter* out, const OfTable& used, std::string_view also) const;

  const CapacityReport report_;
  std::vector<OfTable> tables_;
};

}  // namespace eddy::dynamodb
