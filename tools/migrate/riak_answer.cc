#include "tools/migrate/riak_answer.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "model/types/structures/number.h"
#include "tools/json_input.h"
#include "tools/migrate/columns/column_keys.h"
#include "tools/migrate/content_encoding.h"

namespace eddy::tools {

namespace {

using Headers = std::map<std::string, std::string>;

std::unexpected<Error> NotAsDocumented(std::string_view what) {
  return Fail(Code::kUnsupported, fmt::format("Riak answers {}", what));
}

// Seconds; 0: the header does not say.
std::time_t WrittenAt(const Headers& headers) {
  const auto header = headers.find("last-modified");
  std::tm time{};
  const bool said = header != headers.end() &&
                    strptime(header->second.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &time) != nullptr;
  return said ? timegm(&time) : 0;
}

std::string DataTypeIn(const Headers& headers) {
  constexpr std::string_view kApplication = "application/";
  const auto type = headers.find("content-type");
  if (type == headers.end() || !type->second.starts_with("application/riak_")) return {};
  return type->second.substr(0, type->second.find(';')).substr(kApplication.size());
}

// Riak returns the metadata of a Protocol Buffers client under its bare name, so every header
// counts as metadata unless Riak or a proxy is known to send it.
bool IsRiaksOwnHeader(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"accept-ranges", "age", "alt-svc", "cache-control", "connection", "date", "etag", "expires",
       "keep-alive", "last-modified", "link", "location", "server", "set-cookie",
       "strict-transport-security", "transfer-encoding", "vary", "via"});
  constexpr auto kPrefixes =
      std::to_array<std::string_view>({"access-control-", "content-", "x-riak-"});
  return std::ranges::count(kNames, name) > 0 ||
         std::ranges::any_of(kPrefixes, [&](auto prefix) { return name.starts_with(prefix); });
}

// `list`: the terms, with ", " between them.
void AddRiakTerms(const std::string& index, std::string_view list,
                  lattice::Metadata::Fields* fields, RiakOmissions* omitted) {
  for (const auto part : std::views::split(list, std::string_view(", "))) {
    std::string term(part.begin(), part.end());
    if (index.ends_with("_int")) {
      const int64_t number = types::ParseInteger(term).value_or(-1);
      term = number < 0 ? "" : SortableInteger(number);
    }
    lattice::Metadata::Fields with{.terms = fields->terms};
    with.terms.insert({.index = index, .term = std::move(term)});
    if (lattice::Metadata(with).Check()) {
      fields->terms = std::move(with.terms);
    } else {
      ++(*omitted)[fmt::format(
          "terms of the index {} that are negative, no UTF-8, too long or too many",
          Quoted(index))];
    }
  }
}

lattice::Metadata RiakMetadata(const Headers& headers, RiakOmissions* omitted) {
  constexpr std::string_view kMeta = "x-riak-meta-";
  constexpr std::string_view kIndex = "x-riak-index-";
  lattice::Metadata::Fields fields;
  for (const auto& [name, value] : headers) {
    if (name == "content-type") fields.content_type = value;
    if (name == "link" && value.contains("riaktag=")) ++(*omitted)["values' links"];
    if (name.starts_with(kIndex)) AddRiakTerms(name.substr(kIndex.size()), value, &fields, omitted);
    if (name.starts_with(kMeta)) fields.entries[name.substr(kMeta.size())] = value;
    if (!IsRiaksOwnHeader(name)) fields.entries.try_emplace(name, value);
  }
  return lattice::Metadata(fields);
}

// Of an object or of one sibling. Eddy keeps no Content-Encoding, so a reader could not tell that a
// value is compressed.
Result<Entry::Value> RiakValue(const Headers& headers, std::string body, RiakOmissions* omitted) {
  if (const std::string type = DataTypeIn(headers); !type.empty()) {
    return Fail(Code::kUnsupported, fmt::format("it is a {}, a data type that Eddy lacks", type));
  }
  const auto encoding = headers.find("content-encoding");
  if (encoding != headers.end()) {
    auto decoded = DecodeContent(encoding->second, std::move(body));
    if (!decoded) return std::unexpected(decoded.error());
    body = *std::move(decoded);
  }
  return Entry::Value{.bytes = std::move(body), .metadata = RiakMetadata(headers, omitted)};
}

// multipart/mixed; boundary=XYZ
std::string BoundaryIn(std::string_view type) {
  constexpr std::string_view kName = "boundary=";
  const size_t at = type.find(kName);
  if (at == std::string_view::npos) return {};
  std::string_view boundary = type.substr(at + kName.size());
  boundary = boundary.substr(0, boundary.find(';'));
  if (boundary.size() >= 2 && boundary.starts_with('"')) {
    boundary = boundary.substr(1, boundary.size() - 2);
  }
  return std::string(boundary);
}

