#include "server/api/dynamodb/stream_operations.h"

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/api/dynamodb/requests/shape.h"
#include "server/api/dynamodb/requests/stream_names.h"
#include "server/api/dynamodb/stream_description.h"

namespace eddy::dynamodb {

using server::StreamRef;
using server::Task;
using tables::StreamPosition;

namespace {

constexpr int64_t kStreamsListedMax = 100;
constexpr int64_t kRecordsReadMax = 1000;
// Records follow their writes by a moment. A consumer that begins at LATEST expects none of the
// writes that it has seen answered, so the end of the shard is taken after this time.
constexpr std::chrono::milliseconds kLatestWaits{100};

int64_t LimitIn(Json request, int64_t otherwise) {
  return request["Limit"] ? request["Limit"].integer() : otherwise;
}

StreamRef KnownStream(const server::Catalogue& catalogue, const StreamName& name) {
  for (const auto& [id, stream] : catalogue.streams()) {
    if (stream->table == name.table && StreamName::Of(*stream) == name) return stream;
  }
  return nullptr;
}

enum class StreamUse : uint8_t { kDescription, kRecords };

// The caller keeps `call` until the task is done, here and below.
Task<Checked<StreamRef>> StreamOfArn(const Call* call, std::string arn, StreamUse use) {
  const Checked<StreamName> name = StreamName::FromArn(arn);
  if (!name) co_return std::unexpected(name.error());
  if (use == StreamUse::kRecords) {
    const Call::Use all_keys{.table = name->table};
    if (Checked<void> may = call->Authorize(all_keys); !may) co_return std::unexpected(may.error());
  }
  server::Catalogue& catalogue = call->service->catalogue();
  if (StreamRef stream = KnownStream(catalogue, *name)) co_return stream;
  // Consumers give up on a missing stream, so the node first makes sure of it.
  const Task<Status> syncing = catalogue.Sync();
  const Status synced = co_await syncing;
  if (!synced) co_return std::unexpected(call->ErrorOf(synced.error()));
  if (StreamRef stream = KnownStream(catalogue, *name)) co_return stream;
  co_return Refusal(ErrorType::kResourceNotFound,
                    fmt::format("{}: Stream: {} not found", kNoSuchResource, arn));
}

Task<Result<ShardRange>> RangeOfShard(server::StreamReader* reader, StreamRef stream,
                                      uint32_t shard) {
  const Task<Result<StreamPosition>> finding_first = reader->First(stream, shard);
  const Result<StreamPosition> first = co_await finding_first;
  if (!first) co_return std::unexpected(first.error());
  ShardRange range{.shard = shard, .first = *first};
  if (!stream->closed_at) co_return range;
  const Task<Result<StreamPosition>> finding_end = reader->Latest(stream, shard);
  const Result<StreamPosition> end = co_await finding_end;
  if (!end) co_return std::unexpected(end.error());
  range.end = *end;
  co_return range;
}

std::unexpected<ApiError> RecordsAreTrimmed() {
  return Refusal(ErrorType::kTrimmedDataAccess,
                 "The operation attempted to read past the oldest stream record in a shard: "
                 "continue at TRIM_HORIZON");
}

Task<Checked<StreamPosition>> EndOfShard(const Call* call, StreamRef stream, uint32_t shard) {
  if (!stream->closed_at) {
    const server::Future<bool> pause = call->service->context().Pause(kLatestWaits);
    co_await pause;
  }
  const auto finding = call->service->stream_reader().Latest(stream, shard);
  const Result<StreamPosition> end = co_await finding;
  if (!end) co_return std::unexpected(call->ErrorOf(end.error()));
  co_return *end;
}

Task<Checked<StreamPosition>> PlaceOfNumber(const Call* call, StreamRef stream, uint32_t shard,
                                            std::string number, bool is_after) {
  const std::optional<StreamPosition> position = PositionOfNumber(*stream, shard, number);
  if (!position) {
    co_return Refusal(
        ErrorType::kValidation,
        fmt::format("Invalid SequenceNumber: {} is not a sequence number of this shard", number));
  }
  const StreamPosition from =
      is_after && position->index < StreamPosition::kIndexEnd ? position->Next() : *position;
  const auto asking = call->service->stream_reader().IsTrimmed(stream, shard, from);
  const Result<bool> is_trimmed = co_await asking;
  if (!is_trimmed) co_return std::unexpected(call->ErrorOf(is_trimmed.error()));
  if (*is_trimmed) co_return RecordsAreTrimmed();
  co_return from;
}

Task<Result<server::ShardPage>> ReadShard(server::StreamReader* reader, StreamRef stream,
                                          ShardIterator iterator, uint32_t limit) {
  if (iterator.position) {
    const auto reading = reader->Read(stream, iterator.shard, *iterator.position, limit);
    co_return co_await reading;
  }
  const auto finding = reader->First(stream, iterator.shard);
  const Result<StreamPosition> first = co_await finding;
  if (!first) co_return std::unexpected(first.error());
  const auto reading = reader->Read(stream, iterator.shard, *first, limit);
  Result<server::ShardPage> page = co_await reading;
  // A consumer at TRIM_HORIZON has missed nothing.
  if (page && page->is_trimmed)
    co_return Fail(Code::kUnavailable, "the oldest records have just expired; try again");
  co_return page;
}

}  // namespace

Task<Answer> ListStreams(Call call, Json request) {
  const std::string table(TableNameIn(request["TableName"].text()));
  int64_t room = LimitIn(request, kStreamsListedMax);
  const Json start_arn = request["ExclusiveStartStreamArn"];
  const Checked<StreamName> start =
      start_arn ? StreamName::FromArn(start_arn.text()) : StreamName();
  if (!start) co_return std::unexpected(start.error());
  server::Catalogue& catalogue = call.service->catalogue();
  const Task<Status> syncing = catalogue.Sync();
  const Status synced = co_await syncing;
  if (!synced) co_return std::unexpected(call.ErrorOf(synced.error()));
  std::set<StreamName> names;
  for (const auto& [id, stream] : catalogue.streams()) {
    if (table.empty() || stream->table == table) names.insert(StreamName::Of(*stream));
  }
  if (names.empty() && !table.empty() && catalogue.Find(table) == nullptr) {
    co_return Refusal(ErrorType::kResourceNotFound,
                      fmt::format("{}: Table: {} not found", kNoSuchResource, table));
  }
  auto next = names.upper_bound(*start);
  JsonWriter out;
  out.BeginObject().Name("Streams").BeginArray();
  for (; next != names.end() && room > 0; ++next, --room) {
    WriteStreamName(&out.BeginObject(), *next, call.region);
    out.EndObject();
  }
  out.EndArray();
  if (next != names.end()) {
    out.Name("LastEvaluatedStreamArn").String(ArnOfStream(*std::prev(next), call.region));
  }
  co_return out.EndObject().Take();
}

Task<Answer> DescribeStream(Call call, Json request) {
  const std::string start(request["ExclusiveStartShardId"].text());
  const auto limit = static_cast<size_t>(LimitIn(request, kStreamsListedMax));
  // Shards never split, so none has children.
  const bool wants_children = request["ShardFilter"]["Type"] || request["ShardFilter"]["ShardId"];
  const auto finding =
      StreamOfArn(&call, std::string(request["StreamArn"].text()), StreamUse::kDescription);
  const Checked<StreamRef> found = co_await finding;
  if (!found) co_return std::unexpected(found.error());
  const StreamRef& stream = *found;
  StreamState state{.region = call.region, .state = call.service->catalogue().StateOf(*stream)};
  std::vector<Task<Result<ShardRange>>> ranges;
  for (uint32_t shard = 0; shard < stream->shards && !wants_children; ++shard) {
    if (ShardIdOf(*stream, shard) <= start) continue;
    state.has_more_shards = ranges.size() == limit;
    if (state.has_more_shards) break;
    ranges.push_back(RangeOfShard(&call.service->stream_reader(), stream, shard));
  }
  for (const Task<Result<ShardRange>>& reading : ranges) {
    const Result<ShardRange> range = co_await reading;
    if (!range) co_return std::unexpected(call.ErrorOf(range.error()));
    state.shards.push_back(*range);
  }
  JsonWriter out;
  WriteStreamDescription(&out.BeginObject().Name("StreamDescription"), *stream, state);
  co_return out.EndObject().Take();
}

Task<Answer> GetShardIterator(Call call, Json request) {
  const std::string type(request["ShardIteratorType"].text());
  const std::string shard_id(request["ShardId"].text());
  const std::string number(request["SequenceNumber"].text());
  if (type.ends_with("_SEQUENCE_NUMBER") == number.empty()) {
    co_return Refusal(
        ErrorType::kValidation,
        "Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and a SequenceNumber, "
        "or (2) TRIM_HORIZON or LATEST and no SequenceNumber");
  }
  const auto finding =
      StreamOfArn(&call, std::string(request["StreamArn"].text()), StreamUse::kRecords);
  const Checked<StreamRef> stream = co_await finding;
  if (!stream) co_return std::unexpected(stream.error());
  const std::optional<uint32_t> shard = ShardWithId(**stream, shard_id);
  if (!shard) {
    co_return Refusal(ErrorType::kResourceNotFound,
                      fmt::format("{}: Shard does not exist", kNoSuchResource));
  }
  ShardIterator iterator{.arn = ArnOfStream(StreamName::Of(**stream), call.region),
                         .shard = *shard};
  if (type != "TRIM_HORIZON") {
    const auto placing = type == "LATEST" ? EndOfShard(&call, *stream, *shard)
                                          : PlaceOfNumber(&call, *stream, *shard, number,
                                                          type == "AFTER_SEQUENCE_NUMBER");
    const Checked<StreamPosition> position = co_await placing;
    if (!position) co_return std::unexpected(position.error());
    iterator.position = *position;
  }
  JsonWriter out;
  out.BeginObject().Name("ShardIterator");
  co_return out.String(iterator.Encode(call.service->context().now().wall)).EndObject().Take();
}

Task<Answer> GetRecords(Call call, Json request) {
  server::TableContext& context = call.service->context();
  const auto limit = static_cast<uint32_t>(LimitIn(request, kRecordsReadMax));
  auto iterator = ShardIterator::Decode(request["ShardIterator"].text(), context.now().wall);
  if (!iterator) co_return std::unexpected(iterator.error());
  const auto finding = StreamOfArn(&call, iterator->arn, StreamUse::kRecords);
  const Checked<StreamRef> stream = co_await finding;
  if (!stream) co_return std::unexpected(stream.error());
  if (iterator->shard >= (*stream)->shards) co_return std::unexpected(InvalidIterator());

  const auto admission = context.AdmitReply();
  const server::TableContext::Charged charge = co_await admission;
  if (!charge) co_return std::unexpected(call.ErrorOf(charge.error()));
  const auto reading = ReadShard(&call.service->stream_reader(), *stream, *iterator, limit);
  const Result<server::ShardPage> page = co_await reading;
  if (!page) co_return std::unexpected(call.ErrorOf(page.error()));
  if (page->is_trimmed) co_return RecordsAreTrimmed();

  JsonWriter out;
  out.BeginObject().Name("Records");
  const size_t written = WriteRecords(&out, **stream, iterator->shard, page->records, call.region);
  (*charge)->GrowTo(2 * out.size());  // the records take at most as much as their JSON
  const bool is_whole = written == page->records.size();
  iterator->position = is_whole ? page->next : page->records[written].position;
  if (!is_whole || !page->is_closed) {
    out.Name("NextShardIterator").String(iterator->Encode(context.now().wall));
  }
  co_return out.EndObject().Take();
}

}  // namespace eddy::dynamodb
