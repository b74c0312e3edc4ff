#include "server/api/dynamodb/streams/stream_shard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "server/api/dynamodb/tables/item_requests.h"

namespace eddy::server {

namespace {

constexpr uint64_t kBatchesPerPartitionKey = 256;
constexpr uint64_t kBatchesPerHint = 64;
// The names of a shard's own rows.
constexpr std::string_view kFloorRow = "floor";
constexpr std::string_view kHintRow = "hint";
constexpr std::string_view kReportRows = "report";

std::string BigEndianOf(uint64_t number) {
  std::string bytes;
  AppendBigEndian64(&bytes, number);
  return bytes;
}

std::string EncodeFloor(const StreamShard::Floor& floor) {
  return BigEndianOf(floor.first) + BigEndianOf(floor.undeleted) +
         BigEndianOf(floor.expired_end.batch) + BigEndianOf(floor.expired_end.index);
}

std::string PartitionKeyOfBatch(uint32_t shard, uint64_t number) {
  return static_cast<char>(shard) + BigEndianOf(number / kBatchesPerPartitionKey);
}

std::string KeyInShard(std::string_view partition, std::string sort) {
  return tables::RangeOf(partition, {tables::SortCondition::Kind::kEqual, std::move(sort)}).from;
}

wire::ClientRequest RowCommand(const std::string& bucket, std::string key, std::string_view name,
                               std::optional<std::string> value) {
  std::vector<std::string> words(1, std::string(name));
  if (value) words.push_back(*std::move(value));
  return EditRequest(bucket, std::move(key), words);
}

}  // namespace

uint32_t StreamShard::ShardOf(const insight::Stream& stream, std::string_view item) {
  return static_cast<uint32_t>(Hash64(PartitionPrefixOf(item)) % stream.shards);
}

std::optional<uint32_t> StreamShard::ShardOfReport(std::string_view key) {
  ByteReader reader(key);
  const std::string_view partition = reader.Bytes();
  if (partition.size() != 1 || !reader.rest().starts_with(kReportRows)) return std::nullopt;
  return static_cast<uint8_t>(partition.front());
}

std::string StreamShard::KeyOfRow(std::string_view name) const {
  return KeyInShard(std::string(1, static_cast<char>(shard_)), std::string(name));
}

std::string StreamShard::KeyOfBatch(uint64_t number) const {
  return KeyInShard(PartitionKeyOfBatch(shard_, number), BigEndianOf(number));
}

RowRange StreamShard::RangeFrom(uint64_t number) const {
  const tables::KeyRange keys =
      tables::RangeOf(PartitionKeyOfBatch(shard_, number),
                      {tables::SortCondition::Kind::kAtLeast, BigEndianOf(number)});
  return RowRange::OfKeys(bucket_, keys, /*descends=*/false);
}

bool StreamShard::BeginsRange(uint64_t number) { return number % kBatchesPerPartitionKey == 0; }

bool StreamShard::IsTended() const {
  TableHost& host = context_.host();
  const ring::Token token = ring::TokenOf(bucket_, KeyOfRow(kReportRows));
  return host.Tends(bucket_, host.front().layout().PartitionOf(token));
}

Future<wire::ClientReply> StreamShard::Report(uint64_t reporter, const std::string& items) {
  if (is_draining_) {
    // A full disk refuses SET, but lets a new row be raised.
    return Raise(std::string(kReportRows) + BigEndianOf(context_.random().Next()), items);
  }
  // It expires, because each start of a node is another reporter.
  const std::string key = KeyOfRow(std::string(kReportRows) + BigEndianOf(reporter));
  return context_.Submit(EditRequest(bucket_, key, {"SET", items, "EX", "600"}));
}

Task<Result<std::string>> StreamShard::LoadRow(std::string key) {
  const auto sent = context_.Submit(GetRequest(bucket_, key));
  wire::ClientReply reply = co_await sent;
  if (reply.error) co_return std::unexpected(*reply.error);
  if (reply.siblings.empty()) co_return std::string();
  co_return std::move(reply.siblings.front().value);
}

Future<wire::ClientReply> StreamShard::Raise(std::string_view name, std::string value) {
  return context_.Submit(
      RowCommand(bucket_, KeyOfRow(name), tables::kRaiseRowCommand, std::move(value)));
}

Task<Result<StreamShard::Floor>> StreamShard::LoadFloor() {
  const auto loading = LoadRow(KeyOfRow(kFloorRow));
  const Result<std::string> row = co_await loading;
  if (!row) co_return std::unexpected(row.error());
  if (row->empty()) co_return Floor();
  ByteReader reader(*row);
  Floor floor{reader.BigEndian64(), reader.BigEndian64()};
  floor.expired_end.batch = floor.first;
  if (!reader.AtEnd())
    floor.expired_end = {reader.BigEndian64(), static_cast<uint32_t>(reader.BigEndian64())};
  co_return floor;
}

Task<Result<StreamShard::Floor>> StreamShard::FloorAfter(Floor floor, Numbered expired) {
  const uint64_t former_first = floor.first;
  floor.first = std::max(floor.first, expired.number + 1);
  while (expired.batch.count == 0 && expired.number > former_first) {
    const auto loading = Load(--expired.number);
    Result<std::optional<tables::StreamBatch>> batch = co_await loading;
    if (!batch) co_return std::unexpected(batch.error());
    if (!*batch) co_return Fail(Code::kConflict, "another node has raised the floor");
    expired.batch = **std::move(batch);
  }
  if (expired.batch.count > 0) floor.expired_end = {expired.number, expired.batch.count};
  co_return floor;
}

Task<Result<std::optional<tables::StreamBatch>>> StreamShard::Load(uint64_t number) {
  const auto loading = LoadRow(KeyOfBatch(number));
  const Result<std::string> row = co_await loading;
  if (!row) co_return std::unexpected(row.error());
  std::optional<tables::StreamBatch> batch = tables::StreamBatch::Decode(*row);
  if (!batch && !row->empty()) co_return Fail(Code::kCorruption, "a stream's batch is malformed");
  co_return batch;
}

Task<Status> StreamShard::Append(uint64_t number, std::string encoded) {
  const auto sent = context_.Submit(RowCommand(
      bucket_, KeyOfBatch(number),
      is_draining_ ? tables::kAddLastRowCommand : tables::kAddRowCommand, std::move(encoded)));
  const wire::ClientReply reply = co_await sent;
  if (reply.error) co_return std::unexpected(*reply.error);
  if (types::ReplyReader(reply.result).Next().value_or(types::ReplyValue()).text != "OK") {
    co_return Fail(Code::kConflict, "another node has stored this batch");
  }
  const auto loading = LoadFloor();
  const Result<Floor> floor = co_await loading;
  if (!floor) co_return std::unexpected(floor.error());
  if (number < floor->first) {
    const Task<Status> deleting = Delete(number, number + 1);
    co_await deleting;
    co_return Fail(Code::kConflict, "the batch's number has expired");
  }
  if (number % kBatchesPerHint == 0) (void)Raise(kHintRow, BigEndianOf(number) + BigEndianOf(0));
  co_return Status();
}

Task<Result<StreamShard::Numbered>> StreamShard::Search(uint64_t from, uint64_t end,
                                                        WallTime cutoff) {
  Numbered found;
  // Steps double until one goes too far, and then halve the rest.
  for (uint64_t step = 1; from < end; step = std::min(2 * step, (end - from + 1) / 2)) {
    const uint64_t number = from + step - 1;
    const auto loading = Load(number);
    Result<std::optional<tables::StreamBatch>> batch = co_await loading;
    if (!batch) co_return std::unexpected(batch.error());
    if (*batch && (*batch)->made_at <= cutoff) {
      found = {number, **std::move(batch)};
      from = number + 1;
    } else {
      end = number;
    }
  }
  co_return found;
}

Task<Result<StreamShard::Numbered>> StreamShard::FindLast() {
  constexpr int kSearchesMax = 4;
  constexpr uint64_t kNumbersEnd = uint64_t{1} << 62;
  const auto hinted = LoadRow(KeyOfRow(kHintRow));
  const Result<std::string> hint = co_await hinted;
  if (!hint) co_return std::unexpected(hint.error());
  uint64_t from = std::max<uint64_t>(ByteReader(*hint).BigEndian64(), 1);
  for (int searches = 0; searches < kSearchesMax; ++searches) {
    const auto search = Search(from, kNumbersEnd, WallTime::max());
    Result<Numbered> last = co_await search;
    if (!last) co_return last;
    // Otherwise the search may have taken an expired batch for the end.
    const auto loading = LoadFloor();
    const Result<Floor> floor = co_await loading;
    if (!floor) co_return std::unexpected(floor.error());
    if (last->number >= floor->first || (from == 1 && floor->first == 1)) co_return last;
    from = floor->first;
  }
  co_return Fail(Code::kBusy, "the shard's batches keep expiring; try again");
}

Task<Status> StreamShard::Delete(uint64_t from, uint64_t end) {
  // The leader reads each batch.
  constexpr size_t kAtOnce = 8;
  while (from < end) {
    std::vector<Future<wire::ClientReply>> deletes;
    for (; from < end && deletes.size() < kAtOnce; ++from) {
      deletes.push_back(
          context_.Submit(RowCommand(bucket_, KeyOfBatch(from), "DEL", std::nullopt)));
    }
    for (const Future<wire::ClientReply>& sent : deletes) {
      const wire::ClientReply reply = co_await sent;
      if (reply.error) co_return std::unexpected(*reply.error);
    }
  }
  co_return Status();
}

Task<Result<StreamShard::Numbered>> StreamShard::Expire(WallTime cutoff, uint64_t last) {
  constexpr uint64_t kBatchesMax = 4096;
  const auto loading = LoadFloor();
  const Result<Floor> floor = co_await loading;
  if (!floor) co_return std::unexpected(floor.error());
  const auto search = Search(floor->first, std::min(last, floor->undeleted + kBatchesMax), cutoff);
  const Result<Numbered> expired = co_await search;
  if (!expired) co_return expired;
  const auto finding = FloorAfter(*floor, *expired);
  Result<Floor> next = co_await finding;
  if (!next) co_return std::unexpected(next.error());
  const uint64_t first = next->first;
  if (first > floor->undeleted) {
    const auto raising = Raise(kFloorRow, EncodeFloor(*next));
    const wire::ClientReply raised = co_await raising;
    if (raised.error) co_return std::unexpected(*raised.error);
    const Task<Status> deleting = Delete(floor->undeleted, first);
    const Status deleted = co_await deleting;
    if (!deleted) co_return std::unexpected(deleted.error());
    next->undeleted = first;
    const auto noting = Raise(kFloorRow, EncodeFloor(*next));
    co_await noting;
  }
  const auto reading = Load(first);
  Result<std::optional<tables::StreamBatch>> kept = co_await reading;
  if (!kept) co_return std::unexpected(kept.error());
  if (!*kept) co_return Fail(Code::kConflict, "another node has raised the floor");
  co_return Numbered{first, **std::move(kept)};
}

}  // namespace eddy::server
