#include "tests/simulator/tables/stream_clients.h"

#include <algorithm>
#include <optional>

#include <fmt/core.h>

#include "server/api/dynamodb/streams/stream_shard.h"
#include "tests/simulator/tables/stream_history.h"

namespace eddy::sim {

namespace {

struct StreamStates {
  uint64_t settings_version = 0;
  std::vector<std::pair<server::StreamRef, insight::Stream::State>> states = {};
};

server::Task<Result<StreamStates>> StreamsAtNode(server::TableService* service) {
  StreamStates streams{.settings_version = service->catalogue().version()};
  for (const auto& [id, stream] : service->catalogue().streams()) {
    if (stream->table != kItemsTable) continue;
    streams.states.emplace_back(stream, service->catalogue().StateOf(*stream));
  }
  co_return streams;
}

// Replaces the stream with this id, or none if that is 0.
server::Catalogue::Edit SwitchOfStream(uint64_t id, std::optional<insight::TableStream> next) {
  return [id, next](std::optional<insight::Table>* table) {
    if (*table && (*table)->stream.value_or(insight::TableStream()).id == id) {
      (*table)->stream = next;
    }
    return Status();
  };
}

std::string KeyOfPlannedItem(const tables::KeySchema& keys, size_t item) {
  return tables::KeyOf(keys, tables::Value(KeyAttributesOf(item))).value();
}

}  // namespace

insight::TableStream StreamClients::DrawStream() {
  using enum tables::StreamView;
  return {.view = random_.Chance(1, 4) ? kNewImage : kBothImages,
          .shards = static_cast<uint32_t>(random_.Between(1, 2)),
          .retention = setting_.plan->retention};
}

server::Task<bool> StreamClients::FindStreams() {
  const auto sent = setting_.calls->Call<StreamStates>(StreamsAtNode);
  const Result<StreamStates> streams = co_await sent;
  // eddyd asks a majority for its settings before it lists streams. That call is not simulated.
  if (!streams || streams->settings_version < settings_version_) co_return false;
  settings_version_ = streams->settings_version;
  std::set<uint64_t> listed;
  for (const auto& [stream, state] : streams->states) {
    Known& known = known_.try_emplace(stream->id, Known{stream}).first->second;
    known.shards.resize(stream->shards);
    known.state = std::max(known.state, state);
    if (state == State::kEnabled) known.enabled_at = std::min(known.enabled_at, now());
    listed.insert(stream->id);
  }
  for (auto& [id, known] : known_) {
    if (listed.contains(id)) continue;
    if (!Expires()) setting_.fail(fmt::format("stable: stream {} has vanished", id));
    if (!std::exchange(known.is_gone, true)) ++(*setting_.counters)["streams_removed"];
  }
  co_return true;
}

server::Task<bool> StreamClients::Switch() {
  const Task<bool> finding = FindStreams();
  if (const bool has_found = co_await finding; !has_found) co_return false;
  Known* const last = known_.empty() ? nullptr : &known_.rbegin()->second;
  const bool is_on = last != nullptr && !last->is_gone && last->state <= State::kEnabled;
  if (is_on && random_.Chance(1, 2)) co_return false;
  if (is_on) last->disabled_at = std::min(last->disabled_at, now());
  std::optional<insight::TableStream> next;
  if (!is_on || random_.Chance(1, 2)) next = DrawStream();
  const server::Catalogue::Edit edit = SwitchOfStream(is_on ? last->stream->id : 0, next);
  const auto sent = setting_.calls->Call<void>([edit](server::TableService* service) {
    return service->catalogue().Change(std::string(kItemsTable), edit, "a client");
  });
  const Status changed = co_await sent;
  if (changed) ++(*setting_.counters)["stream_switches"];
  co_return true;
}

server::Future<Result<std::string>> StreamClients::Get(size_t item) {
  return setting_.calls->Call<std::string>(
      kItemsTable, [item](server::TableService* service, const server::TableRef& table) {
        return service->reader().Get({table, KeyOfPlannedItem(table->keys, item)});
      });
}

server::Task<bool> StreamClients::TakeSnapshot(Known* known) {
  std::map<size_t, server::Future<Result<std::string>>> reads;
  for (size_t item = 0; item < kTableItems; ++item) {
    if (!known->snapshot.contains(item)) reads.emplace(item, Get(item));
  }
  for (const auto& read : reads) {
    const server::Future<Result<std::string>>& sent = read.second;
    const Result<std::string> item = co_await sent;
    if (item) known->snapshot.emplace(read.first, *item);
  }
  co_return true;
}

server::Task<bool> StreamClients::Consume() {
  const Task<bool> finding = FindStreams();
  co_await finding;
  std::vector<Task<bool>> reads;
  for (auto& [id, known] : known_) {
    if (known.is_gone) continue;
    if (known.state == State::kEnabled) reads.push_back(TakeSnapshot(&known));
    for (uint32_t number = 0; number < known.shards.size(); ++number) {
      const auto limit = static_cast<uint32_t>(random_.Chance(1, 4) ? random_.Between(1, 3) : 1000);
      Shard* const shard = &known.shards[number];
      if (!shard->is_closed) reads.push_back(ReadPage(&known, number, shard, limit));
    }
  }
  for (const Task<bool>& read : reads) co_await read;
  co_return true;
}

server::Task<bool> StreamClients::ReadPage(Known* known, uint32_t number, Shard* shard,
                                           uint32_t limit) {
  const server::StreamRef stream = known->stream;
  const tables::StreamPosition from = shard->next;
  const auto sent = setting_.calls->Call<server::ShardPage>(
      [stream, number, from, limit](server::TableService* service) {
        return service->stream_reader().Read(stream, number, from, limit);
      });
  Result<server::ShardPage> page = co_await sent;
  if (!page) co_return false;
  if (!page->is_trimmed) {
    NotePage(known, shard, *std::move(page));
    co_return shard->is_closed || shard->next == from;
  }
  if (!Expires()) setting_.fail("stable: records have expired early");
  const auto asked =
      setting_.calls->Call<tables::StreamPosition>([stream, number](server::TableService* service) {
        return service->stream_reader().First(stream, number);
      });
  const Result<tables::StreamPosition> first = co_await asked;
  if (first) *shard = {.next = *first, .has_gap = true};
  co_return false;
}

void StreamClients::NotePage(Known* known, Shard* shard, server::ShardPage page) {
  World& world = *setting_.world;
  const bool is_consumer = std::ranges::any_of(
      known->shards, [shard](const Shard& consumed) { return &consumed == shard; });
  for (tables::StreamRecord& record : page.records) {
    if (is_consumer) {
      const ItemState after = StateOf(tables::Value(record.new_image));
      world.trace.Mix(record.id);
      world.trace.Tell(world.now, "stream {} shows at {}.{}: {}", known->stream->id,
                       record.position.batch, record.position.index, Describe(after));
      ++(*setting_.counters)[record.is_expiry ? "stream_expiries" : "stream_records"];
      if (!known->record_ids.insert(record.id).second) {
        setting_.fail(fmt::format("exact: stream {} repeats the record of {}", known->stream->id,
                                  Describe(after)));
      }
    }
    shard->records.push_back(std::move(record));
  }
  shard->next = page.next;
  shard->is_closed = page.is_closed;
}

server::Task<bool> StreamClients::ReadAll(Known* known, uint32_t number, Shard* shard) {
  // Short listings make short pages, so only those without progress count.
  constexpr int kFailuresMax = 20;
  for (int failures = 0; failures < kFailuresMax;) {
    const tables::StreamPosition from = shard->next;
    const Task<bool> reading = ReadPage(known, number, shard, 1000);
    if (const bool has_ended = co_await reading; has_ended) co_return true;
    if (shard->next <= from) ++failures;
  }
  co_return false;
}

// --- The end

server::Task<std::string> StreamClients::UnfinishedShard(Known* known, uint32_t number) {
  Shard& shard = known->shards[number];
  const Task<bool> rest = ReadAll(known, number, &shard);
  if (const bool is_read = co_await rest; !is_read) co_return "a shard cannot be read";
  if (shard.is_closed != (known->state == State::kDisabled)) {
    co_return "stable: a shard and its stream disagree on whether it is closed";
  }
  Shard again;
  const Task<bool> all = ReadAll(known, number, &again);
  if (const bool is_read = co_await all; !is_read) co_return "a shard cannot be read again";
  if (Expires() && !again.records.empty()) co_return "expires: a shard keeps its records";
  if (!Expires() && again.records != shard.records) {
    co_return "stable: a second reader of a shard gets other records";
  }
  const server::StreamRef stream = known->stream;
  const auto asked =
      setting_.calls->Call<tables::StreamPosition>([stream, number](server::TableService* service) {
        return service->stream_reader().Latest(stream, number);
      });
  const Result<tables::StreamPosition> latest = co_await asked;
  if (latest != again.next) co_return "stable: a shard's latest position is not its end";
  co_return std::string();
}

server::Task<std::string> StreamClients::UnfinishedStream(Known* known) {
  const bool is_enabled = known->state == State::kEnabled && !known->is_gone;
  if (!known->is_gone) {
    if (!is_enabled && known->state != State::kDisabled) co_return "it is still being switched";
    if (!is_enabled && Expires()) co_return "expires: it is not removed";
    for (uint32_t number = 0; number < known->shards.size(); ++number) {
      const Task<std::string> checking = UnfinishedShard(known, number);
      if (std::string why = co_await checking; !why.empty()) co_return why;
    }
  }
  for (size_t item = 0; item < kTableItems; ++item) {
    const std::string key = KeyOfPlannedItem(known->stream->keys, item);
    const Shard& shard = known->shards[server::StreamShard::ShardOf(*known->stream, key)];
    ItemInStream shown{.view = known->stream->view, .complete_until = known->disabled_at};
    for (const tables::StreamRecord& record : shard.records) {
      if (record.key == key) shown.records.push_back(record);
    }
    if (!shard.has_gap && (is_enabled || shard.is_closed)) shown.complete_from = known->enabled_at;
    if (is_enabled && !shard.has_gap) {
      const auto sent = Get(item);
      const Result<std::string> final_item = co_await sent;
      if (!final_item) co_return "an item cannot be read";
      shown.now = *final_item;
      if (known->snapshot.contains(item)) shown.snapshot = known->snapshot.at(item);
      ++(*setting_.counters)["stream_items_replayed"];
    }
    const std::string wrong = CheckItemInStream(shown, setting_.history_of(item));
    if (!wrong.empty()) co_return fmt::format("{} (item {})", wrong, item);
  }
  co_return std::string();
}

std::string StreamClients::Untidy() const {
  for (const auto& node : *setting_.nodes) {
    if (!node->ready()) continue;
    if (const std::string what = node->UnmovedEvents(); !what.empty()) {
      return fmt::format("tidy: {} has {}", node->name(), what);
    }
  }
  return {};
}

server::Task<std::string> StreamClients::Unfinished() {
  const Task<bool> finding = FindStreams();
  if (const bool has_found = co_await finding; !has_found) co_return "streams cannot be listed";
  for (auto& each : known_) {
    const Task<std::string> checking = UnfinishedStream(&each.second);
    const std::string why = co_await checking;
    if (!why.empty()) co_return fmt::format("{} in stream {}", why, each.first);
  }
  co_return Untidy();
}

}  // namespace eddy::sim
