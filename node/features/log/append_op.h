// One vote of a replicated log (node/features/log/database_log.h). It writes the log's row together
// with the records of the previous entry. A replica stores them as one batch, or refuses them if it
// has promised a later round.
//
//   Begin ── applied by this node's store ──▶ the other replicas ──▶ a majority: Inbox::appended
//                                                 └── refuses the patches ──▶ whole records
//
// After its result it goes on until the deadline, for the replicas that have not answered. At its
// end, this node keeps the records as hints for those that have missed them. It never keeps the
// log's row, so a hint holds only what is decided.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/inline_vector.h"
#include "node/operation.h"

namespace eddy::node {

class AppendOp {
 public:
  struct Row {
    std::string key;  // encoded
    std::string record;
    std::string patch = {};          // empty: none (storage/records/record_patch.h)
    std::string from_last_row = {};  // likewise, but its base is the log's row of the last vote
    bool is_last_row = false;        // so `from_last_row` names all of its base
  };
  struct Terms {
    uint64_t op = 0;
    uint64_t epoch = 0;
    Placement placement;  // this node is one of the replicas
    MonotonicTime deadline;
    storage::Durability durability = storage::Durability::kSync;
    PlaceMask left_out = 0;      // replicas that are not asked if the others are a majority
    PlaceMask deferred = 0;      // are asked only if another one fails or is late
    PlaceMask behind = 0;        // get whole records, and these besides
    PlaceMask has_last_row = 0;  // were sent the last vote
    std::vector<Row> backlog = {};
    uint64_t minted = 0;  // as in storage::JoinVerb
  };

  // `rows`: in any order, with distinct keys of one hash slot. One of them is the log's row.
  AppendOp(Terms terms, std::vector<Row> rows);

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnStore(OpContext& context, storage::StoreResult&& result);
  bool OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return terms_.epoch; }
  // As in PutOp.
  size_t lingering_bytes() const { return has_reported_ ? bytes_ : 0; }
  void StopLingering(MonotonicTime now) { terms_.deadline = ExcusedTime::SurelyPast(now); }

 private:
  // The shortest form of the rows that a replica is expected to understand.
  enum class Form : uint8_t { kWhole, kPatch, kFromLastRow };

  const Placement& placement() const { return terms_.placement; }
  PlaceMask Self() const { return PlaceBit(placement().PlaceOf(kSelf)); }
  PlaceMask Reachable(const OpContext& context) const;
  void StoreHere(OpContext& context, bool with_patches);
  void Ask(OpContext& context, PlaceMask places);
  // Requires that all of them are behind, or none.
  void Send(OpContext& context, PlaceMask places, Form form);
  // The replica has not stored it. True: the operation has ended.
  bool Refused(OpContext& context, PlaceMask place, const Error& error);
  bool Progress(OpContext& context);
  // For those of these replicas that have not stored the records, and get them with no later vote.
  void KeepHints(OpContext& context, PlaceMask places);
  void Report(OpContext& context, std::optional<Error> error);

  Terms terms_;
  std::vector<Row> rows_;  // by key
  size_t bytes_ = 0;

  bool is_sent_ = false;
  bool has_reported_ = false;
  MonotonicTime sent_at_;
  PlaceMask asked_ = 0;  // and have not answered
  PlaceMask acked_ = 0;
  PlaceMask patched_ = 0;
  PlaceMask unasked_ = 0;  // deferred so far
  PlaceMask busy_ = 0;     // of those asked: overloaded, and asked again at `ask_again_at_`
  MonotonicTime ask_again_at_;
  MonotonicTime late_at_;
  std::vector<size_t> awaited_;  // by place: results of this store, or replies of another
  std::optional<Error> refusal_;
};

}  // namespace eddy::node
