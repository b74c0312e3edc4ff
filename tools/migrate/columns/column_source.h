// The rows of a table, from a CSV file or from JSON objects, as Cassandra's tools write them. Some
// columns make the key and the sort key (column_keys.h). The value is a JSON object of the others,
// without those that are empty or null. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "tools/backup/export/json_reader.h"
#include "tools/backup/export/key_claims.h"
#include "tools/migrate/columns/column_keys.h"
#include "tools/migrate/columns/csv_reader.h"
#include "tools/migrate/source.h"

namespace eddy::tools {

struct ColumnOptions {
  std::string bucket;
  std::vector<std::string> key;
  std::vector<std::string> sort;  // as for SortColumn::Parse; none: each row becomes a plain key
  bool is_csv = false;
  bool has_no_escapes = false;
};

class ColumnSource final : public Source {
 public:
  // "-" is standard input. Nothing is read yet.
  static Result<std::unique_ptr<ColumnSource>> Open(const std::string& path,
                                                    const ColumnOptions& options, Wait wait);

  Result<std::optional<SourceKey>> Next() override;
  uint64_t done() const override {
    return csv_ ? csv_->lines().bytes_taken() : json_->bytes_taken();
  }
  std::optional<uint64_t> total() const override {
    return csv_ ? csv_->lines().bytes_total() : json_->bytes_total();
  }
  SourceExtras extras() const override;
  int fd() const { return csv_ ? csv_->lines().fd() : json_->fd(); }

 private:
  struct Row {
    uint64_t line = 0;
    Result<nlohmann::ordered_json> columns;  // by their names in lower case
  };

  ColumnSource() = default;

  Result<std::optional<Row>> NextCsvRow();
  Result<std::optional<Row>> NextJsonRow();
  Status Fill(nlohmann::ordered_json columns, Entry* entry);

  std::string bucket_;
  std::vector<std::string> key_columns_;
  std::vector<SortColumn> sort_columns_;
  Wait wait_;
  std::optional<CsvReader> csv_;  // one of these two
  std::optional<JsonReader> json_;
  KeyClaims claims_;
  uint64_t rows_ = 0;
};

}  // namespace eddy::tools
