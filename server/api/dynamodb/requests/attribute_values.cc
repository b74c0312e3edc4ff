#include "server/api/dynamodb/requests/attribute_values.h"

#include <algorithm>
#include <vector>

#include "base/bytes.h"
#include "base/text/base64.h"
#include "model/tables/number.h"
#include "server/api/dynamodb/requests/shape.h"

namespace eddy::dynamodb {

using tables::Type;
using tables::Value;

namespace {

// An encoding takes less than four times the bytes that DynamoDB counts.
constexpr size_t kEncodedBytesMax = 4 * tables::kItemBytesMax;
constexpr size_t kAttributeNameBytesMax = 65535;

Shape::Kind JsonKindOf(Type type) {
  if (type == Type::kString || type == Type::kNumber) return Shape::Kind::kString;
  if (type == Type::kBinary) return Shape::Kind::kBinary;
  if (type == Type::kBoolean || type == Type::kNull) return Shape::Kind::kBoolean;
  return type == Type::kMap ? Shape::Kind::kMap : Shape::Kind::kList;
}

// Appends encodings to one string, so that nested values are not copied for each level.
class ValueEncoder {
 public:
  explicit ValueEncoder(Validation* validation) : validation_(*validation) {}

  std::string Take() { return validation_.ok() ? std::move(out_) : std::string(); }

  void AppendValue(Json value, size_t depth) {
    if (!CheckKind(value, Shape::Kind::kAttributeValue, &validation_)) return;
    if (depth > tables::kDepthMax) return validation_.Refuse("{}", kNestedTooDeeply);
    size_t types = 0;
    for (const auto [name, content] : value.members()) {
      const Type type = tables::TypeNamed(name);
      if (type == Type::kNone || !content) continue;
      if (!MayGrow(0) || !CheckKind(content, JsonKindOf(type), &validation_)) return;
      AppendContent(type, content, depth);
      ++types;
    }
    if (types == 1) return;
    validation_.Refuse(
        "Supplied AttributeValue {}, must contain exactly one of the supported datatypes",
        types == 0 ? "is empty" : "has more than one datatypes set");
  }

  void AppendContent(Type type, Json content, size_t depth) {
    if (!MayGrow(content.size() + content.text().size() / 2)) return;
    if (tables::ElementTypeOf(type) != Type::kNone) return AppendSet(type, content);
    out_.push_back(static_cast<char>(type));
    if (type == Type::kString) {
      out_.append(content.text());
    } else if (type == Type::kBoolean) {
      out_.push_back(content.is_true() ? 1 : 0);
    } else if (type == Type::kNull) {
      if (content.is_true()) return;
      validation_.RefuseParameter("Null attribute value types must have the value of true");
    } else if (type == Type::kList) {
      for (const Json element : content.elements()) AppendNested(element, depth + 1);
    } else if (type == Type::kMap) {
      AppendMembers(content, depth);
    } else {
      out_.append(PayloadOf(type, content.text()));
    }
  }

 private:
  bool MayGrow(size_t bytes) {
    if (out_.size() + bytes > kEncodedBytesMax) validation_.Refuse("{}", kItemTooLarge);
    return validation_.ok();
  }

  void AppendMembers(Json map, size_t depth) {
    std::vector<JsonMember> members;
    members.reserve(map.size());
    for (const JsonMember member : map.members()) members.push_back(member);
    // Names lie in the parser's buffer in the order of the text, and the last of equal ones counts.
    std::ranges::sort(members, [](const JsonMember& left, const JsonMember& right) {
      const int order = left.name.compare(right.name);
      return order != 0 ? order < 0 : left.name.data() < right.name.data();
    });
    for (size_t i = 0; i < members.size() && validation_.ok(); ++i) {
      const auto& [name, value] = members[i];
      if (i + 1 < members.size() && members[i + 1].name == name) continue;
      CheckAttributeName(name, &validation_);
      AppendBytes(&out_, name);
      AppendNested(value, depth + 1);
    }
  }

  // With its length before it, which usually takes one byte.
  void AppendNested(Json value, size_t depth) {
    if (!validation_.ok()) return;
    const size_t at = out_.size();
    out_.push_back(0);
    AppendValue(value, depth);
    const size_t bytes = out_.size() - at - 1;
    if (VarintBytes(bytes) > 1) out_.insert(at, VarintBytes(bytes) - 1, 0);
    ByteWriter(out_.data() + at).Varint(bytes);
  }

  void AppendSet(Type type, Json elements) {
    if (elements.size() == 0) {
      if (type == Type::kBinarySet) validation_.RefuseParameter("Binary sets should not be empty");
      return validation_.RefuseParameter("An {} set  may not be empty",
                                         type == Type::kStringSet ? "string" : "number");
    }
    const Type element_type = tables::ElementTypeOf(type);
    std::vector<std::string_view> texts;
    std::vector<std::string> payloads;
    size_t bytes = 0;
    for (const Json element : elements.elements()) {
      if (!element) validation_.RefuseParameter("A set may not contain null");
      if (!CheckKind(element, JsonKindOf(element_type), &validation_) || !MayGrow(bytes)) return;
      texts.push_back(element.text());
      bytes += payloads.emplace_back(PayloadOf(element_type, element.text())).size() + 1;
    }
    if (const auto set = tables::MakeSet(type, {payloads.begin(), payloads.end()})) {
      out_.append(*set);
    } else if (type == Type::kNumberSet) {
      validation_.Refuse("Input collection contains duplicates");
    } else {
      validation_.RefuseParameter("Input collection {}{} contains duplicates.", Bracketed(texts),
                                  type == Type::kBinarySet ? "of type BS" : "");
    }
  }

