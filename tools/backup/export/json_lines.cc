#include "tools/backup/export/json_lines.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "base/text/text.h"
#include "model/types/structures/number.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/metadata_json.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
// Finds a member in no time, however many there are.
using Parsed = nlohmann::json;

constexpr size_t kSiblingsMax = 1000;

std::unexpected<Error> Malformed(std::string text) {
  return Fail(Code::kInvalidArgument, std::move(text));
}

// The bytes under "name" or "name_base64"; nothing when neither is there.
Result<std::optional<std::string>> TakeBytes(const Parsed& object, const std::string& name) {
  const std::string name_base64 = name + "_base64";
  const auto plain = object.find(name);
  const auto encoded = object.find(name_base64);
  if (plain == object.end() && encoded == object.end()) return std::nullopt;
  if (plain != object.end() && encoded != object.end()) {
    return Malformed(fmt::format("both \"{}\" and \"{}\": keep one", name, name_base64));
  }
  const auto& found = plain != object.end() ? plain : encoded;
  if (!found->is_string()) {
    return Malformed(fmt::format("\"{}\" is {}, not a string: put it in quotes", found.key(),
                                 found->type_name()));
  }
  const auto& text = found->get_ref<const std::string&>();
  if (plain != object.end()) return text;
  std::optional<std::string> bytes = DecodeBase64(text, Base64::kStandard);
  if (!bytes) {
    return Malformed(fmt::format(
        "\"{}\" is not Base64: expected the alphabet with + and /, padded with =", name_base64));
  }
  return bytes;
}

Result<WallTime> ToTime(const Parsed& time, std::string_view name) {
  constexpr auto kMax = lattice::Sibling::kNever.time_since_epoch().count();
  // Many exporters write a large integer with a fraction, or as text.
  std::optional<int64_t> ms;
  if (time.is_string()) {
    ms = types::ParseInteger(time.get_ref<const std::string&>());
  } else if (time.is_number_integer()) {
    ms = time.get<int64_t>();
  } else if (time.is_number_float() && std::abs(time.get<double>()) < static_cast<double>(kMax)) {
    ms = static_cast<int64_t>(time.get<double>());
  }
  if (!ms || *ms < 0 || *ms > kMax) {
    return Malformed(fmt::format("\"{}\" is not a number of milliseconds since 1970", name));
  }
  return WallTime(std::chrono::milliseconds(*ms));
}

// Nothing where it is not there, or null.
Result<std::optional<WallTime>> TakeTime(const Parsed& object, const std::string& name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) return std::nullopt;
  return ToTime(*found, name);
}

// --- Collections

// For a message.
std::string Short(const Parsed& json) {
  constexpr size_t kShownMax = 40;
  const std::string text = json.dump(-1, ' ', false, Parsed::error_handler_t::replace);
  return text.size() <= kShownMax ? text : Quoted(text.substr(0, kShownMax)) + "..";
}

const std::array<std::string, 7> kTypeNames = {"string", "hash",        "set",   "zset",
                                               "list",   "hyperloglog", "stream"};

// kString where none is named.
Result<types::Type> TakeType(const Parsed& object) {
  const auto found = object.find("type");
  if (found == object.end()) return types::Type::kString;
  const std::string name = found->is_string() ? LowerCase(found->get<std::string>()) : "";
  using enum types::Type;
  for (const types::Type type : {kString, kHash, kSet, kSortedSet, kList, kHyperLogLog, kStream}) {
    if (name == types::NameOf(type)) return type;
  }
  const auto nearest = Nearest(std::string_view(name).substr(0, 20), kTypeNames);
  return Malformed(fmt::format("\"type\" is {}{}: expected {}", Short(*found),
                               nearest ? fmt::format(" (did you mean \"{}\"?)", *nearest) : "",
                               fmt::join(kTypeNames, ", ")));
}

// An element's name or value: a string, or {"base64":".."}.
Result<std::string> TakeElement(const Parsed& element) {
  std::optional<std::string> bytes;
  if (element.is_string()) {
    bytes = element.get<std::string>();
  } else if (element.is_object() && element.size() == 1 && element.contains("base64") &&
             element.at("base64").is_string()) {
    bytes = DecodeBase64(element.at("base64").get<std::string>(), Base64::kStandard);
  }
  if (!bytes) {
    return Malformed(
        fmt::format("an element is {}, neither a string nor {{\"base64\":\"..\"}}: "
                    "put it in quotes",
                    Short(element)));
  }
  if (const Status fits = CheckValue(*bytes); !fits) return std::unexpected(fits.error());
  return *std::move(bytes);
}

