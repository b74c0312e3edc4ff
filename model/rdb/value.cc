#include "model/rdb/value.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/figures.h"
#include "model/rdb/checksum.h"
#include "model/rdb/gathered.h"
#include "model/rdb/module_value.h"
#include "model/rdb/packed.h"
#include "model/rdb/sketch.h"
#include "model/rdb/stream_value.h"
#include "model/types/structures/number.h"

namespace eddy::rdb {

namespace {

using types::Type;
using Element = types::Collection::Element;

constexpr WallTime kForever = lattice::Sibling::kNever;

// What a type byte says: of what it is, and how that lies there.
enum class Layout : uint8_t {
  kPlain,     // strings one by one; a score as text, or as eight bytes
  kPacked,    // one packed string
  kNodes,     // of a list: several ziplists
  kMixed,     // of a list: several listpacks, and single elements
  kExpiring,  // of a hash: each field with its expiry
  kStream,
  kModule,
  kArray,
};
struct Encoding {
  uint8_t type;
  Type of;
  Layout layout;
  Packing packing = Packing::kListpack;
};
constexpr Encoding kEncodings[] = {
    {0, Type::kString, Layout::kPlain},
    {1, Type::kList, Layout::kPlain},
    {2, Type::kSet, Layout::kPlain},
    {3, Type::kSortedSet, Layout::kPlain},
    {4, Type::kHash, Layout::kPlain},
    {5, Type::kSortedSet, Layout::kPlain},
    {7, Type::kNone, Layout::kModule},
    {9, Type::kHash, Layout::kPacked, Packing::kZipmap},
    {10, Type::kList, Layout::kPacked, Packing::kZiplist},
    {11, Type::kSet, Layout::kPacked, Packing::kIntset},
    {12, Type::kSortedSet, Layout::kPacked, Packing::kZiplist},
    {13, Type::kHash, Layout::kPacked, Packing::kZiplist},
    {14, Type::kList, Layout::kNodes, Packing::kZiplist},
    {15, Type::kStream, Layout::kStream},
    {16, Type::kHash, Layout::kPacked},
    {17, Type::kSortedSet, Layout::kPacked},
    {18, Type::kList, Layout::kMixed},
    {19, Type::kStream, Layout::kStream},
    {20, Type::kSet, Layout::kPacked},
    {21, Type::kStream, Layout::kStream},
    {22, Type::kHash, Layout::kExpiring},
    {23, Type::kHash, Layout::kPacked},
    {24, Type::kHash, Layout::kExpiring},
    {25, Type::kHash, Layout::kPacked},
    {26, Type::kStream, Layout::kStream},
    {27, Type::kStream, Layout::kStream},
    {28, Type::kNone, Layout::kArray},
};
// Valkey gives later numbers to types of its own.
constexpr uint8_t kValkeyTypeMax = 22;
constexpr uint8_t kScoresAsText = 3;
constexpr uint8_t kExpiringPackedFirst = 23;  // the listpack has an expiry behind each value
constexpr uint8_t kExpiringWithLeast = 24;    // from it on, the least expiry comes first

WallTime Moment(uint64_t ms) {
  const auto most = static_cast<uint64_t>(kForever.time_since_epoch().count());
  return WallTime(std::chrono::milliseconds(std::min(ms, most)));
}

Value ReadString(Input* input) {
  Input::String string = input->Text();
  if (string.size > kValueBytesMax) {
    return {.refused = Error{Code::kTooLarge,
                             fmt::format("the value has {}: the limit is {}",
                                         FormatBytes(string.size), FormatBytes(kValueBytesMax))}};
  }
  if (auto registers = RegistersOf(string.bytes)) {
    return {
        .collection = {.type = Type::kHyperLogLog, .elements = {{.value = *std::move(registers)}}}};
  }
  return {.bytes = std::move(string.bytes)};
}

double ReadScore(uint8_t type, Input* input) {
  if (type != kScoresAsText) {
    const auto score = std::bit_cast<double>(input->LittleEndian(8));
    if (std::isnan(score)) input->Damaged("a score that is not a number");
    return score;
  }
  constexpr uint8_t kInfinite = 254;
  constexpr uint8_t kMinusInfinite = 255;
  const uint8_t size = input->U8();
  if (size == kInfinite) return INFINITY;
  if (size == kMinusInfinite) return -INFINITY;
  const auto score = types::ParseScore(input->Raw(size));
  if (!score) input->Damaged("a score that is not a number");
  return score.value_or(0);
}

Value ReadPlain(const Encoding& encoding, Input* input) {
  if (encoding.of == Type::kString) return ReadString(input);
  Gathered gathered(encoding.of);
  for (uint64_t left = input->Length(); left > 0 && input->ok(); --left) {
    Element element;
    std::string first = gathered.Checked(input->Text());
    (encoding.of == Type::kList ? element.value : element.name) = std::move(first);
    if (encoding.of == Type::kHash) element.value = gathered.Checked(input->Text());
    if (encoding.of == Type::kSortedSet) element.score = ReadScore(encoding.type, input);
    gathered.Add(std::move(element));
  }
  return gathered.Take();
}

// The elements of one packed string; false: it is damaged.
bool AddPacked(const Encoding& encoding, std::string_view bytes, Gathered* gathered) {
  const bool expires = encoding.type >= kExpiringPackedFirst;
  Packed packed(encoding.packing, bytes);
  while (const auto first = packed.Next()) {
    Element element;
    (encoding.of == Type::kList ? element.value : element.name) = *first;
    if (encoding.of == Type::kHash || encoding.of == Type::kSortedSet) {
      const auto second = packed.Next();
      if (!second) return false;
      if (encoding.of == Type::kHash) {
        element.value = *second;
      } else {
        const auto score = types::ParseScore(*second);
        if (!score) return false;
        element.score = *score;
      }
    }
    if (expires) {
      const auto third = packed.Next();
      const auto ms = third ? types::ParseInteger(*third) : std::nullopt;
      if (!ms || *ms < 0) return false;
      if (*ms > 0) element.expires_at = Moment(static_cast<uint64_t>(*ms));
    }
    gathered->Add(std::move(element));
  }
  return !packed.damaged();
}

void TakePacked(const Encoding& encoding, Input* input, Gathered* gathered) {
  const Input::String string = input->Text();
  if (string.left_out()) return gathered->Count(string.size);
  if (input->ok() && !AddPacked(encoding, string.bytes, gathered)) {
    input->Damaged(
        fmt::format("a {} whose elements are damaged ends here", types::NameOf(encoding.of)));
  }
}

Value ReadPacked(const Encoding& encoding, Input* input) {
  if (encoding.type >= kExpiringWithLeast) input->LittleEndian(8);
  Gathered gathered(encoding.of);
  TakePacked(encoding, input, &gathered);
  return gathered.Take();
}

Value ReadNodes(const Encoding& encoding, Input* input) {
  constexpr uint64_t kSingle = 1;
  constexpr uint64_t kSeveral = 2;
  Gathered gathered(encoding.of);
  for (uint64_t left = input->Length(); left > 0 && input->ok(); --left) {
    const uint64_t holds = encoding.layout == Layout::kMixed ? input->Length() : kSeveral;
    if (holds == kSingle) {
      gathered.Add({.value = gathered.Checked(input->Text())});
    } else if (holds == kSeveral) {
      TakePacked(encoding, input, &gathered);
    } else {
      input->Damaged("a part of a list that is neither an element nor several");
    }
  }
  return gathered.Take();
}

Value ReadExpiring(const Encoding& encoding, Writer writer, Input* input) {
  const bool has_least = encoding.type >= kExpiringWithLeast;
  const uint64_t least = has_least ? input->LittleEndian(8) : 0;
  Gathered gathered(encoding.of);
  for (uint64_t left = input->Length(); left > 0 && input->ok(); --left) {
    Element element;
    uint64_t ms = 0;  // 0: never
    if (writer == Writer::kRedis) {
      ms = input->Length();
      if (ms != 0 && has_least) ms += least - 1;
    }
    element.name = gathered.Checked(input->Text());
    element.value = gathered.Checked(input->Text());
    if (writer == Writer::kValkey) {
      ms = input->LittleEndian(8);
      if (ms == UINT64_MAX) ms = 0;
    }
    if (ms != 0) element.expires_at = Moment(ms);
    gathered.Add(std::move(element));
  }
  return gathered.Take();
}

Value Unsupported(std::string type, std::string why) {
  return {.refused = Error{Code::kUnsupported, std::move(why)},
          .unsupported_type = std::move(type)};
}

Value ReadModule(Input* input) {
  const std::string name = ModuleName(input->Length());
  SkipModuleValue(input);
  return Unsupported(name, fmt::format("it belongs to the module {}, which Eddy lacks", name));
}

// The sparse array of Redis 8.8.
Value ReadArray(Input* input) {
  enum : uint64_t { kText, kInteger, kDouble, kShortText };
  uint64_t left = input->Length();
  if (input->Length() != 0) input->Length();  // the index of the next ARINSERT
  for (; left > 0 && input->ok(); --left) {
    input->Length();  // the index
    const uint64_t tag = input->Length();
    if (tag == kText || tag == kShortText) {
      input->SkipText();
    } else if (tag == kInteger || tag == kDouble) {
      input->LittleEndian(8);
    } else {
      input->Damaged("an array element of an unknown kind");
    }
  }
  return Unsupported("array", "it is an array, a type that Eddy lacks");
}

// Null if the type is unknown.
const Encoding* FindEncoding(uint8_t type, Writer writer) {
  if (writer == Writer::kValkey && type > kValkeyTypeMax) return nullptr;
  const auto* const encoding = std::ranges::find(kEncodings, type, &Encoding::type);
  return encoding == std::end(kEncodings) ? nullptr : encoding;
}

Value ReadBy(const Encoding& encoding, Writer writer, Input* input) {
  switch (encoding.layout) {
    case Layout::kPlain:
      return ReadPlain(encoding, input);
    case Layout::kPacked:
      return ReadPacked(encoding, input);
    case Layout::kNodes:
    case Layout::kMixed:
      return ReadNodes(encoding, input);
    case Layout::kExpiring:
      return ReadExpiring(encoding, writer, input);
    case Layout::kStream:
      return ReadStream(encoding.type, input);
    case Layout::kModule:
      return ReadModule(input);
    case Layout::kArray:
      return ReadArray(input);
  }
  return {};
}

}  // namespace

Value ReadValue(uint8_t type, Writer writer, Input* input) {
  const Encoding* const encoding = FindEncoding(type, writer);
  if (encoding == nullptr) {
    // Values have no length prefix, so the next key cannot be found.
    input->Damaged(fmt::format(
        "a value of unknown type {}: the file is damaged, or newer than Redis 8.8 and Valkey 9.1 "
        "(then import from the running server, where unknown types can be skipped)",
        type));
    return {};
  }
  Value value = ReadBy(*encoding, writer, input);
  // Redis has no key without any, but for a stream.
  if (value.collection.type != Type::kNone && value.collection.elements.empty() && input->ok()) {
    input->Damaged(fmt::format("a {} without elements", types::NameOf(value.collection.type)));
  }
  return value;
}

Result<Value> ReadDump(std::string_view payload) {
  constexpr size_t kVersionBytes = 2;
  constexpr size_t kSumBytes = 8;
  constexpr uint64_t kValkeyFrom = 80;
  const auto damaged = [](std::string_view what) {
    return Fail(Code::kCorruption, fmt::format("what DUMP answers {}", what));
  };
  if (payload.size() < 1 + kVersionBytes + kSumBytes) return damaged("is too short");
  Input input(payload.substr(0, payload.size() - kVersionBytes - kSumBytes));
  Input end(payload.substr(payload.size() - kVersionBytes - kSumBytes));
  const uint64_t version = end.LittleEndian(kVersionBytes);
  const uint64_t sum = end.LittleEndian(kSumBytes);
  if (sum != 0 && sum != Checksum(payload.substr(0, payload.size() - kSumBytes))) {
    return damaged("has another checksum");
  }
  const Writer writer = version >= kValkeyFrom ? Writer::kValkey : Writer::kRedis;
  uint8_t type = input.U8();
  if (type == kKeyMetadata && writer == Writer::kRedis) {
    SkipKeyMetadata(&input);
    type = input.U8();
  }
  if (FindEncoding(type, writer) == nullptr) {
    return Unsupported(fmt::format("RDB type {}", type),
                       fmt::format("it has RDB type {}, which this eddyctl does not know", type));
  }
  Value value = ReadValue(type, writer, &input);
  if (!input.ok()) return damaged(fmt::format("is wrong: {}", input.error().text));
  if (!input.AtEnd()) return damaged("has extra bytes after the value");
  return value;
}

}  // namespace eddy::rdb
