#include "server/api/dynamodb/requests/json.h"

#include <simdjson.h>

#include <algorithm>
#include <bit>
#include <cstring>

namespace eddy::dynamodb {

namespace {

namespace dom = simdjson::dom;

template <class T>
JsonPosition PositionOf(const T& part) {
  return std::bit_cast<JsonPosition>(part);
}

template <class T>
bool GetAs(const JsonPosition& at, T* value) {
  return at != JsonPosition() && std::bit_cast<dom::element>(at).get(*value) == simdjson::SUCCESS;
}

bool NeedsEscape(char c) { return static_cast<unsigned char>(c) < ' ' || c == '"' || c == '\\'; }

}  // namespace

template <>
Json JsonParts<Json>::operator*() const {
  return Json(PositionOf(*std::bit_cast<dom::array::iterator>(at)));
}

template <>
void JsonParts<Json>::operator++() {
  auto next = std::bit_cast<dom::array::iterator>(at);
  at = PositionOf(++next);
}

template <>
JsonMember JsonParts<JsonMember>::operator*() const {
  const auto member = std::bit_cast<dom::object::iterator>(at);
  return {member.key(), Json(PositionOf(member.value()))};
}

template <>
void JsonParts<JsonMember>::operator++() {
  auto next = std::bit_cast<dom::object::iterator>(at);
  at = PositionOf(++next);
}

Json::Kind Json::kind() const {
  if (at_ == JsonPosition()) return Kind::kNull;
  switch (std::bit_cast<dom::element>(at_).type()) {
    case dom::element_type::ARRAY:
      return Kind::kArray;
    case dom::element_type::OBJECT:
      return Kind::kObject;
    case dom::element_type::INT64:
    case dom::element_type::UINT64:
      return Kind::kInteger;
    case dom::element_type::DOUBLE:
      return Kind::kDecimal;
    case dom::element_type::STRING:
      return Kind::kString;
    case dom::element_type::BOOL:
      return Kind::kBoolean;
    default:
      return Kind::kNull;
  }
}

bool Json::is_true() const {
  bool value = false;
  return GetAs(at_, &value) && value;
}

int64_t Json::integer() const {
  constexpr double kClamp = 9e18;
  if (int64_t whole = 0; GetAs(at_, &whole)) return whole;
  double number = 0;
  return GetAs(at_, &number) ? static_cast<int64_t>(std::clamp(number, -kClamp, kClamp)) : 0;
}

std::string_view Json::text() const {
  std::string_view value;
  return GetAs(at_, &value) ? value : std::string_view();
}

size_t Json::size() const {
  if (dom::array array; GetAs(at_, &array)) return array.size();
  dom::object object;
  return GetAs(at_, &object) ? object.size() : 0;
}

Json Json::operator[](std::string_view name) const {
  dom::object object;
  dom::element found;
  if (!GetAs(at_, &object) || object.at_key(name).get(found) != simdjson::SUCCESS) return {};
  return Json(PositionOf(found));
}

JsonParts<Json> Json::elements() const {
  dom::array array;
  if (!GetAs(at_, &array)) return {};
  return {PositionOf(array.begin()), PositionOf(array.end())};
}

JsonParts<JsonMember> Json::members() const {
  dom::object object;
  if (!GetAs(at_, &object)) return {};
  return {PositionOf(object.begin()), PositionOf(object.end())};
}

struct JsonParser::State {
  dom::parser parser;
};

JsonParser::JsonParser() = default;
JsonParser::~JsonParser() = default;

Result<Json> JsonParser::Parse(std::string_view text) {
  if (text.empty()) return Fail(Code::kInvalidArgument, "The request has no body");
  if (state_ == nullptr) state_ = std::make_unique<State>();
  dom::element root;
  const simdjson::error_code error = state_->parser.parse(text.data(), text.size()).get(root);
  if (error == simdjson::SUCCESS) return Json(PositionOf(root));
  if (error == simdjson::STRING_ERROR) {
    return Fail(Code::kInvalidArgument,
                "A string has an invalid escape, or half of a surrogate pair such as a cut emoji: "
                "cut strings between characters, or store them as binary");
  }
  return Fail(error == simdjson::DEPTH_ERROR ? Code::kTooLarge : Code::kInvalidArgument,
              simdjson::error_message(error));
}

JsonWriter& JsonWriter::String(std::string_view text) {
  AppendJsonString(&Raw("").text_, text);
  return *this;
}

JsonWriter& JsonWriter::Raw(std::string_view json) {
  const char last = text_.empty() ? '[' : text_.back();
  if (last != '[' && last != '{' && last != ':') text_.push_back(',');
  text_.append(json);
  return *this;
}

// Eight bytes at a time.
size_t PlainJsonBytes(std::string_view text) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  const auto below = [](uint64_t word, uint64_t bound) { return (word - kOnes * bound) & ~word; };
  size_t at = 0;
  for (uint64_t word = 0; at + sizeof(word) <= text.size(); at += sizeof(word)) {
    std::memcpy(&word, text.data() + at, sizeof(word));
    const uint64_t found =
        below(word, ' ') | below(word ^ (kOnes * '"'), 1) | below(word ^ (kOnes * '\\'), 1);
    if ((found & (kOnes * 0x80)) != 0) break;
  }
  while (at < text.size() && !NeedsEscape(text[at])) ++at;
  return at;
}

void AppendJsonString(std::string* out, std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  constexpr std::string_view kWithLetters = "\n\r\t";
  constexpr std::string_view kLetters = "nrt";
  out->push_back('"');
  while (true) {
    const size_t plain = PlainJsonBytes(text);
    out->append(text.substr(0, plain));
    if (plain == text.size()) break;
    const auto c = static_cast<unsigned char>(text[plain]);
    text.remove_prefix(plain + 1);
    out->push_back('\\');
    if (c >= ' ') {
      out->push_back(static_cast<char>(c));
    } else if (const size_t letter = kWithLetters.find(static_cast<char>(c));
               letter != std::string_view::npos) {
      out->push_back(kLetters[letter]);
    } else {
      out->append({'u', '0', '0', kDigits[c >> 4], kDigits[c & 15]});
    }
  }
  out->push_back('"');
}

}  // namespace eddy::dynamodb
