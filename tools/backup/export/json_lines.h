// The form in which keys travel between clusters and programs: JSON Lines, one object a line.
//
//   {"bucket":"default","key":"greeting","value":"hello"}
//
// "bucket" may be missing where the reader has a default. A key or value that is not UTF-8 stands
// in Base64 (RFC 4648, padded) under "key_base64" or "value_base64" (or "bucket_base64") instead;
// the writer does so exactly then, a reader takes either for any bytes. "expires_at_ms" (since the
// Unix epoch) is there when the value expires. "written_at_ms" says when the value was written, and
// is there where that matters to a reader: such a value comes back as it was, with its time, and
// without an expiry it never expires, whatever its bucket says. A key with several concurrent
// values has
//
//   "siblings":[{"value":..},{"value":..}]
//
// in place of "value", each with times of its own. A value may be a hash, a set, a sorted set or a
// list:
//
//   "type":"hash","value":[["apples","2"],["pears","1",4102444800000]]     the third: its expiry
//   "type":"zset","value":[["ann",5],["bob","inf"]]
//   "type":"set", "type":"list": "value":["apples",{"base64":"/w=="}]
//
// A string may have "content_type":"text/html", "metadata":{"owner":"ann"} and the terms of
// its indexes, "index":{"email":["ann@example.org"]}. A row has "sort" or "sort_base64".
//
// A reader takes objects as well, {"apples":"2"} and {"ann":5}. Other members are refused, so that
// a misspelt one is not lost in silence. docs/reference/disk-formats.md has the versions. Pure
// functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/types/collection.h"
#include "wire/key_list.h"

namespace eddy::tools {

// A line beyond this is an error: a line is held in memory, with all its elements.
inline constexpr size_t kJsonLineBytesMax = size_t{1} << 30;

struct Entry {
  struct Value {
    std::string bytes;
    WallTime expires_at = lattice::Sibling::kNever;
    WallTime written_at = {};           // zero: not told
    types::Collection collection = {};  // with a type: in place of bytes
    lattice::Metadata metadata = {};    // unchecked; of bytes only

    bool IsCollection() const { return collection.type != types::Type::kNone; }
    friend bool operator==(const Value&, const Value&) = default;
  };

  std::string bucket;
  std::string key;            // or the name of a row (base/rows/row_key.h)
  std::vector<Value> values;  // one, or the siblings

  uint64_t bytes() const;

  friend bool operator==(const Entry&, const Entry&) = default;
};

using wire::ListedKey;

// kInvalidArgument, saying where and what to do, for anything else than an entry within the limits
// of base/limits.h. `bucket_default` is for lines without a bucket.
[[nodiscard]] Result<Entry> ParseJsonLine(std::string_view line, std::string_view bucket_default);
// The key of a line, whose values may be missing and are not looked at.
[[nodiscard]] Result<ListedKey> ParseKeyLine(std::string_view line,
                                             std::string_view bucket_default);
// Whether a line says itself which bucket it is for. False for one that is malformed.
bool NamesBucket(std::string_view line);
// Without a newline.
std::string FormatJsonLine(const Entry& entry);

// Sets object["name"], or object["name_base64"] where the bytes are not UTF-8.
void SetBytes(std::string_view name, std::string_view bytes, nlohmann::ordered_json* object);
// Sets "key", and for the name of a row also "sort".
void SetKeyName(std::string_view name, nlohmann::ordered_json* object);
std::string ToText(const nlohmann::ordered_json& json);

}  // namespace eddy::tools
