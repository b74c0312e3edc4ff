// Brings the records that this node keeps for others to their owners (Dynamo, section 4.6): in
// token order, a page at a time, within the background budget. A row goes only when its owner has
// said that the record is durable there, and only if it has not changed since it was sent, so a
// crash of either side at any moment repeats work and loses nothing. Where the owner has left, or
// its key belongs to others now, they get the record (node/background/handover.h). The rows are in
// the store; what is here is only how far each owner's delivery has come. For a note
// (storage/hints/hint_note.h), the owner gets this node's own record of the key.
//
//   owner reachable ── scan a page ── send each row ── owner: durable ── remove it if unchanged
//         ▲                 ▲                              │
//         │                 └──── the page is through ─────┤ (no more rows: done with this owner,
//         └──── after a pause ── a row failed ─────────────┘  unless some came meanwhile)
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "node/background/errand.h"
#include "node/hinted_handoff/hint_notices.h"

namespace eddy::node {

class HintDelivery final : public Activity {
 public:
  explicit HintDelivery(const Setting& setting) : setting_(setting) {}

  void Start(OpContext& context) override;
  // The topology has changed: every row under way was given up.
  void Follow() { routes_.clear(); }
  HintAnnouncer& announcer() { return announcer_; }

 private:
  // A row on its way to its owner, then being removed; and one to those who own its key now.
  class ToOwner;
  class ToOthers;

  // A row that is not acknowledged by then is sent again later.
  static constexpr Duration kRowMax = std::chrono::seconds(10);
  // Between a failure and the next try.
  static constexpr Duration kPause = std::chrono::milliseconds(500);
  static constexpr uint32_t kPageRows = 256;
  static constexpr size_t kPageBytes = size_t{1} << 20;
  // By which a record may have grown since its note. One that has grown more is read again.
  static constexpr uint32_t kGrowthBytes = 512;

  struct Row {
    std::string key;
    std::string record;
    // Not 0: it is a note, and so much of the budget is taken for the record that it stands for.
    uint32_t read_bytes_max = 0;

    size_t bytes() const { return key.size() + record.size() + read_bytes_max; }
  };
  // One owner's delivery under way.
  struct Route {
    std::deque<Row> page;
    bool scanning = false;
    bool at_end = false;  // the last page was read
    std::string next;     // where the next page begins
    size_t in_flight = 0;
    bool failed = false;
    uint64_t notes = 0;  // of the owner in the hint book, when the first page was asked for
    MonotonicTime not_before;
  };

  // False: nothing can begin now, for anybody or for this owner.
  bool StartNext(OpContext& context);
  bool StartFor(OpContext& context, NodeId owner, Route& route);
  void BeginRow(OpContext& context, NodeId owner, Row row);
  void BeginScan(OpContext& context, NodeId owner, const std::string& from);
  void OnScanned(OpContext& context, NodeId owner, storage::StoreResult result);
  void RowEnded(OpContext& context, NodeId owner, size_t bytes, bool removed);

  const Setting setting_;
  std::map<NodeId, Route> routes_;
  HintAnnouncer announcer_;
};

}  // namespace eddy::node
