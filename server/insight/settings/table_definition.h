// A table as the cluster's settings describe it (node/cluster/settings.h). Pure.
//
//   table/NAME   the JSON of a Table
//   stream/ID    the JSON of a Stream
//   table_ids    the least id that no table, index or stream has had
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/tables/item_key.h"
#include "model/tables/stream_record.h"

namespace eddy::insight {

inline constexpr std::string_view kTableSettingPrefix = "table/";
inline constexpr std::string_view kTableIdsSetting = "table_ids";
inline constexpr std::string_view kStreamSettingPrefix = "stream/";
inline constexpr size_t kTablesMax = 1000;
// Beyond it, a new stream displaces the one that was closed first.
inline constexpr size_t kStreamsMax = 2000;
inline constexpr uint32_t kStreamShardsMax = 64;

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

// The stream into which the writes of a table go. None of this changes while it has its id.
struct TableStream {
  uint64_t id = 0;  // 0: the catalogue gives it one
  tables::StreamView view = tables::StreamView::kBothImages;
  uint32_t shards = 0;  // up to kStreamShardsMax; 0: the catalogue takes one for three members
  std::chrono::seconds retention = std::chrono::hours(24);

  friend bool operator==(const TableStream&, const TableStream&) = default;
};

// As the settings and eddyctl write it, such as "new_image".
std::string_view NameOfStreamView(tables::StreamView view);

struct Table {
  std::string name;
  uint64_t id = 0;
  std::string parent = {};  // as in base/ordered_bucket.h
  tables::KeySchema keys;
  std::vector<TableIndex> indexes = {};
  // The greatest id that it, an index or a stream has had. A write must know all up to this one.
  uint64_t newest_id = 0;
  std::string ttl_attribute = {};  // empty: items do not expire
  WallTime created_at = {};
  // A JSON object with what only DynamoDB's API uses: tags, billing mode and the like.
  std::string details = "{}";
  bool point_in_time = false;  // as the property of a bucket
  // Needs a Stream with its id in the settings, so a copy of the definition must leave it out.
  std::optional<TableStream> stream = {};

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

// A stream, which outlasts its table's `stream` and the table itself by its retention.
struct Stream : TableStream {
  enum class State : uint8_t {
    kEnabling,   // it has records, but may still miss a change
    kEnabled,    // it gets every change
    kDisabling,  // it gets the last records, and then its shards are closed
    kDisabled,
  };

  std::string table = {};
  uint64_t table_id = 0;
  std::string parent = {};      // of the table
  tables::KeySchema keys = {};  // likewise
  WallTime created_at = {};     // differs among the streams of all tables with one name
  bool is_complete = false;     // enabling has ended
  std::optional<WallTime> closed_at = {};
  // Set if the table was deleted while the stream was open. Needs format 19.
  std::optional<WallTime> table_deleted_at = {};

  // The newest id of a deleted table whose items are kept. No client's write knows it.
  static constexpr uint64_t kDrainingId = UINT64_MAX;
  // Whether it keeps the items of its deleted table, because they may still hold events.
  bool is_draining() const { return table_deleted_at && !closed_at; }

  // Of its batches (base/ordered_bucket.h).
  std::string Bucket() const;
  std::string BucketOfTable() const;
  std::string SettingName() const;
  // `named`: the table that has the name `table` now; null: there is none.
  State StateWith(const Table* named) const;

  std::string Encode() const;
  // kInvalidArgument says what is wrong with the setting.
  static Result<Stream> Decode(std::string_view setting_name, std::string_view json);

  friend bool operator==(const Stream&, const Stream&) = default;
};

}  // namespace eddy::insight