  std::string PayloadOf(Type scalar, std::string_view text) {
    if (scalar == Type::kString) return std::string(text);
    if (scalar == Type::kNumber) return validation_.Take(tables::ParseNumber(text));
    if (auto bytes = DecodeBase64(text, Base64::kStandard)) return *std::move(bytes);
    validation_.Refuse(
        {ErrorType::kSerialization,
         text.size() % 4 == 0
             ? "Invalid last non-pad Base64 character dectected"
             : fmt::format("Base64 encoded length is expected a multiple of 4 bytes but found: {}",
                           text.size())});
    return {};
  }

  Validation& validation_;
  std::string out_;
};

void AppendScalarJson(std::string* out, Type type, std::string_view payload) {
  if (type == Type::kString) return AppendJsonString(out, payload);
  out->push_back('"');
  if (type == Type::kNumber) {
    tables::AppendFormattedNumber(out, payload);
  } else {
    out->append(EncodeBase64(payload, Base64::kStandard));
  }
  out->push_back('"');
}

// Each part is followed by a comma, and the last comma becomes the bracket.
void CloseJson(std::string* out, char bracket) {
  if (out->back() == ',') out->pop_back();
  out->push_back(bracket);
}

void AppendMapJson(std::string* out, Value map, size_t depth);

void AppendValueJson(std::string* out, Value value, size_t depth) {
  // Only bytes that no request has written can be deeper.
  const Type type = depth > tables::kDepthMax ? Type::kNull : value.type();
  out->append("{\"").append(tables::NameOf(type)).append("\":");
  if (type == Type::kString || type == Type::kNumber || type == Type::kBinary) {
    AppendScalarJson(out, type, value.payload());
  } else if (type == Type::kBoolean || type == Type::kNull) {
    out->append(type == Type::kNull || value.payload() == "\1" ? "true" : "false");
  } else if (type == Type::kMap) {
    AppendMapJson(out, value, depth);
  } else {
    out->push_back('[');
    for (const Value element : value.values()) AppendValueJson(out, element, depth + 1);
    for (const std::string_view element : value.elements()) {
      AppendScalarJson(out, tables::ElementTypeOf(type), element);
      out->push_back(',');
    }
    CloseJson(out, ']');
  }
  out->append("},");
}

// The most common attribute, in one step instead of ten. False if it needs escapes.
bool AppendPlainString(std::string* out, std::string_view name, std::string_view text) {
  constexpr std::string_view kBetween = R"(":{"S":")";
  constexpr std::string_view kAfter = R"("},)";
  if (PlainJsonBytes(name) != name.size() || PlainJsonBytes(text) != text.size()) return false;
  const size_t before = out->size();
  const size_t after = before + 1 + name.size() + kBetween.size() + text.size() + kAfter.size();
  out->resize_and_overwrite(after, [&](char* begin, size_t /*room*/) {
    char* at = begin + before;
    *at++ = '"';
    at += name.copy(at, name.size());
    at += kBetween.copy(at, kBetween.size());
    at += text.copy(at, text.size());
    kAfter.copy(at, kAfter.size());
    return after;
  });
  return true;
}

void AppendMapJson(std::string* out, Value map, size_t depth) {
  out->push_back('{');
  for (const auto& [name, value] : map.attributes()) {
    if (value.type() == Type::kString && AppendPlainString(out, name, value.payload())) continue;
    AppendJsonString(out, name);
    out->push_back(':');
    AppendValueJson(out, value, depth + 1);
  }
  CloseJson(out, '}');
}

}  // namespace

void CheckAttributeName(std::string_view name, Validation* validation) {
  if (name.empty()) validation->RefuseParameter("Empty attribute name");
  if (name.size() > kAttributeNameBytesMax) {
    validation->RefuseParameter("Attribute name is too large, must be less than {} bytes",
                                kAttributeNameBytesMax + 1);
  }
}

std::string ReadValue(Json value, Validation* validation) {
  ValueEncoder encoder(validation);
  encoder.AppendValue(value, 1);
  return encoder.Take();
}

std::string ReadAttributes(Json attributes, Validation* validation) {
  ValueEncoder encoder(validation);
  encoder.AppendContent(Type::kMap, attributes, 0);
  return encoder.Take();
}

void WriteAttributes(JsonWriter* out, std::string_view encoded_map) {
  AppendMapJson(out->Raw("").text(), Value(encoded_map), 0);
}

}  // namespace eddy::dynamodb