Result<double> TakeScore(const Parsed& score) {
  if (score.is_number()) return score.get<double>();
  if (score.is_string()) {
    if (const auto number = types::ParseScore(score.get_ref<const std::string&>())) return *number;
  }
  return Malformed(fmt::format("a score is {}, not a number, \"inf\" or \"-inf\"", Short(score)));
}

// What belongs to the name of a field, or of an element of a sorted set.
Status TakeBeside(const Parsed& value, types::Type type, types::Collection::Element* element) {
  if (type == types::Type::kSortedSet) {
    const auto score = TakeScore(value);
    if (!score) return std::unexpected(score.error());
    element->score = *score;
    return {};
  }
  auto bytes = TakeElement(value);
  if (!bytes) return std::unexpected(bytes.error());
  element->value = *std::move(bytes);
  return {};
}

Result<types::Collection::Element> TakePair(const Parsed& pair, types::Type type) {
  const bool is_hash = type == types::Type::kHash;
  if (!pair.is_array() || pair.size() < 2 || pair.size() > (is_hash ? 3 : 2)) {
    return Malformed(fmt::format(
        "an element of a {} is {}: expected {}", types::NameOf(type), Short(pair),
        type == types::Type::kSortedSet ? R"(["member",score])" : R"(["field","value"])"));
  }
  types::Collection::Element element;
  auto name = TakeElement(pair[0]);
  if (!name) return std::unexpected(name.error());
  element.name = *std::move(name);
  if (const Status beside = TakeBeside(pair[1], type, &element); !beside) {
    return std::unexpected(beside.error());
  }
  if (pair.size() == 3) {
    const auto expires_at = ToTime(pair[2], "expiry of a field");
    if (!expires_at) return std::unexpected(expires_at.error());
    element.expires_at = *expires_at;
  }
  return element;
}

Result<types::Collection> TakeCollection(const Parsed& value, types::Type type) {
  const bool has_pairs =
      type == types::Type::kHash || type == types::Type::kSortedSet || type == types::Type::kStream;
  if (!value.is_array() && !(has_pairs && value.is_object())) {
    return Malformed(fmt::format("the \"value\" of a {} is {}, not an array{}", types::NameOf(type),
                                 value.type_name(), has_pairs ? " or an object" : ""));
  }
  if (value.empty())
    return Malformed("an empty \"value\": a collection needs at least one element");
  types::Collection collection{.type = type};
  collection.elements.reserve(value.size());
  for (const auto& [name, each] : value.items()) {
    types::Collection::Element element;
    Status taken;
    if (value.is_object()) {
      element.name = name;
      taken = TakeBeside(each, type, &element);
    } else if (has_pairs) {
      auto pair = TakePair(each, type);
      if (!pair) return std::unexpected(pair.error());
      element = *std::move(pair);
    } else {
      auto text = TakeElement(each);
      if (!text) return std::unexpected(text.error());
      (type == types::Type::kSet ? element.name : element.value) = *std::move(text);
    }
    if (!taken) return std::unexpected(taken.error());
    collection.elements.push_back(std::move(element));
  }
  return collection;
}

Result<Entry::Value> TakeContent(const Parsed& object) {
  const auto type = TakeType(object);
  if (!type) return std::unexpected(type.error());
  const auto found = object.find("value");
  if (*type != types::Type::kString) {
    if (found == object.end()) return Malformed("no \"value\" beside the \"type\"");
    auto collection = TakeCollection(*found, *type);
    if (!collection) return std::unexpected(collection.error());
    return Entry::Value{.bytes = {}, .collection = *std::move(collection)};
  }
  if (found != object.end() && (found->is_array() || found->is_object())) {
    return Malformed(
        fmt::format("\"value\" is {}, and no \"type\" says of what: add {}", found->type_name(),
                    found->is_array() ? R"("type":"list" or "type":"set")" : R"("type":"hash")"));
  }
  auto bytes = TakeBytes(object, "value");
  if (!bytes) return std::unexpected(bytes.error());
  if (!*bytes) return Malformed("no \"value\" (or \"value_base64\")");
  if (const Status fits = CheckValue(**bytes); !fits) return std::unexpected(fits.error());
  return Entry::Value{.bytes = std::move(**bytes)};
}

