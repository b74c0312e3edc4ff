#include "server/api/dynamodb/requests/stream_names.h"

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "server/api/dynamodb/requests/shape.h"

namespace eddy::dynamodb {

using tables::StreamPosition;

namespace {

// In the order of tables::StreamView.
constexpr auto kViewNames =
    std::to_array<std::string_view>({"KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES"});
constexpr std::string_view kIteratorSeparator = "|1|";
constexpr size_t kBatchDigits = 15;
constexpr size_t kIndexDigits = 6;
static_assert(insight::kStreamShardsMax <= 100 && StreamPosition::kIndexEnd < 1'000'000);

}  // namespace

StreamName StreamName::Of(const insight::Stream& stream) {
  std::string label = FormatWallTime(stream.created_at);
  label.pop_back();  // DynamoDB names no time zone
  return {stream.table, std::move(label)};
}

Checked<StreamName> StreamName::FromArn(std::string_view arn) {
  constexpr std::string_view kInfix = "/stream/";
  const std::string_view resource = ParseTableArn(arn).value_or(TableArn()).table;
  const size_t at = resource.find(kInfix);
  if (at == std::string_view::npos || !HasOnlyNameCharacters(resource.substr(0, at))) {
    return Refusal(ErrorType::kValidation, "Invalid StreamArn");
  }
  return StreamName{std::string(resource.substr(0, at)),
                    std::string(resource.substr(at + kInfix.size()))};
}

std::string_view NameOfView(tables::StreamView view) {
  return kViewNames[static_cast<size_t>(view)];
}

tables::StreamView ViewNamed(std::string_view name) {
  return static_cast<tables::StreamView>(std::ranges::find(kViewNames, name) - kViewNames.begin());
}

std::string ShardIdOf(const insight::Stream& stream, uint32_t shard) {
  return fmt::format("shardId-{:020}-{:06x}{:02x}", stream.created_at.time_since_epoch().count(),
                     stream.id & 0xFF'FFFFU, shard);
}

std::optional<uint32_t> ShardWithId(const insight::Stream& stream, std::string_view id) {
  for (uint32_t shard = 0; shard < stream.shards; ++shard) {
    if (ShardIdOf(stream, shard) == id) return shard;
  }
  return std::nullopt;
}

std::string SequenceNumberOf(const insight::Stream& stream, uint32_t shard,
                             StreamPosition position) {
  return fmt::format("1{:0{}}{:0{}}{:04}{:02}", position.batch, kBatchDigits, position.index,
                     kIndexDigits, stream.id % 10'000, shard);
}

std::optional<StreamPosition> PositionOfNumber(const insight::Stream& stream, uint32_t shard,
                                               std::string_view number) {
  if (number.size() <= 1 + kBatchDigits + kIndexDigits) return std::nullopt;
  StreamPosition position;
  const char* const index = number.data() + 1 + kBatchDigits;
  std::from_chars(index - kBatchDigits, index, position.batch);
  std::from_chars(index, index + kIndexDigits, position.index);
  const bool is_valid = position.batch > 0 && position.index <= StreamPosition::kIndexEnd &&
                        SequenceNumberOf(stream, shard, position) == number;
  return is_valid ? std::optional(position) : std::nullopt;
}

std::string ShardIterator::Encode(WallTime now) const {
  std::string bytes;
  AppendU32(&bytes, shard);
  AppendU64(&bytes, position ? position->batch : 0);
  AppendU32(&bytes, position ? position->index : 0);
  AppendU64(&bytes, static_cast<uint64_t>(now.time_since_epoch().count()));
  AppendU64(&bytes, Hash64(bytes, Hash64(arn)));
  return fmt::format("{}{}{}", arn, kIteratorSeparator, EncodeBase64(bytes, Base64::kStandard));
}

Checked<ShardIterator> ShardIterator::Decode(std::string_view text, WallTime now) {
  const size_t at = text.rfind(kIteratorSeparator);
  if (at == std::string_view::npos) return std::unexpected(InvalidIterator());
  const std::string bytes =
      DecodeBase64(text.substr(at + kIteratorSeparator.size()), Base64::kStandard).value_or("");
  ByteReader reader(bytes);
  ShardIterator iterator{.arn = std::string(text.substr(0, at)), .shard = reader.U32()};
  const StreamPosition position{.batch = reader.U64(), .index = reader.U32()};
  if (position.batch > 0) iterator.position = position;
  const WallTime issued_at(std::chrono::milliseconds(static_cast<int64_t>(reader.U64())));
  if (iterator.Encode(issued_at) != text || position.index > StreamPosition::kIndexEnd) {
    return std::unexpected(InvalidIterator());
  }
  if (issued_at < now - kLifetime) {
    return Refusal(ErrorType::kExpiredIterator,
                   fmt::format("Iterator expired. It was created at {} and lasts {} minutes: get a "
                               "new one with GetShardIterator",
                               FormatWallTime(issued_at), kLifetime.count()));
  }
  return iterator;
}

ApiError InvalidIterator() { return {ErrorType::kValidation, "Invalid ShardIterator"}; }

}  // namespace eddy::dynamodb