Result<std::vector<Entry::Value>> Siblings(const HttpAnswer& answer, const std::string& boundary,
                                           RiakOmissions* omitted) {
  constexpr std::string_view kLineEnd = "\r\n";
  const std::string begin = "--" + boundary;
  const std::string between = "\r\n--" + boundary;
  std::string_view rest = answer.body;
  // Before the first one there may be an empty line.
  const size_t first = rest.find(begin);
  if (boundary.empty() || first == std::string_view::npos) {
    return NotAsDocumented("siblings without a boundary between them");
  }
  rest.remove_prefix(first + begin.size());
  std::vector<std::pair<std::time_t, Entry::Value>> siblings;
  size_t bytes = 0;
  while (!rest.starts_with("--")) {
    if (!rest.starts_with(kLineEnd)) return NotAsDocumented("siblings that are cut off");
    rest.remove_prefix(kLineEnd.size());
    Headers headers;
    for (;;) {
      const size_t end = rest.find(kLineEnd);
      if (end == std::string_view::npos) return NotAsDocumented("siblings that are cut off");
      const std::string_view line = rest.substr(0, end);
      rest.remove_prefix(end + kLineEnd.size());
      if (line.empty()) break;
      TakeHeader(line, &headers);
    }
    const size_t end = rest.find(between);
    if (end == std::string_view::npos) return NotAsDocumented("siblings that are cut off");
    // A delete that was concurrent with other writes is a sibling, too.
    if (!headers.contains("x-riak-deleted")) {
      auto value = RiakValue(headers, std::string(rest.substr(0, end)), omitted);
      if (!value) return std::unexpected(value.error());
      bytes += value->bytes.size();
      if (bytes > kRecordBytesMax) {
        return Fail(Code::kTooLarge,
                    fmt::format("its siblings have more than {}", FormatBytes(kRecordBytesMax)));
      }
      siblings.emplace_back(WrittenAt(headers), *std::move(value));
    }
    rest.remove_prefix(end + between.size());
  }
  std::ranges::stable_sort(siblings, {}, [](const auto& sibling) { return sibling.first; });
  std::vector<Entry::Value> values;
  for (auto& [written_at, value] : siblings) values.push_back(std::move(value));
  return values;
}

// The end of the JSON object at the beginning; npos: it is not there.
size_t EndOfObject(std::string_view text) {
  size_t depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\') ++i;
      in_string = c != '"';
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{') {
      ++depth;
    } else if (c == '}' && --depth == 0) {
      return i + 1;
    }
  }
  return std::string_view::npos;
}

}  // namespace

Result<std::vector<Entry::Value>> ValuesOf(HttpAnswer answer, RiakOmissions* omitted) {
  constexpr int kFound = 200;
  constexpr int kSeveral = 300;
  constexpr int kNotFound = 404;
  if (answer.status == kNotFound) {
    // A tombstone has a vector clock.
    if (answer.headers.contains("x-riak-vclock") || answer.headers.contains("x-riak-deleted")) {
      return std::vector<Entry::Value>();
    }
    return Fail(Code::kUnavailable,
                "Riak listed the key but cannot find it: its replicas are down, or it was just "
                "deleted. Bring all Riak nodes up and import again");
  }
  if (answer.status == kSeveral)
    return Siblings(answer, BoundaryIn(answer.headers["content-type"]), omitted);
  if (answer.status != kFound) {
    return Fail(Code::kUnavailable, fmt::format("Riak answers {}: {}", answer.status,
                                                answer.body.substr(0, answer.body.find('\n'))));
  }
  auto value = RiakValue(answer.headers, std::move(answer.body), omitted);
  if (!value) return std::unexpected(value.error());
  std::vector<Entry::Value> values;
  values.push_back(*std::move(value));
  return values;
}

std::string DataTypeOf(const HttpAnswer& answer) { return DataTypeIn(answer.headers); }

size_t FirstObjectBytes(std::string_view body) {
  const size_t end = EndOfObject(body);
  return end == std::string_view::npos ? 0 : end;
}

Result<std::vector<std::string>> NamesIn(std::string_view body, const std::string& member) {
  std::vector<std::string> names;
  while (body.find_first_not_of(" \r\n") != std::string_view::npos) {
    body.remove_prefix(body.find_first_not_of(" \r\n"));
    const size_t end = body.starts_with('{') ? EndOfObject(body) : std::string_view::npos;
    if (end == std::string_view::npos) return NotAsDocumented("names that are cut off");
    if (const Status within =
            CheckJsonLimits(body.substr(0, end), CollectionJsonLimits(HttpClient::kBodyBytesMax));
        !within) {
      return Fail(Code::kTooLarge, "cannot read Riak's answer: " + within.error().text);
    }
    const auto object = nlohmann::json::parse(body.substr(0, end), nullptr, false);
    body.remove_prefix(end);
    const auto found = object.is_object() ? object.find(member) : object.end();
    if (!object.is_object()) return NotAsDocumented("names that are not JSON");
    if (found == object.end()) {
      // In the middle of a stream it says so that it cannot go on.
      if (object.contains("error"))
        return Fail(Code::kUnavailable, "Riak answers " + object.dump());
      continue;
    }
    for (const auto& name : *found) {
      if (!name.is_string()) return NotAsDocumented("names that are not strings");
      names.push_back(name.get<std::string>());
    }
  }
  return names;
}

}  // namespace eddy::tools
