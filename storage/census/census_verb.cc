#include "storage/census/census_verb.h"

#include <chrono>

#include "base/bytes.h"

namespace eddy::storage {

namespace {

void AppendCensusTime(std::string* reply, WallTime time) {
  AppendU64(reply, static_cast<uint64_t>(time.time_since_epoch().count()));
}

WallTime ReadCensusTime(ByteReader* reader) {
  return WallTime(std::chrono::milliseconds(static_cast<int64_t>(reader->U64())));
}

}  // namespace

void AppendSurvey(std::string* reply, const PartitionSurvey& partition) {
  AppendU8(reply, partition.counted ? 1 : 0);
  AppendU8(reply, partition.outdated ? 1 : 0);
  AppendVarint(reply, partition.rows);
  AppendVarint(reply, partition.bytes);
  AppendVarint(reply, partition.tombstone_bytes);
  for (const WallTime time : partition.first_garbage) AppendCensusTime(reply, time);
  AppendVarint(reply, partition.dropped.size());
  for (const std::string& bucket : partition.dropped) AppendBytes(reply, bucket);
}

std::vector<PartitionSurvey> DecodeSurvey(std::string_view reply) {
  std::vector<PartitionSurvey> survey;
  for (ByteReader reader(reply); !reader.rest().empty() && reader.ok();) {
    PartitionSurvey& partition = survey.emplace_back();
    partition.counted = reader.U8() != 0;
    partition.outdated = reader.U8() != 0;
    partition.rows = reader.Varint();
    partition.bytes = reader.Varint();
    partition.tombstone_bytes = reader.Varint();
    for (WallTime& time : partition.first_garbage) time = ReadCensusTime(&reader);
    partition.dropped.resize(reader.Varint());
    for (std::string& bucket : partition.dropped) bucket = reader.Bytes();
  }
  return survey;
}

std::string EncodeSpans(const std::vector<TokenSpan>& spans) {
  std::string reply;
  for (const TokenSpan& span : spans) {
    AppendU64(&reply, span.first);
    AppendU64(&reply, span.last);
  }
  return reply;
}

std::vector<TokenSpan> DecodeSpans(std::string_view reply) {
  std::vector<TokenSpan> spans;
  for (ByteReader reader(reply); !reader.rest().empty() && reader.ok();) {
    spans.push_back({.first = reader.U64(), .last = reader.U64()});
  }
  return spans;
}

void AppendCount(std::string* reply, const PartitionCount& count) {
  AppendVarint(reply, count.partition);
  AppendU8(reply, count.counted ? 1 : 0);
  if (!count.counted) return;
  AppendVarint(reply, count.totals.keys);
  AppendVarint(reply, count.totals.expiring_keys);
  AppendVarint(reply, count.totals.bytes);
  AppendU64(reply, count.totals.signature);
  AppendVarint(reply, count.rows);
  AppendU8(reply, count.sample ? 1 : 0);
  if (count.sample) AppendU64(reply, *count.sample);
}

std::optional<std::vector<PartitionCount>> DecodeCounts(std::string_view reply) {
  std::vector<PartitionCount> counts;
  ByteReader reader(reply);
  while (!reader.AtEnd()) {
    const uint64_t partition = reader.Varint();
    const bool ascends = counts.empty() || partition > counts.back().partition;
    if (!reader.ok() || !ascends || partition > UINT32_MAX) return std::nullopt;
    PartitionCount& count = counts.emplace_back();
    count.partition = static_cast<uint32_t>(partition);
    count.counted = reader.U8() != 0;
    if (!count.counted) continue;
    count.totals = {.keys = reader.Varint(),
                    .expiring_keys = reader.Varint(),
                    .bytes = reader.Varint(),
                    .signature = reader.U64()};
    count.rows = reader.Varint();
    if (reader.U8() != 0) count.sample = reader.U64();
  }
  return counts;
}

std::string EncodeListedKeys(const ListedKeys& listed) {
  std::string reply;
  AppendVarint(&reply, listed.partitions_ended);
  AppendU64(&reply, listed.next);
  AppendU8(&reply, listed.has_no_list ? 1 : 0);
  for (const CacheKey& key : listed.keys) {
    AppendU64(&reply, key.token);
    AppendBytes(&reply, key.key);
    AppendVarint(&reply, key.bytes);
    AppendCensusTime(&reply, key.expires_at);
    AppendCensusTime(&reply, key.written_at);
  }
  return reply;
}

ListedKeys DecodeListedKeys(std::string_view reply) {
  ByteReader reader(reply);
  ListedKeys listed{.keys = {},
                    .partitions_ended = reader.Varint(),
                    .next = reader.U64(),
                    .has_no_list = reader.U8() != 0};
  while (reader.ok() && !reader.AtEnd()) {
    listed.keys.push_back({.token = reader.U64(),
                           .key = std::string(reader.Bytes()),
                           .bytes = reader.Varint(),
                           .expires_at = ReadCensusTime(&reader),
                           .written_at = ReadCensusTime(&reader)});
  }
  return listed;
}

}  // namespace eddy::storage
