#include "tools/migrate/columns/column_source.h"

#include <poll.h>

#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

// Removes the column.
Result<std::string> TakeKeyColumn(const std::string& name, nlohmann::ordered_json* columns) {
  const auto found = columns->find(name);
  if (found == columns->end())
    return Fail(Code::kInvalidArgument, fmt::format("the column {} is empty or missing", name));
  std::string text = found->is_string() ? found->get<std::string>() : found->dump();
  columns->erase(found);
  return text;
}

Result<nlohmann::ordered_json> ColumnsOfObject(std::string_view text) {
  auto object = ParseJsonInput(text, {.bytes_max = kValueBytesMax});
  if (!object) return object;
  if (!object->is_object())
    return Fail(Code::kInvalidArgument, "it is no JSON object; for a CSV file, add --csv");
  auto columns = nlohmann::ordered_json::object();
  for (const auto& [name, value] : object->items()) {
    if (value.is_null() || columns.emplace(LowerCase(name), std::move(value)).second) continue;
    return Fail(Code::kInvalidArgument,
                fmt::format("two columns are called {}: rename one", Quoted(LowerCase(name))));
  }
  return columns;
}

}  // namespace

Result<std::unique_ptr<ColumnSource>> ColumnSource::Open(const std::string& path,
                                                         const ColumnOptions& options, Wait wait) {
  std::unique_ptr<ColumnSource> source(new ColumnSource());
  source->bucket_ = options.bucket;
  for (const std::string& name : options.key) source->key_columns_.push_back(LowerCase(name));
  std::vector<std::string> wanted = source->key_columns_;
  for (const std::string& given : options.sort) {
    auto column = SortColumn::Parse(given);
    if (!column) return std::unexpected(column.error());
    wanted.push_back(column->name);
    source->sort_columns_.push_back(*std::move(column));
  }
  if (options.is_csv) {
    auto lines = LineReader::Open(path, kValueBytesMax, LineReader::Content::kText);
    if (!lines) return std::unexpected(lines.error());
    source->csv_.emplace(*std::move(lines), std::move(wait), std::move(wanted),
                         !options.has_no_escapes);
    return source;
  }
  auto objects = JsonReader::Open(path, kValueBytesMax);
  if (!objects) return std::unexpected(objects.error());
  source->json_.emplace(*std::move(objects));
  source->wait_ = std::move(wait);
  return source;
}

Result<std::optional<ColumnSource::Row>> ColumnSource::NextCsvRow() {
  auto record = csv_->Next();
  if (!record) return std::unexpected(record.error());
  if (!*record) return std::nullopt;
  std::vector<std::string>& fields = (*record)->fields;
  const std::vector<std::string>& names = csv_->columns();
  const auto wrong = [&](std::string text) {
    return Row{(*record)->line, Fail(Code::kInvalidArgument, std::move(text))};
  };
  if (fields.size() != names.size()) {
    return wrong(fmt::format("it has {} fields, and the header {}", fields.size(), names.size()));
  }
  auto columns = nlohmann::ordered_json::object();
  for (size_t place = 0; place < fields.size(); ++place) {
    if (fields[place].empty()) continue;
    if (names[place].empty())
      return wrong(fmt::format("its field {} has no name in the header", place + 1));
    columns[names[place]] = std::move(fields[place]);
  }
  return Row{(*record)->line, std::move(columns)};
}

Result<std::optional<ColumnSource::Row>> ColumnSource::NextJsonRow() {
  for (JsonReader::Line line;;) {
    const auto state = json_->Next(&line);
    if (!state) return std::unexpected(state.error());
    if (*state == JsonReader::State::kEnd) return std::nullopt;
    if (*state == JsonReader::State::kMore) return Row{line.number, ColumnsOfObject(line.text)};
    if (Status ready = wait_(json_->fd(), POLLIN, {}); !ready)
      return std::unexpected(ready.error());
  }
}

Status ColumnSource::Fill(nlohmann::ordered_json columns, Entry* entry) {
  std::vector<std::string> key;
  for (const std::string& name : key_columns_) {
    auto text = TakeKeyColumn(name, &columns);
    if (!text) return std::unexpected(text.error());
    key.push_back(*std::move(text));
  }
  entry->key = JoinKeyColumns(key);
  std::optional<std::string> sort;
  for (const SortColumn& column : sort_columns_) {
    const auto text = TakeKeyColumn(column.name, &columns);
    const auto encoded = text ? column.Encode(*text) : text;
    if (!encoded) return std::unexpected(encoded.error());
    sort = sort ? *sort + '\t' + *encoded : *encoded;
  }
  auto name = NameOfRow(entry->key, sort);
  if (!name) return std::unexpected(name.error());
  entry->key = *std::move(name);
  if (!claims_.Claim(entry->key, std::to_string(rows_))) {
    return Fail(Code::kInvalidArgument,
                "an earlier row has the same key and sort key: give all columns of the primary "
                "key, with --key-columns and --sort-columns");
  }
  entry->values.push_back({.bytes = ToText(columns),
                           .metadata = lattice::Metadata({.content_type = "application/json"})});
  return CheckValue(entry->values.front().bytes);
}

Result<std::optional<SourceKey>> ColumnSource::Next() {
  auto row = csv_ ? NextCsvRow() : NextJsonRow();
  if (!row) return std::unexpected(row.error());
  if (!*row) return std::nullopt;
  ++rows_;
  SourceKey key{.number = (*row)->line, .entry = {.bucket = bucket_, .key = {}, .values = {}}};
  auto& [line, columns] = **row;
  const Status filled =
      columns ? Fill(*std::move(columns), &key.entry) : std::unexpected(columns.error());
  if (!filled)
    key.refused = {filled.error().code, fmt::format("line {}: {}", line, filled.error().text)};
  return key;
}

SourceExtras ColumnSource::extras() const {
  if (!csv_ || csv_->escapes() == 0) return {};
  return {
      .warnings = {fmt::format("{} backslashes were read as escapes, as cqlsh writes them. If the "
                               "file is from another program, import it again with --no-escapes",
                               FormatCount(csv_->escapes()))}};
}

}  // namespace eddy::tools
