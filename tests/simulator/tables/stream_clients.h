// The clients of streams (`eddy-sim --streams`): a consumer of every stream of the table that
// TableClients writes, and an operator who switches them on and off. They check:
//
//   exact     each write that was answered while its stream was enabled has one record, and no
//             change has two
//   no-ghost  no record shows a write that was refused, and only TTL's deletes are marked as such
//   replay    each record's old image is the new image of the one before it, and the records lead
//             from a snapshot of the table to its final items
//   stable    a shard shows the same records to every reader, until they expire, and a closed shard
//             gets no more
//
// When faults have stopped, every stream must become enabled or closed, old records must expire,
// and no row may keep an event or a mark (tidy).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/tables/item_history.h"
#include "tests/simulator/tables/table_calls.h"
#include "tests/simulator/tables/table_items.h"

namespace eddy::sim {

class StreamClients {
 public:
  // All of it outlives the clients.
  struct Setting {
    World* world = nullptr;
    const StreamPlan* plan = nullptr;
    const std::vector<std::unique_ptr<SimNode>>* nodes = nullptr;
    TableCalls* calls = nullptr;
    std::map<std::string, uint64_t>* counters = nullptr;
    std::function<const std::vector<ItemOperation>&(size_t item)> history_of;
    std::function<void(std::string what)> fail;
  };

  StreamClients(Setting setting, Random random) : setting_(std::move(setting)), random_(random) {}

  // One with new images, for the table's definition.
  insight::TableStream DrawStream();
  // One step of each client.
  server::Task<bool> Consume();
  server::Task<bool> Switch();
  // Requires that the other clients have ended. Empty, or what has not come to rest yet.
  server::Task<std::string> Unfinished();

 private:
  template <class T>
  using Task = server::Task<T>;
  using State = insight::Stream::State;

  struct Shard {
    tables::StreamPosition next = {};
    std::vector<tables::StreamRecord> records = {};
    bool is_closed = false;
    bool has_gap = false;  // records have expired unread, and `records` are those after them
  };
  struct Known {
    server::StreamRef stream;
    std::vector<Shard> shards = {};
    std::set<uint64_t> record_ids = {};
    State state = State::kEnabling;
    bool is_gone = false;
    VirtualTime enabled_at = VirtualTime::max();   // at the latest
    VirtualTime disabled_at = VirtualTime::max();  // at the earliest
    std::map<size_t, std::string> snapshot = {};   // by item
  };

  // False: no node has answered.
  Task<bool> FindStreams();
  server::Future<Result<std::string>> Get(size_t item);
  Task<bool> TakeSnapshot(Known* known);
  // False: it has failed, or there may be more.
  Task<bool> ReadPage(Known* known, uint32_t number, Shard* shard, uint32_t limit);
  void NotePage(Known* known, Shard* shard, server::ShardPage page);
  Task<bool> ReadAll(Known* known, uint32_t number, Shard* shard);
  Task<std::string> UnfinishedShard(Known* known, uint32_t number);
  Task<std::string> UnfinishedStream(Known* known);
  std::string Untidy() const;
  bool Expires() const { return setting_.plan->retention < std::chrono::hours(1); }
  VirtualTime now() const { return setting_.world->now; }

  const Setting setting_;
  Random random_;
  std::map<uint64_t, Known> known_;  // by id
  uint64_t settings_version_ = 0;    // of the newest listing
};

}  // namespace eddy::sim
