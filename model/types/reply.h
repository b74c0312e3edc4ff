// What a command answers, as a value that can travel and be kept: each door says it in its own way
// (server/api/redis/resp_reply.h). Values stand one behind the other; what holds others is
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

// A keyspace event that does not follow from the values of a reply. Events come after the last
// value, where readers of values stop, those of older versions too.
struct ReplyEvent {
  static constexpr char kTag = '@';

  char letter = 0;  // its class in notify-keyspace-events
  std::string_view name;
  int64_t expires_ms = 0;  // of "hexpire": when the fields expire, as a Unix time
};

class ReplyWriter {
 public:
  // Borrows the string, and appends. Texts that would take it beyond `bytes_max` are left out.
  explicit ReplyWriter(std::string* out, size_t bytes_max = SIZE_MAX)
      : out_(out), bytes_max_(bytes_max) {}

  // Whether a text was left out, so that the string is of no use.
  bool has_overflowed() const { return bytes_max_ == 0; }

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
  // No value may follow.
  void AddEvent(const ReplyEvent& event);

 private:
  void Tag(ReplyKind kind) { out_->push_back(static_cast<char>(kind)); }
  void Text(ReplyKind kind, std::string_view text);
  void Size(ReplyKind kind, size_t size);

  std::string* out_;
  size_t bytes_max_;
};

// A reply that is only this error.
std::string ErrorReply(std::string_view text);
// The error, with its code, for a command whose reply would exceed `bytes_max`.
std::string ReplyTooLarge(size_t bytes_max);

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
  // Skips the values that are left; nullopt at the end.
  std::optional<ReplyEvent> NextEvent();

 private:
  std::string_view rest_;
};

}  // namespace eddy::types
