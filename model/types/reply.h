// What a command answers, as a value that can travel and be kept: each door says it in its own way
// (server/resp/resp_reply.h). Values stand one behind the other; what holds others is
// followed by them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace eddy::types {

enum class ReplyKind : char {
  kNull = '_',
  kNoArray = '-',  // in place of an array
  kInteger = ':',
  kDouble = ',',
  kLongDouble = ';',
  kBulk = '$',
  kStatus = '+',
  kError = '!',
  kArray = '*',
  kSet = '~',
  kMap = '%',
  kPairs = '=',
};

class ReplyWriter {
 public:
  // Borrows the string, and appends.
  explicit ReplyWriter(std::string* out) : out_(out) {}

  void Null() { Tag(ReplyKind::kNull); }
  void NoArray() { Tag(ReplyKind::kNoArray); }
  void Integer(int64_t value);
  void Double(double value);
  // The same number, shown with 17 digits behind the point.
  void LongDouble(double value);
  void Bulk(std::string_view bytes) { Text(ReplyKind::kBulk, bytes); }
  void Status(std::string_view text) { Text(ReplyKind::kStatus, text); }
  // `text` begins with its code: "ERR ...".
  void Error(std::string_view text) { Text(ReplyKind::kError, text); }
  // Followed by so many values; a map by so many pairs. Pairs are a list of them.
  void Array(size_t size) { Size(ReplyKind::kArray, size); }
  void Set(size_t size) { Size(ReplyKind::kSet, size); }
  void Map(size_t pairs) { Size(ReplyKind::kMap, pairs); }
  void Pairs(size_t pairs) { Size(ReplyKind::kPairs, pairs); }

  void BulkOrNull(std::optional<std::string_view> bytes) { return bytes ? Bulk(*bytes) : Null(); }

 private:
  void Tag(ReplyKind kind) { out_->push_back(static_cast<char>(kind)); }
  void Text(ReplyKind kind, std::string_view text);
  void Size(ReplyKind kind, size_t size);

  std::string* out_;
};

struct ReplyValue {
  ReplyKind kind = ReplyKind::kNull;
  int64_t number = 0;  // an integer; of what holds others, its size
  double real = 0;
  std::string_view text;  // borrowed
};

class ReplyReader {
 public:
  explicit ReplyReader(std::string_view reply) : rest_(reply) {}
  // The next value; nullopt at the end, and at what no ReplyWriter has written.
  std::optional<ReplyValue> Next();

 private:
  std::string_view rest_;
};

}  // namespace eddy::types
