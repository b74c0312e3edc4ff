#include "server/api/dynamodb/streams/stream_reader.h"

#include <algorithm>
#include <utility>

#include "node/features/listing/item_list.h"
#include "server/api/dynamodb/streams/stream_shard.h"

namespace eddy::server {

namespace {

// A page that is being filled.
struct ShardFilling {
  ShardPage page;
  size_t limit = 0;
  size_t bytes_left = ShardPage::kBytesMax;

  bool IsDone() const { return page.is_closed || page.records.size() >= limit || bytes_left == 0; }
  // Requires the batch of `page.next`.
  void Take(const tables::StreamBatch& batch) {
    page.is_closed = batch.is_closing;
    if (!page.is_closed) page.next = batch.Read(page.next, limit, &bytes_left, &page.records);
  }
};

// Takes the listed batches up to the first gap. False: the shard has no more.
Task<Result<bool>> TakeListedBatches(StreamShard* shard, const node::ItemList* list,
                                     ShardFilling* filling) {
  using State = node::ItemList::State;
  for (const node::ItemList::Row& row : list->rows) {
    const uint64_t number = filling->page.next.batch;
    if (filling->IsDone() || row.key() != shard->KeyOfBatch(number)) co_return false;
    if (row.state == State::kDeleted) co_return false;
    std::optional<tables::StreamBatch> batch = tables::StreamBatch::Decode(row.value);
    if (row.state == State::kUncertain || !batch) {
      const auto loading = shard->Load(number);
      Result<std::optional<tables::StreamBatch>> loaded = co_await loading;
      if (!loaded) co_return std::unexpected(loaded.error());
      batch = *std::move(loaded);
    }
    if (!batch) co_return false;
    filling->Take(*batch);
  }
  // The next batch may have another partition key.
  co_return !list->is_last ||
      (!list->rows.empty() && StreamShard::BeginsRange(filling->page.next.batch));
}

}  // namespace

std::unexpected<Error> StreamReader::Explain(const insight::Stream& stream, Error error) const {
  if (error.reason != Reason::kTableChanged) return std::unexpected(std::move(error));
  if (catalogue_.FindStream(stream.id)) return Fail(Code::kUnavailable, std::move(error.text));
  return Fail(Code::kConflict, "the stream has expired");
}

Task<Result<tables::StreamPosition>> StreamReader::First(StreamRef stream, uint32_t shard) {
  StreamShard rows(&context_, *stream, shard);
  const auto loading = rows.LoadFloor();
  const Result<StreamShard::Floor> floor = co_await loading;
  if (!floor) co_return Explain(*stream, floor.error());
  co_return tables::StreamPosition{floor->first, 0};
}

Task<Result<bool>> StreamReader::IsTrimmed(StreamRef stream, uint32_t shard,
                                           tables::StreamPosition from) {
  StreamShard rows(&context_, *stream, shard);
  const auto loading = rows.LoadFloor();
  const Result<StreamShard::Floor> floor = co_await loading;
  if (!floor) co_return Explain(*stream, floor.error());
  co_return from < floor->expired_end;
}

Task<Result<tables::StreamPosition>> StreamReader::Latest(StreamRef stream, uint32_t shard) {
  StreamShard rows(&context_, *stream, shard);
  const auto search = rows.FindLast();
  const Result<StreamShard::Numbered> last = co_await search;
  if (!last) co_return Explain(*stream, last.error());
  co_return tables::StreamPosition{last->batch.is_closing ? last->number : last->number + 1, 0};
}

Task<Result<ShardPage>> StreamReader::Read(StreamRef stream, uint32_t shard,
                                           tables::StreamPosition from, uint32_t limit) {
  constexpr int kListingsMax = 8;
  StreamShard rows(&context_, *stream, shard);
  ShardFilling filling{.page = {.next = from}, .limit = limit};
  // A position is often at the end of its batch, which then yields nothing.
  const uint32_t batches_max = std::min(limit, 255U) + 1;
  for (int listings = 0; listings < kListingsMax && !filling.IsDone(); ++listings) {
    const auto sent =
        context_.Submit(rows.RangeFrom(filling.page.next.batch).ListRequest(batches_max));
    const wire::ClientReply reply = co_await sent;
    if (reply.error) co_return Explain(*stream, *reply.error);
    const node::ItemList list = node::ItemList::Decode(reply.result);
    const auto taking = TakeListedBatches(&rows, &list, &filling);
    const Result<bool> has_more = co_await taking;
    if (!has_more) co_return Explain(*stream, has_more.error());
    if (!*has_more) break;
  }
  // Only now, because expiry raises the floor before it deletes.
  const auto loading = rows.LoadFloor();
  const Result<StreamShard::Floor> floor = co_await loading;
  if (!floor) co_return Explain(*stream, floor.error());
  if (from.batch >= floor->first) co_return std::move(filling.page);
  if (from < floor->expired_end) co_return ShardPage{.is_trimmed = true};
  // The consumer has had all records of the expired batches.
  const auto reading = Read(stream, shard, {floor->first, 0}, limit);
  co_return co_await reading;
}

}  // namespace eddy::server
