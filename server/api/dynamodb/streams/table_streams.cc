#include "server/api/dynamodb/streams/table_streams.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "base/ordered_bucket.h"
#include "server/api/dynamodb/streams/stream_closing.h"
#include "server/api/dynamodb/streams/stream_shard.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::server {

namespace {

Task<bool> SubmitDrop(TableContext* context, wire::ClientRequest request) {
  // The store may be the caller.
  const Future<bool> tick = context->Pause(Duration::zero());
  co_await tick;
  const auto sent = context->Submit(std::move(request), kBackgroundScope);
  co_await sent;
  co_return true;
}

}  // namespace

TableStreams::TableStreams(TableContext* context, Catalogue* catalogue)
    : context_(*context),
      catalogue_(*catalogue),
      marks_(context, std::bind_front(&TableStreams::Post, this)) {}

void TableStreams::EventsChanged(std::string_view key, const storage::WaitingEvents* events,
                                 bool is_leader) {
  has_had_streams_ = true;
  if (!is_stopped_) marks_.Note(key, events, is_leader);
}

void TableStreams::RowChanged(std::string_view key, std::string_view record) {
  const std::string_view bucket = storage::BucketIn(key);
  if (is_stopped_ || catalogue_.streams().empty() || !IsStreamBucket(bucket)) return;
  const StreamRef stream = catalogue_.FindStream(OrderedBucket::Parse(bucket)->id);
  const Result<storage::RecordKey> row = storage::DecodeKey(key);
  const auto shard = row ? StreamShard::ShardOfReport(row->key) : std::nullopt;
  if (stream == nullptr || !shard || *shard >= stream->shards) return;
  const Result<storage::Voted> voted = storage::DecodeVoted(record);
  const auto report = voted ? storage::OnlyValueIn(voted->record) : std::nullopt;
  if (ShardMover* const mover = report ? MoverOf(stream, *shard) : nullptr) {
    mover->reported().PushReport(*report);
    mover->Wake();
  }
}

void TableStreams::Tick() {
  has_had_streams_ = has_had_streams_ || !catalogue_.streams().empty();
  if (!has_had_streams_) return;
  const MonotonicTime now = context_.now().monotonic;
  if (reviewed_version_ == catalogue_.version() && now < review_at_) return;
  reviewed_version_ = catalogue_.version();
  review_at_ = now + std::chrono::seconds(1);
  Review();
}

void TableStreams::Stop() {
  is_stopped_ = true;
  marks_.Stop();
  outboxes_.clear();
  movers_.clear();
  endings_.clear();
  drops_.clear();
}

void TableStreams::Review() {
  std::erase_if(outboxes_, [](const auto& each) { return each.second.sending->done(); });
  std::erase_if(movers_, [this](const auto& each) {
    const StreamRef stream = catalogue_.FindStream(each.first.first);
    return stream == nullptr || !StreamShard(&context_, *stream, each.first.second).IsTended();
  });
  drops_.remove_if([](const Task<bool>& drop) { return drop.done(); });
  std::map<uint64_t, Task<Status>> before = std::exchange(endings_, {});
  // Ending a stream may change the catalogue.
  const std::map<uint64_t, StreamRef> streams = catalogue_.streams();
  for (const auto& [id, stream] : streams) {
    for (uint32_t shard = 0; shard < stream->shards; ++shard) {
      if (ShardMover* const mover = MoverOf(stream, shard)) mover->Review();
    }
    ReviewEnd(stream, &before);
  }
  marks_.Review();
}

