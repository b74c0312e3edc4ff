// The records of a CSV file with a header. The header is the first line that has the wanted
// columns, in any letter case and with a comma, semicolon, tab or bar between them. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/backup/export/line_reader.h"
#include "tools/migrate/source.h"

struct csv_parser;

namespace eddy::tools {

class CsvReader {
 public:
  struct Record {
    uint64_t line = 0;  // on which it begins
    std::vector<std::string> fields = {};
  };

  // `wanted`: names in lower case. `has_escapes`: a backslash escapes a quote, the separator or
  // itself, as cqlsh writes them.
  CsvReader(LineReader lines, Wait wait, std::vector<std::string> wanted, bool has_escapes);
  ~CsvReader();
  CsvReader(const CsvReader&) = delete;
  CsvReader& operator=(const CsvReader&) = delete;

  // Skips records without any text. nullopt: the end. An error ends the reading.
  Result<std::optional<Record>> Next();

  // In lower case. Known after the first call of Next.
  const std::vector<std::string>& columns() const { return columns_; }
  uint64_t escapes() const { return escapes_; }
  const LineReader& lines() const { return lines_; }

 private:
  Result<std::optional<LineReader::Line>> NextLine();
  Status FindHeader();
  // Gives one line to the parser. True if that completes `record_`.
  bool Parse(std::string_view line);
  std::string HideEscapes(std::string_view line);
  void AddField(std::string field);

  LineReader lines_;
  const Wait wait_;
  const std::vector<std::string> wanted_;
  const bool has_escapes_;
  const std::unique_ptr<csv_parser> parser_;
  char separator_ = ',';
  std::vector<std::string> columns_;
  Record record_;
  bool is_complete_ = false;
  uint64_t escapes_ = 0;
};

}  // namespace eddy::tools
