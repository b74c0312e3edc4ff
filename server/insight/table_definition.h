// A table as the cluster's settings describe it (node/cluster/settings.h). Pure.
//
//   table/NAME   the JSON of a Table
//   table_ids    the least id that no table or index has had
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/tables/item_key.h"

namespace eddy::insight {

inline constexpr std::string_view kTableSettingPrefix = "table/";
inline constexpr std::string_view kTableIdsSetting = "table_ids";
inline constexpr size_t kTablesMax = 1000;

struct TableIndex {
  enum class Projection : uint8_t { kAll, kKeysOnly, kInclude };

  std::string name;
  tables::KeySchema keys;
  bool is_local = false;
  Projection projection = Projection::kAll;
  std::vector<std::string> included = {};
  // Of the entries that queries read; 0: the first backfill has not ended.
  uint64_t id = 0;
  // Of the entries that a backfill is writing, which then take the place of those; 0: none.
  uint64_t building_id = 0;
  std::string details = "{}";  // as in Table
  // Of the entries that a rebuild has replaced. Writers keep them up until no member reads them.
  uint64_t retired_id = 0;

  friend bool operator==(const TableIndex&, const TableIndex&) = default;
};

struct Table {
  std::string name;
  uint64_t id = 0;
  std::string parent = {};  // as in base/ordered_bucket.h
  tables::KeySchema keys;
  std::vector<TableIndex> indexes = {};
  // The greatest id that it or any index has had. A write must know the indexes up to this one.
  uint64_t newest_id = 0;
  std::string ttl_attribute = {};  // empty: items do not expire
  WallTime created_at = {};
  // A JSON object with what only DynamoDB's API uses: tags, billing mode and the like.
  std::string details = "{}";
  bool point_in_time = false;  // as the property of a bucket

  std::string Bucket() const;
  std::string BucketOfIndex(uint64_t index_id) const;
  // Its own, and all that its indexes have.
  std::vector<uint64_t> Ids() const;
  // For the items that Eddy keeps beside the table.
  std::string SystemBucket() const;
  // Null: there is none of that name.
  const TableIndex* FindIndex(std::string_view index_name) const;

  std::string Encode() const;
  // kInvalidArgument says what is wrong with the setting.
  static Result<Table> Decode(std::string_view name, std::string_view json);

  friend bool operator==(const Table&, const Table&) = default;
};

}  // namespace eddy::insight