void TableStreams::ReviewEnd(const StreamRef& stream, std::map<uint64_t, Task<Status>>* before) {
  using enum insight::Stream::State;
  const insight::Stream::State state = catalogue_.StateOf(*stream);
  if (state == kEnabling || state == kEnabled) return;
  TableHost& host = context_.host();
  const std::string bucket = stream->Bucket();
  // The operator may drop the parent bucket of a deleted table.
  const bool is_over =
      !host.buckets().CheckTable(bucket) || !host.buckets().Find(bucket).one_order() ||
      (stream->closed_at && context_.now().wall > *stream->closed_at + stream->retention);
  if ((state == kDisabled && !is_over) || !StreamShard(&context_, *stream, 0).IsTended()) return;
  if (auto known = before->extract(stream->id); known && !known.mapped().done()) {
    endings_.insert(std::move(known));
  } else if (is_over) {
    endings_.emplace(stream->id, catalogue_.ChangeStream(stream, std::nullopt));
  } else {
    endings_.emplace(stream->id, CloseStream(&context_, &catalogue_, stream));
  }
}

ShardMover* TableStreams::MoverOf(const StreamRef& stream, uint32_t shard) {
  const ShardName name(stream->id, shard);
  if (const auto known = movers_.find(name); known != movers_.end()) return &known->second;
  if (!StreamShard(&context_, *stream, shard).IsTended()) return nullptr;
  return &movers_.try_emplace(name, &context_, &catalogue_, stream, shard).first->second;
}

void TableStreams::Post(uint64_t stream_id, std::string_view bucket, MarkedItem item) {
  const StreamRef stream = catalogue_.FindStream(stream_id);
  if (stream == nullptr || stream->closed_at) {
    if (item.is_overdue) DropEvents(stream_id, bucket, item);
    return;
  }
  const uint32_t shard = StreamShard::ShardOf(*stream, item.key);
  Outbox& outbox = outboxes_[{stream_id, shard}];
  outbox.items.Push(std::move(item));
  if (!outbox.sending || outbox.sending->done()) {
    outbox.sending.emplace(Send(stream, shard, &outbox.items));
  }
}

Task<bool> TableStreams::Send(StreamRef stream, uint32_t shard, ItemQueue* items) {
  // Each report costs a vote, so it gathers items first.
  constexpr std::chrono::milliseconds kReportEvery{20};
  StreamShard rows(&context_, *stream, shard);
  if (!reporter_) reporter_ = context_.random().Next();
  while (!items->empty()) {
    const Future<bool> pause = context_.Pause(kReportEvery);
    co_await pause;
    if (ShardMover* const mover = MoverOf(stream, shard)) {
      while (!items->empty()) mover->reported().Push(items->Pop());
      mover->Wake();
      break;
    }
    if (const StreamRef current = catalogue_.FindStream(stream->id)) rows.Follow(*current);
    const auto sent = rows.Report(*reporter_, items->PopReport());
    co_await sent;
  }
  co_return true;
}

void TableStreams::DropEvents(uint64_t stream_id, std::string_view bucket, const MarkedItem& item) {
  constexpr size_t kDropsMax = 64;
  const bool is_unknown_yet = stream_id >= context_.host().buckets().dropped_tables().next_id;
  if (is_unknown_yet || drops_.size() >= kDropsMax) return;
  if (const TableRef table = catalogue_.TableWithId(OrderedBucket::Parse(bucket)->id)) {
    drops_.push_back(SubmitDrop(&context_, TrimRequest(*table, item.key, stream_id, 0)));
  }
}

std::vector<StreamReport> TableStreams::Report() const {
  std::vector<StreamReport> reports;
  const std::map<uint64_t, StreamMarks::Backlog> backlogs = marks_.Backlogs();
  const WallTime now = context_.now().wall;
  for (const auto& [id, stream] : catalogue_.streams()) {
    StreamReport& report = reports.emplace_back(StreamReport{.stream = stream});
    if (const auto backlog = backlogs.find(id); backlog != backlogs.end() && !stream->closed_at) {
      report.waiting_items = backlog->second.items;
      report.delay = now - std::min(now, backlog->second.since);
    }
    for (auto mover = movers_.lower_bound({id, 0});
         mover != movers_.end() && mover->first.first == id; ++mover) {
      const tables::StreamBatch::Totals stored = mover->second.Stored();
      report.stored_records += stored.records;
      report.stored_bytes += stored.bytes;
    }
  }
  return reports;
}

}  // namespace eddy::server
