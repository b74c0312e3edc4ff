#include "model/tables/value.h"

#include <algorithm>
#include <array>

#include "model/tables/number.h"

namespace eddy::tables {
namespace {

constexpr std::array<std::string_view, 11> kTypeNames = {"",   "S",  "N",  "B", "BOOL", "NULL",
                                                         "SS", "NS", "BS", "L", "M"};
// An item is one level above its attributes.
constexpr size_t kItemLevelsMax = kDepthMax + 1;

size_t ScalarBytes(Type type, std::string_view payload) {
  if (type == Type::kNumber) return NumberBytes(payload);
  return type == Type::kNull ? 1 : payload.size();
}

// A list or a map takes three bytes, and one more for each of its parts.
size_t BytesWithin(Value value, size_t levels) {
  if (levels == 0) return value.encoded().size();
  size_t bytes = 0;
  if (value.type() == Type::kList) {
    for (const Value part : value.values()) bytes += 1 + BytesWithin(part, levels - 1);
    return 3 + bytes;
  }
  if (value.type() == Type::kMap) {
    for (const auto& [name, part] : value.attributes()) {
      bytes += 1 + name.size() + BytesWithin(part, levels - 1);
    }
    return 3 + bytes;
  }
  const Type element_type = ElementTypeOf(value.type());
  if (element_type == Type::kNone) return ScalarBytes(value.type(), value.payload());
  for (const std::string_view element : value.elements()) {
    bytes += ScalarBytes(element_type, element);
  }
  return bytes;
}

size_t DepthWithin(Value value, size_t levels) {
  if (levels == 0) return 1;
  size_t below = 0;
  for (const Value part : value.values()) below = std::max(below, DepthWithin(part, levels - 1));
  for (const Attribute& part : value.attributes()) {
    below = std::max(below, DepthWithin(part.value, levels - 1));
  }
  return 1 + below;
}

bool IsWellFormedWithin(Value value, size_t levels) {
  if (levels == 0) return false;
  const Type type = value.type();
  const std::string_view payload = value.payload();
  if (type == Type::kString || type == Type::kBinary) return true;
  if (type == Type::kNumber) return IsNumber(payload);
  if (type == Type::kBoolean) return payload.size() == 1 && static_cast<uint8_t>(payload[0]) <= 1;
  if (type == Type::kNull) return payload.empty();
  const bool is_set = ElementTypeOf(type) != Type::kNone;
  if (is_set ? payload.empty() : type != Type::kList && type != Type::kMap) return false;

  ByteReader reader(payload);
  std::optional<std::string_view> previous;
  while (reader.ok() && !reader.AtEnd()) {
    if (type != Type::kList) {
      const std::string_view key = reader.Bytes();
      if ((previous && *previous >= key) || (type == Type::kNumberSet && !IsNumber(key))) {
        return false;
      }
      previous = key;
    }
    if (!is_set && !IsWellFormedWithin(Value(reader.Bytes()), levels - 1)) return false;
  }
  return reader.ok();
}

}  // namespace

std::string_view NameOf(Type type) {
  const auto index = static_cast<size_t>(type);
  return index < kTypeNames.size() ? kTypeNames[index] : "";
}

Type TypeNamed(std::string_view name) {
  const auto* found = std::find(kTypeNames.begin(), kTypeNames.end(), name);
  return found == kTypeNames.end() ? Type::kNone : static_cast<Type>(found - kTypeNames.begin());
}

Type ElementTypeOf(Type set) {
  if (set == Type::kStringSet) return Type::kString;
  if (set == Type::kNumberSet) return Type::kNumber;
  return set == Type::kBinarySet ? Type::kBinary : Type::kNone;
}

Value Value::Find(std::string_view name) const {
  for (const Attribute& attribute : attributes()) {
    if (attribute.name == name) return attribute.value;
  }
  return {};
}

Value Value::At(size_t index) const {
  for (const Value value : values()) {
    if (index-- == 0) return value;
  }
  return {};
}

Parts<std::string_view> Value::elements() const {
  return Parts<std::string_view>(ElementTypeOf(type()) != Type::kNone ? payload() : "");
}

Parts<Value> Value::values() const { return Parts<Value>(type() == Type::kList ? payload() : ""); }

Parts<Attribute> Value::attributes() const {
  return Parts<Attribute>(type() == Type::kMap ? payload() : "");
}

size_t Value::Count() const {
  size_t count = 0;
  for (auto part = elements(); !part.empty(); ++part) ++count;
  for (auto part = values(); !part.empty(); ++part) ++count;
  for (auto part = attributes(); !part.empty(); ++part) ++count;
  return count;
}

size_t Value::StoredBytes() const {
  size_t bytes = 0;
  for (const auto& [name, value] : attributes()) bytes += name.size() + value.ValueBytes();
  return bytes;
}

size_t Value::ValueBytes() const { return BytesWithin(*this, kItemLevelsMax); }

size_t Value::Depth() const { return DepthWithin(*this, kItemLevelsMax); }

bool Value::IsWellFormed() const { return IsWellFormedWithin(*this, kItemLevelsMax); }

std::string MakeValue(Type type, std::string_view payload) {
  std::string encoded;
  encoded.reserve(1 + payload.size());
  encoded.push_back(static_cast<char>(type));
  encoded.append(payload);
  return encoded;
}

std::string MakeBoolean(bool value) {
  return {static_cast<char>(Type::kBoolean), static_cast<char>(value)};
}

std::optional<std::string> MakeSet(Type type, std::vector<std::string_view> elements) {
  std::sort(elements.begin(), elements.end());
  if (std::adjacent_find(elements.begin(), elements.end()) != elements.end()) return std::nullopt;
  std::string encoded = MakeValue(type, "");
  for (const std::string_view element : elements) AppendBytes(&encoded, element);
  return encoded;
}

std::string MakeList(std::span<const Value> values) {
  std::string encoded = MakeValue(Type::kList, "");
  for (const Value value : values) AppendBytes(&encoded, value.encoded());
  return encoded;
}

std::string MakeMap(std::vector<std::pair<std::string_view, Value>> attributes) {
  const auto by_name = [](const auto& a, const auto& b) { return a.first < b.first; };
  if (!std::is_sorted(attributes.begin(), attributes.end(), by_name)) {
    std::stable_sort(attributes.begin(), attributes.end(), by_name);
  }
  size_t bytes = 1;
  for (const auto& [name, value] : attributes) {
    const size_t value_bytes = value.encoded().size();
    bytes += VarintBytes(name.size()) + name.size() + VarintBytes(value_bytes) + value_bytes;
  }
  std::string encoded;
  encoded.reserve(bytes);
  encoded.push_back(static_cast<char>(Type::kMap));
  for (size_t i = 0; i < attributes.size(); ++i) {
    if (i + 1 < attributes.size() && attributes[i + 1].first == attributes[i].first) continue;
    AppendBytes(&encoded, attributes[i].first);
    AppendBytes(&encoded, attributes[i].second.encoded());
  }
  return encoded;
}

}  // namespace eddy::tables
