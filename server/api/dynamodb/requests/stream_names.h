// How DynamoDB's API names a stream, its shards and places in them. The forms are DynamoDB's,
// because libraries such as the Kinesis adapter parse them. Pure functions.
//
//   ARN              the table's ARN "/stream/" label
//   label            the time of creation, as in 2026-03-01T10:42:00.000
//   shard id         "shardId-" creation(20 digits: milliseconds) "-" shard(8 hexadecimal digits)
//   sequence number  "1" batch(15 digits) index(6) stream(the id's last 4) shard(2)
//   iterator         ARN "|1|" Base64 of: shard, batch, index, time of issue, checksum
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "model/tables/stream_record.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::dynamodb {

// Tells a stream from all others in the cluster.
struct StreamName {
  static StreamName Of(const insight::Stream& stream);
  // Takes any region and account, as for tables.
  static Checked<StreamName> FromArn(std::string_view arn);

  std::string table;
  std::string label;

  friend auto operator<=>(const StreamName&, const StreamName&) = default;
};

std::string_view NameOfView(tables::StreamView view);
// Requires a name that NameOfView gives.
tables::StreamView ViewNamed(std::string_view name);

// Ids sort as their shards do.
std::string ShardIdOf(const insight::Stream& stream, uint32_t shard);
// nullopt: the stream has no such shard.
std::optional<uint32_t> ShardWithId(const insight::Stream& stream, std::string_view id);

std::string SequenceNumberOf(const insight::Stream& stream, uint32_t shard,
                             tables::StreamPosition position);
// nullopt: it is no sequence number of this shard.
std::optional<tables::StreamPosition> PositionOfNumber(const insight::Stream& stream,
                                                       uint32_t shard, std::string_view number);

// It grants nothing: each use is authorized, and must check that the stream has the shard.
struct ShardIterator {
  static constexpr std::chrono::minutes kLifetime{15};

  std::string Encode(WallTime now) const;
  // A ValidationException or an ExpiredIteratorException.
  static Checked<ShardIterator> Decode(std::string_view text, WallTime now);

  std::string arn;
  uint32_t shard = 0;
  // nullopt: the oldest record when the iterator is used, so that expiry cannot overtake it.
  std::optional<tables::StreamPosition> position = {};

  friend bool operator==(const ShardIterator&, const ShardIterator&) = default;
};

ApiError InvalidIterator();

}  // namespace eddy::dynamodb
