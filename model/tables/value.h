// An attribute value of DynamoDB's data model, as a view of its encoding. An item is a map. The
// encoding is canonical, so equal values have equal bytes, and it is read without decoding:
//
//   value   = type(1 byte) payload
//   payload = bytes                        string, binary
//           | number                       model/tables/number.h: sorts by its bytes
//           | 0 | 1                        boolean; null has no payload
//           | element(bytes)*              sets: payloads, ascending and distinct
//           | value(bytes)*                list
//           | (name(bytes) value(bytes))*  map: ascending by name, and distinct
//
// (bytes) is a varint length and then the bytes. Reading malformed bytes gives wrong values, and
// never reads beyond them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace eddy::tables {

// Numbers are stored; never renumber.
enum class Type : uint8_t {
  kNone = 0,  // there is no such attribute or item
  kString = 1,
  kNumber = 2,
  kBinary = 3,
  kBoolean = 4,
  kNull = 5,
  kStringSet = 6,
  kNumberSet = 7,
  kBinarySet = 8,
  kList = 9,
  kMap = 10,
};
// "S", "N", "BOOL" and so on.
std::string_view NameOf(Type type);

inline constexpr size_t kItemBytesMax = 400 * 1024;  // as Value::StoredBytes counts
inline constexpr size_t kDepthMax = 32;

class Value {
 public:
  Value() = default;
  // Borrows the bytes. Empty: Type::kNone.
  explicit Value(std::string_view encoded) : encoded_(encoded) {}

  Type type() const { return encoded_.empty() ? Type::kNone : static_cast<Type>(encoded_.front()); }
  explicit operator bool() const { return !encoded_.empty(); }
  std::string_view encoded() const { return encoded_; }
  std::string_view payload() const { return encoded_.substr(encoded_.empty() ? 0 : 1); }

  // Of a map; Type::kNone if it is none, or has no such attribute.
  Value Find(std::string_view name) const;
  // The size by which DynamoDB limits and bills an item, which this is.
  size_t StoredBytes() const;

  friend bool operator==(const Value&, const Value&) = default;

 private:
  std::string_view encoded_;
};

std::string MakeValue(Type type, std::string_view payload);
// In any order. Of two attributes with one name the later counts.
std::string MakeMap(std::vector<std::pair<std::string_view, Value>> attributes);

}  // namespace eddy::tables