Result<lattice::Metadata> TakeMetadata(const Parsed& object) {
  const auto type = object.find("content_type");
  const auto entries = object.find("metadata");
  lattice::Metadata::Fields fields;
  if (type != object.end()) {
    if (!type->is_string()) return Malformed("\"content_type\" is not a string: put it in quotes");
    fields.content_type = type->get<std::string>();
  }
  if (entries != object.end()) {
    if (!entries->is_object() || !std::ranges::all_of(*entries, &Parsed::is_string)) {
      return Malformed(R"("metadata" is not an object of strings, such as {"owner":"ann"})");
    }
    entries->get_to(fields.entries);
  }
  if (const auto index = object.find("index");
      index != object.end() && !insight::ReadTerms(*index, &fields)) {
    return Malformed(R"("index" is not an object of terms, such as {"email":"ann@example.org"})");
  }
  return lattice::Metadata(fields);
}

Result<Entry::Value> TakeValue(const Parsed& object) {
  auto content = TakeContent(object);
  if (!content) return content;
  Entry::Value value = *std::move(content);
  const auto expires_at = TakeTime(object, "expires_at_ms");
  if (!expires_at) return std::unexpected(expires_at.error());
  const auto written_at = TakeTime(object, "written_at_ms");
  if (!written_at) return std::unexpected(written_at.error());
  auto metadata = TakeMetadata(object);
  if (!metadata) return std::unexpected(metadata.error());
  if (value.IsCollection() && !metadata->empty()) {
    return Malformed("only a string has \"content_type\", \"metadata\" or \"index\": remove them");
  }
  value.metadata = *std::move(metadata);
  value.expires_at = expires_at->value_or(lattice::Sibling::kNever);
  value.written_at = written_at->value_or(WallTime{});
  return value;
}

Status CheckMembers(const Parsed& object, std::span<const std::string> known) {
  for (const auto& [name, value] : object.items()) {
    if (std::ranges::find(known, name) != known.end()) continue;
    const std::optional<std::string> nearest = Nearest(name, known);
    return Malformed(fmt::format(
        "unknown member {}{}", Quoted(name),
        nearest ? fmt::format("; did you mean \"{}\"?", *nearest) : std::string("; remove it")));
  }
  return {};
}

const std::array<std::string, 15> kEntryMembers = {
    "bucket",   "bucket_base64", "key",           "key_base64",    "type",
    "value",    "value_base64",  "expires_at_ms", "written_at_ms", "content_type",
    "metadata", "siblings",      "sort",          "sort_base64",   "index"};
const std::array<std::string, 8> kSiblingMembers = {
    "type",          "value",        "value_base64", "expires_at_ms",
    "written_at_ms", "content_type", "metadata",     "index"};

Json ValueMembers(const Entry::Value& value, Json object) {
  if (value.IsCollection()) {
    object["type"] = types::NameOf(value.collection.type);
    object["value"] = insight::ToJson(value.collection, insight::HashAs::kPairs);
  } else {
    SetBytes("value", value.bytes, &object);
    insight::SetMetadata(value.metadata, &object);
  }
  if (value.expires_at != lattice::Sibling::kNever) {
    object["expires_at_ms"] = value.expires_at.time_since_epoch().count();
  }
  if (value.written_at != WallTime{}) {
    object["written_at_ms"] = value.written_at.time_since_epoch().count();
  }
  return object;
}

Result<Parsed> ParseJson(std::string_view line) {
  if (const Status within = CheckJsonLimits(line, CollectionJsonLimits(kJsonLineBytesMax));
      !within) {
    return std::unexpected(within.error());
  }
  try {
    return Parsed::parse(line);
  } catch (const Parsed::exception& error) {
    // "[json.exception.parse_error.101] parse error at line 1, column 5: ...": from "column" on.
    // It ends with the token that was being read, which can be most of the line.
    constexpr size_t kMessageBytesMax = 400;
    const std::string_view text = std::string_view(error.what()).substr(0, kMessageBytesMax);
    const size_t column = text.find("column");
    return Malformed(
        fmt::format("not JSON: {}", column == std::string_view::npos ? text : text.substr(column)));
  }
}

Result<Parsed> ParseObject(std::string_view line) {
  Result<Parsed> object = ParseJson(line);
  if (!object) return object;
  if (!object->is_object()) {
    return Malformed(
        fmt::format("{} where an object is expected: {{\"bucket\":..,\"key\":..,\"value\":..}}",
                    object->type_name()));
  }
  if (const Status known = CheckMembers(*object, kEntryMembers); !known) {
    return std::unexpected(known.error());
  }
  return object;
}

