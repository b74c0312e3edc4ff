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
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"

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
// Type::kNone for any other text.
Type TypeNamed(std::string_view name);
// The type of a set's elements; Type::kNone if it is no set.
Type ElementTypeOf(Type set);
// Whether values of the type have an order, which is that of their payloads.
inline bool IsOrdered(Type type) { return type >= Type::kString && type <= Type::kBinary; }

inline constexpr size_t kItemBytesMax = 400 * 1024;  // as Value::StoredBytes counts
inline constexpr size_t kDepthMax = 32;              // as Value::Depth counts an attribute
inline constexpr std::string_view kTooDeep =
    "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels "
    "beyond supported limit";

template <class Part>
class Parts;
struct Attribute;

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
  // Of a list; Type::kNone if it is none, or is too short.
  Value At(size_t index) const;

  // For range-based loops, which allocate nothing. Each is empty for a value of another type.
  Parts<std::string_view> elements() const;  // the payloads in a set
  Parts<Value> values() const;               // of a list
  Parts<Attribute> attributes() const;       // of a map
  // The number of those.
  size_t Count() const;

  // The size by which DynamoDB limits and bills an item, which this is.
  size_t StoredBytes() const;
  // The same for the value of one attribute, without its name.
  size_t ValueBytes() const;
  // 1 for a value that holds no other. It stops counting a little above kDepthMax.
  size_t Depth() const;
  // Whether these bytes are the canonical encoding of a value that is no deeper than an item.
  bool IsWellFormed() const;

  friend bool operator==(const Value&, const Value&) = default;

 private:
  std::string_view encoded_;
};

struct Attribute {
  std::string_view name;
  Value value;
};

// The parts of a set, a list or a map, and its own iterator. It ends at the first malformed part.
template <class Part>
class Parts {
 public:
  struct End {};

  explicit Parts(std::string_view payload) : reader_(payload) { ++*this; }

  Parts begin() const { return *this; }
  End end() const { return {}; }
  bool empty() const { return !reader_.ok(); }

  const Part& operator*() const { return part_; }
  Parts& operator++() {
    Read(&part_);
    return *this;
  }
  bool operator==(End /*end*/) const { return empty(); }

 private:
  void Read(std::string_view* element) { *element = reader_.Bytes(); }
  void Read(Value* value) { *value = Value(reader_.Bytes()); }
  void Read(Attribute* attribute) {
    Read(&attribute->name);
    Read(&attribute->value);
  }

  ByteReader reader_;
  Part part_;
};

// A list can also be built in place: MakeValue(Type::kList, ""), and AppendBytes for each value.
std::string MakeValue(Type type, std::string_view payload);
std::string MakeBoolean(bool value);
// `elements`: payloads, in any order. nullopt: two are equal.
std::optional<std::string> MakeSet(Type type, std::vector<std::string_view> elements);
std::string MakeList(std::span<const Value> values);
// In any order. Of two attributes with one name the later counts.
std::string MakeMap(std::vector<std::pair<std::string_view, Value>> attributes);

}  // namespace eddy::tables
