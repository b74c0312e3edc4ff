// JSON as DynamoDB's API reads and writes it. The view hides simdjson, whose header is slow to
// compile. It never fails: a value of another kind reads as empty, zero or absent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::dynamodb {

// Holds one of simdjson's elements or iterators. All zero: there is none.
struct JsonPosition {
  uint64_t document = 0;
  uint64_t index = 0;

  friend bool operator==(const JsonPosition&, const JsonPosition&) = default;
};
struct JsonMember;

// The elements of an array or the members of an object, and its own iterator.
template <class Part>
struct JsonParts {
  JsonParts begin() const { return *this; }
  JsonPosition end() const { return limit; }
  Part operator*() const;
  void operator++();
  bool operator==(const JsonPosition& other) const { return at == other; }

  JsonPosition at = {};
  JsonPosition limit = {};
};

// Borrows from its parser, until that parses again. An absent value is null.
class Json {
 public:
  enum class Kind : uint8_t { kNull, kBoolean, kInteger, kDecimal, kString, kArray, kObject };

  Json() = default;
  explicit Json(JsonPosition at) : at_(at) {}

  Kind kind() const;
  explicit operator bool() const { return kind() != Kind::kNull; }
  bool is_true() const;
  // Without its fraction, and clamped.
  int64_t integer() const;
  std::string_view text() const;
  // The number of elements or members.
  size_t size() const;

  // The first member of that name.
  Json operator[](std::string_view name) const;
  JsonParts<Json> elements() const;
  JsonParts<JsonMember> members() const;

 private:
  JsonPosition at_ = {};
};

struct JsonMember {
  std::string_view name;
  Json value;
};

template <>
Json JsonParts<Json>::operator*() const;
template <>
void JsonParts<Json>::operator++();
template <>
JsonMember JsonParts<JsonMember>::operator*() const;
template <>
void JsonParts<JsonMember>::operator++();

// It keeps memory of several times the longest text that it has parsed.
class JsonParser {
 public:
  JsonParser();
  ~JsonParser();

  // kTooLarge if it is nested too deeply, otherwise kInvalidArgument.
  Result<Json> Parse(std::string_view text);

 private:
  struct State;
  std::unique_ptr<State> state_;  // from the first use on
};

// Puts in the commas. Strings must be UTF-8.
class JsonWriter {
 public:
  JsonWriter& BeginObject() { return Raw("{"); }
  JsonWriter& EndObject() { return Append('}'); }
  JsonWriter& BeginArray() { return Raw("["); }
  JsonWriter& EndArray() { return Append(']'); }
  JsonWriter& Name(std::string_view name) { return String(name).Append(':'); }
  JsonWriter& String(std::string_view text);
  JsonWriter& Integer(int64_t number) { return Raw(std::to_string(number)); }
  JsonWriter& Boolean(bool value) { return Raw(value ? "true" : "false"); }
  // A value, or members, that are JSON already.
  JsonWriter& Raw(std::string_view json);

  // For what the caller appends itself to the last value.
  std::string* text() { return &text_; }
  size_t size() const { return text_.size(); }
  std::string Take() { return std::move(text_); }

 private:
  JsonWriter& Append(char c) {
    text_.push_back(c);
    return *this;
  }

  std::string text_;
};

// The length of its beginning that needs no escapes.
size_t PlainJsonBytes(std::string_view text);
// In quotes.
void AppendJsonString(std::string* out, std::string_view text);

}  // namespace eddy::dynamodb
