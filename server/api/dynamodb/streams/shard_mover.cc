#include "server/api/dynamodb/streams/shard_mover.h"

#include <algorithm>
#include <chrono>

#include "model/tables/item_events.h"
#include "server/api/dynamodb/tables/item_requests.h"

namespace eddy::server {

namespace {

// More batches would shorten the delay, and cost more for each record.
constexpr std::chrono::milliseconds kBatchEvery{20};
constexpr std::chrono::milliseconds kMoverRetryPause{200};
// Every batch repeats the list. Beyond this, no more items are read.
constexpr size_t kUntrimmedBytesMax = size_t{256} << 10;

size_t ListedBytes(std::string_view key) { return key.size() + 10; }

Task<wire::ClientReply> AskForMover(TableContext* context, wire::ClientRequest request) {
  const auto sent = context->Submit(std::move(request));
  co_return co_await sent;
}

}  // namespace

bool ShardMover::Steps::IsFull() const {
  constexpr size_t kStepsMax = 256;
  constexpr size_t kRowBytesMax = size_t{4} << 20;
  return running.size() >= kStepsMax || bytes >= kRowBytesMax;
}

void ShardMover::Steps::Add(Step step) {
  bytes += step.item.row_bytes;
  running.push_back(std::move(step));
}

std::list<ShardMover::Step>::iterator ShardMover::Steps::Erase(std::list<Step>::iterator step) {
  bytes -= step->item.row_bytes;
  return running.erase(step);
}

void ShardMover::Wake() {
  if ((!run_ || run_->done()) && HasWork()) run_.emplace(Run());
}

void ShardMover::Review() {
  const StreamRef current = catalogue_.FindStream(stream_->id);
  if (current != nullptr) shard_.Follow(*current);
  // Another node has stored the closing batch.
  if (current != nullptr && current->closed_at && !is_closed_) tenure_.reset();
  Wake();
  if (!tenure_ || context_.now().wall < expire_at_ || (expiry_ && !expiry_->done())) return;
  expiry_.emplace(Expire());
}

tables::StreamBatch::Totals ShardMover::Stored() const {
  if (!expired_totals_ || expired_totals_->records > totals_.records) return {};
  return {totals_.records - expired_totals_->records, totals_.bytes - expired_totals_->bytes};
}

bool ShardMover::HasWork() const {
  if (!tenure_) return true;
  if (is_closed_ || catalogue_.TableOf(*stream_) == nullptr) return false;
  return !reported_.empty() || !tenure_->reading.empty() || !tenure_->untrimmed.empty() ||
         tenure_->storing || tenure_->wants_empty_batch;
}

Task<bool> ShardMover::Run() {
  for (Duration wait{}; HasWork();) {
    const Future<bool> tick = context_.Pause(std::exchange(wait, {}));
    co_await tick;
    if (!tenure_) {
      const auto search = shard_.FindLast();
      Result<StreamShard::Numbered> last = co_await search;
      if (!last) {
        wait = kMoverRetryPause;
        continue;
      }
      Begin(*std::move(last));
    }
    const TableRef table = catalogue_.TableOf(*stream_);
    if (table == nullptr || is_closed_) break;
    if (!EndBatch()) {
      // Replicas report the items again whose events were not stored.
      tenure_.reset();
      wait = kMoverRetryPause;
      continue;
    }
    EndTrims();
    BeginTrims(*table);
    EndReads(*table);
    BeginBatch();
    BeginReads(*table);
  }
  co_return true;
}

void ShardMover::Begin(StreamShard::Numbered last) {
  tenure_.emplace(Tenure{.number = last.number});
  const tables::StreamBatch batch = std::move(last.batch);
  is_closed_ = batch.is_closing;
  for (const auto& [key, event] : batch.untrimmed) {
    Untrimmed& item = UntrimmedOf(key);
    item.event = event;
    item.row_bytes = tables::kItemBytesMax / 8;  // a guess
  }
  NoteStored(batch, batch.After());
}

ShardMover::Untrimmed& ShardMover::UntrimmedOf(const std::string& key) {
  const auto [item, is_new] = tenure_->untrimmed.try_emplace(key);
  if (is_new) tenure_->untrimmed_bytes += ListedBytes(key);
  return item->second;
}

// --- Reads

void ShardMover::BeginReads(const insight::Table& table) {
  Tenure& tenure = *tenure_;
  for (size_t left = reported_.size(); left > 0; --left) {
    if (tenure.reads.IsFull() || tenure.untrimmed_bytes >= kUntrimmedBytesMax) return;
    MarkedItem item = reported_.Pop();
    // The read that is under way may miss the reported event.
    if (!tenure.reading.insert(item.key).second) {
      reported_.Push(std::move(item));
      continue;
    }
    const auto listed = tenure.untrimmed.find(item.key);
    const uint64_t last = listed == tenure.untrimmed.end() ? 0 : listed->second.event;
    Task<wire::ClientReply> reply = AskForMover(&context_, GetRequest(table.Bucket(), item.key));
    tenure.reads.Add({std::move(item), last, std::move(reply)});
  }
}

void ShardMover::EndReads(const insight::Table& table) {
  Tenure& tenure = *tenure_;
  auto read = tenure.reads.running.begin();
  while (read != tenure.reads.running.end() && tenure.next.Room() > 0) {
    if (!read->reply.done()) {
      ++read;
      continue;
    }
    if (!read->reply.result().error) TakeEvents(table, *read);
    tenure.reading.erase(read->item.key);
    read = tenure.reads.Erase(read);
  }
}

void ShardMover::TakeEvents(const insight::Table& table, const Step& read) {
  Tenure& tenure = *tenure_;
  const std::string& key = read.item.key;
  const tables::StoredItem stored = StoredItemIn(read.reply.result());
  tables::ItemEvents::Records records =
      tables::ItemEvents(stored.events())
          .RecordsAfter(read.event, stream_->id, stored.item().encoded(), tenure.next.Room());
  if (records.taken.empty()) {
    // A replica has missed the trim, or holds a write that was not decided. A vote corrects it.
    if (read.item.is_overdue && read.event == 0 && !tenure.trims.IsFull()) {
      tenure.trims.Add({read.item, 0, AskForMover(&context_, VoteRequest(table, key))});
    }
    return;
  }
  Untrimmed& item = UntrimmedOf(key);
  item.row_bytes = stored.item().encoded().size() + stored.events().size();
  for (tables::StreamRecord& record : records.taken) {
    if (tenure.next.Room() == 0) {
      records.has_more = true;
      break;
    }
    record.key = key;
    tenure.next.Add(record);
    item.event = record.id;
  }
  if (records.has_more) reported_.Push({key, item.row_bytes});
}

// --- Batches

void ShardMover::BeginBatch() {
  Tenure& tenure = *tenure_;
  const Now now = context_.now();
  if (tenure.storing || (tenure.next.count == 0 && !tenure.wants_empty_batch)) return;
  if (now.monotonic < tenure.sent_at + kBatchEvery && tenure.next.Room() > 0) return;
  tables::StreamBatch& batch = tenure.sent = std::exchange(tenure.next, {});
  batch.made_at = now.wall;
  batch.before = totals_;
  batch.untrimmed.reserve(tenure.untrimmed.size());
  for (const auto& [key, item] : tenure.untrimmed) batch.untrimmed.emplace_back(key, item.event);
  tenure.wants_empty_batch = false;
  tenure.sent_at = now.monotonic;
  tenure.totals_after_sent = batch.After();
  tenure.storing.emplace(shard_.Append(tenure.number + 1, batch.Encode()));
  std::string().swap(batch.records);
}

bool ShardMover::EndBatch() {
  Tenure& tenure = *tenure_;
  if (!tenure.storing || !tenure.storing->done()) return true;
  if (!tenure.storing->result()) return false;
  tenure.storing.reset();
  ++tenure.number;
  NoteStored(std::exchange(tenure.sent, {}), tenure.totals_after_sent);
  return true;
}

void ShardMover::NoteStored(const tables::StreamBatch& batch, tables::StreamBatch::Totals totals) {
  totals_ = totals;
  last_made_at_ = batch.made_at;
  last_has_records_ = batch.count > 0;
  for (const auto& [key, event] : batch.untrimmed) {
    const auto listed = tenure_->untrimmed.find(key);
    if (listed == tenure_->untrimmed.end() || listed->second.stored == event) continue;
    listed->second.stored = event;
    if (!std::exchange(listed->second.is_trimming, true)) tenure_->to_trim.push_back(key);
  }
}

// --- Trims

void ShardMover::BeginTrims(const insight::Table& table) {
  Tenure& tenure = *tenure_;
  const MonotonicTime now = context_.now().monotonic;
  // A leader that has refused all trims at once would do so again, so they return a few at a time.
  constexpr size_t kRetriesPerTick = 16;
  for (size_t left = std::min(tenure.to_retry.size(), kRetriesPerTick);
       left > 0 && tenure.to_retry.front().first <= now; --left) {
    tenure.to_trim.push_back(std::move(tenure.to_retry.front().second));
    tenure.to_retry.pop_front();
  }
  for (; !tenure.to_trim.empty() && !tenure.trims.IsFull(); tenure.to_trim.pop_front()) {
    std::string& key = tenure.to_trim.front();
    const Untrimmed& item = tenure.untrimmed.at(key);
    Task<wire::ClientReply> reply =
        AskForMover(&context_, TrimRequest(table, key, stream_->id, item.stored));
    tenure.trims.Add({{std::move(key), item.row_bytes}, item.stored, std::move(reply)});
  }
}

void ShardMover::EndTrims() {
  Tenure& tenure = *tenure_;
  for (auto trim = tenure.trims.running.begin(); trim != tenure.trims.running.end();) {
    if (!trim->reply.done()) {
      ++trim;
      continue;
    }
    if (const std::string& key = trim->item.key; trim->event != 0) {
      Untrimmed& item = tenure.untrimmed.at(key);
      if (!ItemReplyIn(trim->reply.result())) {
        tenure.to_retry.emplace_back(context_.now().monotonic + kMoverRetryPause, key);
      } else if (item.event == trim->event) {
        tenure.untrimmed_bytes -= ListedBytes(key);
        tenure.untrimmed.erase(key);
      } else if (item.stored != trim->event) {
        tenure.to_trim.push_back(key);
      } else {
        item.is_trimming = false;
      }
    }
    trim = tenure.trims.Erase(trim);
  }
}

// --- Expiry

Task<bool> ShardMover::Expire() {
  const WallTime now = context_.now().wall;
  const WallTime cutoff = now - stream_->retention;
  const uint64_t last = tenure_->number;
  // The last batch always stays, so an empty one has to follow it.
  if (last_has_records_ && last_made_at_ <= cutoff && !tenure_->storing) {
    tenure_->wants_empty_batch = true;
    Wake();
  }
  // An idle mover has no other way to learn that a second one has stored batches meanwhile.
  if (!tenure_->storing) {
    const auto loading = shard_.Load(last + 1);
    const Result<std::optional<tables::StreamBatch>> next = co_await loading;
    if (!next) co_return false;
    if (*next && tenure_ && tenure_->number == last && !tenure_->storing) {
      tenure_.reset();
      co_return false;
    }
  }
  if (last == 0) {
    expired_totals_.emplace();
    expire_at_ = now + stream_->retention;
    co_return true;
  }
  const auto expiring = shard_.Expire(cutoff, last);
  const Result<StreamShard::Numbered> first = co_await expiring;
  if (!first) co_return false;
  expired_totals_ = first->batch.before;
  // Another mover has been here.
  if (first->number > last && tenure_ && tenure_->number == last) tenure_.reset();
  const WallTime due_at = first->batch.made_at + stream_->retention;
  if (first->number >= last && first->batch.count == 0) {
    expire_at_ = now + stream_->retention;
  } else if (due_at > now) {
    // So that batches expire in groups: those of a minute, if they are kept for a day.
    expire_at_ = std::min(due_at, now + stream_->retention) + stream_->retention / 1440;
  }
  co_return true;
}

}  // namespace eddy::server