Result<ListedKey> TakeKey(const Parsed& object, std::string_view bucket_default) {
  auto bucket = TakeBytes(object, "bucket");
  if (!bucket) return std::unexpected(bucket.error());
  auto key = TakeBytes(object, "key");
  if (!key) return std::unexpected(key.error());
  if (!*key) return Malformed("no \"key\" (or \"key_base64\")");
  const auto sort = TakeBytes(object, "sort");
  auto name = sort ? NameOfRow(**key, *sort) : std::unexpected(sort.error());
  if (!name) return std::unexpected(name.error());
  ListedKey listed{.bucket = bucket->value_or(std::string(bucket_default)),
                   .key = *std::move(name)};
  if (const Status fits = CheckKey(listed.bucket, listed.key); !fits) {
    return std::unexpected(fits.error());
  }
  return listed;
}

}  // namespace

Result<ListedKey> ParseKeyLine(std::string_view line, std::string_view bucket_default) {
  const Result<Parsed> object = ParseObject(line);
  if (!object) return std::unexpected(object.error());
  return TakeKey(*object, bucket_default);
}

Result<Entry> ParseJsonLine(std::string_view line, std::string_view bucket_default) {
  const Result<Parsed> object = ParseObject(line);
  if (!object) return std::unexpected(object.error());
  auto key = TakeKey(*object, bucket_default);
  if (!key) return std::unexpected(key.error());
  Entry entry{.bucket = std::move(key->bucket), .key = std::move(key->key), .values = {}};

  const auto siblings = object->find("siblings");
  if (siblings == object->end()) {
    auto value = TakeValue(*object);
    if (!value) return std::unexpected(value.error());
    entry.values.push_back(std::move(*value));
    return entry;
  }
  if (object->contains("value") || object->contains("value_base64") || object->contains("type") ||
      object->contains("expires_at_ms") || object->contains("written_at_ms") ||
      object->contains("content_type") || object->contains("metadata") ||
      object->contains("index")) {
    return Malformed("both \"siblings\" and a value of its own: keep one");
  }
  if (!siblings->is_array() || siblings->empty() || siblings->size() > kSiblingsMax) {
    return Malformed(fmt::format("\"siblings\" is not an array of 1 to {} values", kSiblingsMax));
  }
  for (const Parsed& sibling : *siblings) {
    if (!sibling.is_object()) return Malformed("a sibling is not an object with a \"value\"");
    if (const Status known = CheckMembers(sibling, kSiblingMembers); !known) {
      return std::unexpected(known.error());
    }
    auto value = TakeValue(sibling);
    if (!value) return std::unexpected(value.error());
    entry.values.push_back(std::move(*value));
  }
  return entry;
}

bool NamesBucket(std::string_view line) {
  const Result<Parsed> object = ParseJson(line);
  return object && (object->contains("bucket") || object->contains("bucket_base64"));
}

uint64_t Entry::bytes() const {
  uint64_t bytes = bucket.size() + key.size();
  for (const Value& value : values) bytes += value.bytes.size() + value.collection.bytes();
  return bytes;
}

std::string FormatJsonLine(const Entry& entry) {
  Json object;
  SetBytes("bucket", entry.bucket, &object);
  SetKeyName(entry.key, &object);
  if (entry.values.size() == 1) return ToText(ValueMembers(entry.values.front(), object));
  Json siblings = Json::array();
  for (const Entry::Value& value : entry.values) siblings.push_back(ValueMembers(value, {}));
  object["siblings"] = std::move(siblings);
  return ToText(object);
}

void SetBytes(std::string_view name, std::string_view bytes, Json* object) {
  if (IsUtf8(bytes)) {
    (*object)[std::string(name)] = bytes;
  } else {
    (*object)[std::string(name) + "_base64"] = EncodeBase64(bytes, Base64::kStandard);
  }
}

void SetKeyName(std::string_view name, Json* object) {
  const auto row = RowKey::Parse(name);
  SetBytes("key", row ? row->owner : name, object);
  if (row) SetBytes("sort", row->sort, object);
}

std::string ToText(const Json& json) {
  // Never strict: what is not UTF-8 was put into Base64 before, and a text from elsewhere that is
  // not must not end the program.
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace eddy::tools
