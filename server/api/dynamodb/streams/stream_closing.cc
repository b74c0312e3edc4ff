#include "server/api/dynamodb/streams/stream_closing.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "model/tables/item_events.h"
#include "node/features/listing/item_list.h"
#include "server/api/dynamodb/streams/stream_shard.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "server/api/dynamodb/tables/row_range.h"

namespace eddy::server {

namespace {

bool HoldsEventsOf(const tables::StoredItem& item, const insight::Stream& stream) {
  return tables::ItemEvents(item.events()).Has(stream.id);
}

// Moves the range over one page. False: it has stopped at a row that has events or is unreadable.
Task<bool> PassMovedRows(TableContext* context, const insight::Stream* stream, RowRange* range) {
  using State = node::ItemList::State;
  constexpr uint32_t kRows = 512;
  RowRange rest = *range;
  const RowRange page = rest.TakePartition(context->host().front().layout().partition_bits());
  const auto sent = context->Submit(page.ListRequest(kRows), kBackgroundScope);
  const wire::ClientReply reply = co_await sent;
  if (reply.error) co_return false;
  const node::ItemList list = node::ItemList::Decode(reply.result);
  for (const node::ItemList::Row& row : list.rows) {
    if (HoldsEventsOf(tables::StoredItem(row.value), *stream)) co_return false;
    if (row.state == State::kUncertain) {
      const auto asked = context->Submit(GetRequest(range->bucket, row.key()), kBackgroundScope);
      const wire::ClientReply item = co_await asked;
      if (item.error || HoldsEventsOf(StoredItemIn(item), *stream)) co_return false;
    }
    range->SkipRow(row.record_key);
  }
  if (list.is_last) *range = std::move(rest);
  co_return true;
}

// A member acknowledges writes until it learns that their table was deleted.
Task<Status> AwaitLastWrites(TableContext* context, uint64_t settings_version) {
  if (std::ranges::any_of(context->host().MembersWithoutSettings(settings_version),
                          &TableHost::Member::is_reachable)) {
    co_return Fail(Code::kUnavailable, "a member may not know yet that the table was deleted");
  }
  const Future<bool> pause = context->Pause(context->deadline());
  co_await pause;
  co_return Status();
}

Task<Status> CloseShard(TableContext* context, const insight::Stream* stream, uint32_t number) {
  StreamShard shard(context, *stream, number);
  const auto search = shard.FindLast();
  const Result<StreamShard::Numbered> last = co_await search;
  if (!last) co_return std::unexpected(last.error());
  if (last->batch.is_closing) co_return Status();
  const tables::StreamBatch closing{
      .is_closing = true, .made_at = context->now().wall, .before = last->batch.After()};
  const Task<Status> appended = shard.Append(last->number + 1, closing.Encode());
  co_return co_await appended;
}

}  // namespace

Task<Status> CloseStream(TableContext* context, Catalogue* catalogue, StreamRef stream) {
  constexpr std::chrono::milliseconds kMoversPause{100};
  RowRange rest = RowRange::OfTokens(stream->BucketOfTable(), ring::TokensOf({0}, 0));
  // An earlier attempt may have passed all rows. A closed shard takes no event that has come since,
  // so a second pass could wait for ever.
  StreamShard first_shard(context, *stream, 0);
  const auto search = first_shard.FindLast();
  const Result<StreamShard::Numbered> last = co_await search;
  if (!last) co_return std::unexpected(last.error());
  // Unreadable items must not keep a deleted table on the disks for ever.
  const WallTime gives_up_at =
      stream->table_deleted_at ? *stream->table_deleted_at + stream->retention : WallTime::max();
  if (stream->is_draining() && context->now().wall < gives_up_at) {
    const Task<Status> waiting = AwaitLastWrites(context, catalogue->VersionOf(*stream));
    const Status waited = co_await waiting;
    if (!waited) co_return waited;
  }
  while (!last->batch.is_closing && !rest.empty() && catalogue->TableOf(*stream) != nullptr &&
         context->now().wall < gives_up_at) {
    if (catalogue->FindStream(stream->id) != stream)
      co_return Fail(Code::kConflict, "the stream has changed");
    const MonotonicTime begun_at = context->now().monotonic;
    const Task<bool> passing = PassMovedRows(context, stream.get(), &rest);
    const bool has_passed = co_await passing;
    Duration wait = kMoversPause;
    if (has_passed) wait = context->RestAfter(context->now().monotonic - begun_at);
    if (wait == Duration::zero()) continue;
    const Future<bool> pause = context->Pause(wait);
    co_await pause;
  }
  for (uint32_t shard = 0; shard < stream->shards; ++shard) {
    const Task<Status> closing = CloseShard(context, stream.get(), shard);
    const Status closed = co_await closing;
    if (!closed) co_return closed;
  }
  insight::Stream closed = *stream;
  closed.closed_at = context->now().wall;
  const Task<Status> changed = catalogue->ChangeStream(stream, std::move(closed));
  co_return co_await changed;
}

}  // namespace eddy::server
