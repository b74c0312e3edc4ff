// What the coordinator of a read answers in place of values that the client does not need, as for
// HTTP's HEAD and 304. It says what only the values could tell. A node of version 0.5 sends the
// values instead. Pure.
//
//   outline = version(bytes) type(bytes) has-conflict(u8)
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace eddy::wire {

// Values of up to so many bytes are sent anyway, because an outline would save next to nothing.
inline constexpr size_t kUnoutlinedBytesMax = 256;

struct Outline {
  std::string version;        // model/types/version.h
  std::string collection;     // the name of its type; empty for a string
  bool has_conflict = false;  // the siblings are not all equal (wire/equal_siblings.h)

  std::string Encode() const {
    std::string encoded;
    AppendBytes(&encoded, version);
    AppendBytes(&encoded, collection);
    AppendU8(&encoded, has_conflict ? 1 : 0);
    return encoded;
  }
  static Outline Decode(std::string_view encoded) {
    ByteReader reader(encoded);
    return {.version = std::string(reader.Bytes()),
            .collection = std::string(reader.Bytes()),
            .has_conflict = reader.U8() != 0};
  }
};

}  // namespace eddy::wire
