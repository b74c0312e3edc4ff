// Moves events from their items into one shard, and expires the shard's old batches. The steps of
// different items overlap:
//
//   reported ─▶ read linearizably ─▶ in the next batch ─▶ that is stored ─▶ trimmed from the item
//
// Each event enters the shard once, also with several movers, because:
//   - a batch is stored only under a free number, and after any failure the mover starts over;
//   - every batch lists the items that may still hold events of the shard, with the last of those;
//   - an item leaves that list only when its trim has succeeded, and a read goes by the list as it
//     was when the read began.
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "model/tables/stream_batch.h"
#include "server/api/dynamodb/streams/item_queue.h"
#include "server/api/dynamodb/streams/stream_shard.h"
#include "server/api/dynamodb/tables/catalogue.h"

namespace eddy::server {

class ShardMover {
 public:
  ShardMover(TableContext* context, const Catalogue* catalogue, StreamRef stream, uint32_t shard)
      : context_(*context),
        catalogue_(*catalogue),
        stream_(std::move(stream)),
        shard_(context, *stream_, shard) {}

  // Call Wake after adding to it.
  ItemQueue& reported() { return reported_; }
  // Makes no request before the next tick, so the store may call it.
  void Wake();
  // Call it every second or so.
  void Review();

  // Of the batches that have not expired, as far as it knows.
  tables::StreamBatch::Totals Stored() const;

 private:
  struct Untrimmed {
    uint64_t event = 0;   // the last one that was taken
    uint64_t stored = 0;  // the last one whose batch is stored; 0: none
    size_t row_bytes = 0;
    bool is_trimming = false;  // or waits for that
  };
  // A request about an item.
  struct Step {
    MarkedItem item;
    uint64_t event = 0;  // after which a read takes events, or through which a trim removes them
    Task<wire::ClientReply> reply;
  };
  struct Steps {
    std::list<Step> running;
    size_t bytes = 0;  // of their rows

    bool IsFull() const;
    void Add(Step step);
    std::list<Step>::iterator Erase(std::list<Step>::iterator step);
  };
  // All that is only valid while no other mover has stored a batch.
  struct Tenure {
    uint64_t number = 0;  // of the last batch
    std::map<std::string, Untrimmed, std::less<>> untrimmed = {};
    size_t untrimmed_bytes = 0;
    Steps reads = {};
    std::set<std::string, std::less<>> reading = {};  // their keys
    tables::StreamBatch next = {};
    bool wants_empty_batch = false;
    std::optional<Task<Status>> storing = {};
    tables::StreamBatch sent = {};  // without its records
    tables::StreamBatch::Totals totals_after_sent = {};
    MonotonicTime sent_at = {};
    std::deque<std::string> to_trim = {};
    std::deque<std::pair<MonotonicTime, std::string>> to_retry = {};
    Steps trims = {};
  };

  Task<bool> Run();
  bool HasWork() const;
  void Begin(StreamShard::Numbered last);
  void BeginReads(const insight::Table& table);
  void EndReads(const insight::Table& table);
  void TakeEvents(const insight::Table& table, const Step& read);
  void BeginBatch();
  // False: it has failed.
  bool EndBatch();
  // Notes that the batch, which ends with these totals, is the last one in the shard.
  void NoteStored(const tables::StreamBatch& batch, tables::StreamBatch::Totals totals);
  void BeginTrims(const insight::Table& table);
  void EndTrims();
  Untrimmed& UntrimmedOf(const std::string& key);
  Task<bool> Expire();

  TableContext& context_;
  const Catalogue& catalogue_;
  const StreamRef stream_;
  StreamShard shard_;

  ItemQueue reported_;
  std::optional<Tenure> tenure_;  // nullopt: the last batch has to be found
  bool is_closed_ = false;
  // Of the last batch.
  WallTime last_made_at_;
  bool last_has_records_ = false;
  tables::StreamBatch::Totals totals_;
  std::optional<tables::StreamBatch::Totals> expired_totals_;
  WallTime expire_at_;
  std::optional<Task<bool>> expiry_;
  std::optional<Task<bool>> run_;
};

}  // namespace eddy::server
