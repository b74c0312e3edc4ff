#include "tools/migrate/columns/csv_reader.h"

#include <csv.h>
#include <poll.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/text.h"

namespace eddy::tools {

namespace {

// libcsv knows no backslash escapes, so it gets these bytes, which UTF-8 never has.
constexpr char kHiddenQuote = '\xfe';
constexpr char kHiddenSeparator = '\xff';
constexpr char kHiddenBackslash = '\xfd';

// Before it writes CSV, cqlsh has doubled each backslash of a text, and spelled control characters
// as in Python. `rest` follows a backslash, and loses what belongs to it.
std::string TakeEscapedCharacter(std::string_view* rest) {
  const auto take = [&](size_t bytes, std::string character) {
    rest->remove_prefix(bytes);
    return character;
  };
  if (rest->starts_with(kHiddenBackslash)) return take(1, "\\");
  if (rest->starts_with('n')) return take(1, "\n");
  if (rest->starts_with('r')) return take(1, "\r");
  if (rest->starts_with('t')) return take(1, "\t");
  uint8_t code = 0;
  if (!rest->starts_with('x') || rest->size() < 3 ||
      std::from_chars(rest->data() + 1, rest->data() + 3, code, 16).ptr != rest->data() + 3 ||
      code > 0xa0) {
    return "\\";
  }
  return take(3, std::string(code < 0x80 ? "" : "\xc2") + static_cast<char>(code));
}

std::string ColumnName(std::string_view field) {
  const size_t first = std::min(field.find_first_not_of(' '), field.size());
  return LowerCase(field.substr(first, field.find_last_not_of(' ') + 1 - first));
}

}  // namespace

CsvReader::CsvReader(LineReader lines, Wait wait, std::vector<std::string> wanted, bool has_escapes)
    : lines_(std::move(lines)),
      wait_(std::move(wait)),
      wanted_(std::move(wanted)),
      has_escapes_(has_escapes),
      parser_(std::make_unique<csv_parser>()) {
  csv_init(parser_.get(), 0);
  // Spaces around a field are data.
  csv_set_space_func(parser_.get(), [](unsigned char) { return 0; });
}

CsvReader::~CsvReader() { csv_free(parser_.get()); }

Result<std::optional<LineReader::Line>> CsvReader::NextLine() {
  for (LineReader::Line line;;) {
    const auto state = lines_.Next(&line);
    if (!state) return std::unexpected(state.error());
    if (*state == LineReader::State::kEnd) return std::nullopt;
    if (*state == LineReader::State::kMore && !IsUtf8(line.text)) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("line {} of {} is not UTF-8: save the file as UTF-8", line.number,
                              lines_.name()));
    }
    if (*state == LineReader::State::kMore) return line;
    if (Status ready = wait_(lines_.fd(), POLLIN, {}); !ready)
      return std::unexpected(ready.error());
  }
}

std::string CsvReader::HideEscapes(std::string_view line) {
  std::string text;
  for (size_t at = 0; at < line.size(); ++at) {
    const char next = at + 1 < line.size() ? line[at + 1] : '\n';
    if (!has_escapes_ || line[at] != '\\' || (next != '\\' && next != '"' && next != separator_)) {
      text.push_back(line[at]);
      continue;
    }
    text.push_back(next == '\\' ? kHiddenBackslash : next == '"' ? kHiddenQuote : kHiddenSeparator);
    ++escapes_;
    ++at;
  }
  return text;
}

void CsvReader::AddField(std::string field) {
  std::ranges::replace(field, kHiddenQuote, '"');
  std::ranges::replace(field, kHiddenSeparator, separator_);
  std::string& text = record_.fields.emplace_back();
  std::string_view rest = field;
  for (size_t at = 0; (at = rest.find(kHiddenBackslash)) != std::string_view::npos;) {
    text += rest.substr(0, at);
    rest.remove_prefix(at + 1);
    text += TakeEscapedCharacter(&rest);
  }
  text += rest;
}

bool CsvReader::Parse(std::string_view line) {
  const std::string text = HideEscapes(line) + '\n';
  const auto on_field = [](void* bytes, size_t size, void* self) {
    static_cast<CsvReader*>(self)->AddField(
        size == 0 ? "" : std::string(static_cast<const char*>(bytes), size));
  };
  const auto on_end = [](int, void* self) { static_cast<CsvReader*>(self)->is_complete_ = true; };
  csv_parse(parser_.get(), text.data(), text.size(), on_field, on_end, this);
  return std::exchange(is_complete_, false);
}

Status CsvReader::FindHeader() {
  constexpr int kLinesMax = 50;
  std::string first;
  for (int tried = 0; tried < kLinesMax; ++tried) {
    const auto line = NextLine();
    if (!line) return std::unexpected(line.error());
    if (!*line) break;
    if (first.empty()) first = (*line)->text.substr(0, 200);
    for (const char separator : {',', ';', '\t', '|'}) {
      separator_ = separator;
      csv_set_delim(parser_.get(), static_cast<unsigned char>(separator));
      Parse((*line)->text);
      // A title may have left a quote open.
      csv_fini(parser_.get(), nullptr, nullptr, nullptr);
      std::vector<std::string> names = std::exchange(record_, {}).fields;
      std::ranges::transform(names, names.begin(), ColumnName);
      if (!std::ranges::all_of(
              wanted_, [&](const auto& name) { return std::ranges::count(names, name) > 0; }))
        continue;
      for (std::set<std::string> seen; const std::string& name : names) {
        if (name.empty() || seen.insert(name).second) continue;
        return Fail(Code::kInvalidArgument,
                    fmt::format("the header of {} has the column {} twice: rename one",
                                lines_.name(), Quoted(name)));
      }
      columns_ = std::move(names);
      escapes_ = 0;
      return {};
    }
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("{} has no header with the columns {}; it begins with {}. Check the "
                          "names, or dump the table WITH HEADER=true",
                          lines_.name(), fmt::join(wanted_, ", "), Quoted(first)));
}

Result<std::optional<CsvReader::Record>> CsvReader::Next() {
  if (const Status found = columns_.empty() ? FindHeader() : Status(); !found)
    return std::unexpected(found.error());
  for (size_t bytes = 0;;) {
    const auto line = NextLine();
    if (!line) return std::unexpected(line.error());
    if (!*line && record_.line == 0) return std::nullopt;
    if (!*line || bytes > kValueBytesMax) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("the quote in line {} of {} is never closed{}", record_.line, lines_.name(),
                      escapes_ > 0
                          ? "; if backslashes are ordinary characters there, add --no-escapes"
                          : ""));
    }
    if (record_.line == 0 && (*line)->text.find_first_not_of(" \r") == std::string::npos) continue;
    if (record_.line == 0) record_.line = (*line)->number;
    bytes += (*line)->text.size();
    if (!Parse((*line)->text)) continue;
    Record record = std::exchange(record_, {});
    if (!std::ranges::all_of(record.fields, &std::string::empty)) return record;
    bytes = 0;
  }
}

}  // namespace eddy::tools
