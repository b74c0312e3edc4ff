// A page of a range of rows in one partition, as a read quorum holds them. It serves
// the keys of a bucket (key_list.h), the chunks of a collection (chunk_page.h), the items of a
// table (item_list.h) and the rows of a key (row_list.h).
//
//   one replica lists records, the others digests ─▶ the rows that any of them has, as far as the
//                                                    shortest list goes
//
// A row on which the replicas do not agree has to be read by itself. Fallback nodes are not asked,
// because they have nothing that was there before. Part of the node, on its thread.
//
// For a table, a range with such a row is listed once more, because the replicas have listed at
// different times, and a reader of an event log could otherwise see event 8 without event 7.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/operation.h"
#include "node/routing/replica_count.h"
#include "wire/peer_message.h"

namespace eddy::node {

class RangePage {
 public:
  enum class Kind : uint8_t {
    kKeys,
    kTypedKeys,
    kChunks,
    kChunkSummaries,
    kItems,
    kEntries,
    kRecords,
    kRows,
    // Unlike rows, they are listed with their tombstones (server/api/rows/index_reader.h).
    kRowEntries,
  };
  // Bounds as in storage::ScanVerb.
  struct Range {
    Kind kind = Kind::kKeys;
    std::string from;
    std::string end;
    uint32_t rows_max = wire::kSegmentRowsMax;  // of each replica's list
    bool descends = false;
    bool asks_everyone = false;
    uint64_t generation = 0;   // as in wire::ListAction
    WallTime log_time = {};    // likewise
    std::string prefix = {};   // likewise
    bool all_records = false;  // likewise
    bool values = true;        // as in wire::RangeAction
  };
  struct Row {
    std::string key;
    Digest digest;
    std::optional<std::string> record = {};  // if a replica has sent it
    bool is_agreed = false;                  // all that have answered hold the same
  };
  struct Listing {
    std::vector<Row> rows;  // in the direction of the range
    std::string horizon;    // the first key that some replica has left out; empty: none has
    uint8_t replicas = 0;   // that have answered
  };

  // `replicas`: of the coordination's bucket.
  RangePage(Coordination coordination, Range range, ReplicaCount replicas, unsigned partition_bits);

  // True from any of these: it has ended.
  bool Begin(OpContext& context);
  bool OnStore(OpContext& context, storage::StoreResult result);
  bool OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return coordination_.epoch; }

 private:
  bool IsOfChunks() const {
    return range_.kind == Kind::kChunks || range_.kind == Kind::kChunkSummaries;
  }
  bool MakesChunkPage() const { return IsOfChunks() || range_.kind == Kind::kRecords; }
  bool IsOfTable() const { return range_.kind == Kind::kItems || range_.kind == Kind::kEntries; }
  bool IsOfRows() const { return range_.kind == Kind::kRows || range_.kind == Kind::kRowEntries; }
  // Whether replicas list exactly the range, and one of them sends its records.
  bool IsStrict() const { return IsOfTable() || IsOfRows(); }
  // A replica that omits a row disagrees with one that lists it, so that tombstones need not
  // travel.
  bool SkipsDead() const { return range_.kind == Kind::kRows && !coordination_.one_order; }
  // Whether these primary replicas may answer for a quorum, because fallback nodes would make up
  // the rest of it for a read of one key. They have every row that was written on this side.
  bool MayAnswerAlone(const OpContext& context, PlaceMask places) const;
  bool Precedes(const std::string& a, const std::string& b) const {
    return range_.descends ? b < a : a < b;
  }
  // The places of the lists in which those are no quorum yet; none: they suffice.
  PlaceMask Lacking(PlaceMask places) const;
  // Asks until those that are counted on would suffice. False: too few can be reached.
  bool AskEnough(OpContext& context);
  void Ask(OpContext& context, size_t place);
  // The place of a replica whose list is awaited.
  std::optional<size_t> AwaitedPlaceOf(PeerIndex peer) const;
  bool Take(OpContext& context, size_t place, std::vector<Row> rows, std::string next);
  bool Refused(OpContext& context, size_t place, Error error);
  // Whether another replica may be asked in place of a late one.
  bool MayHedge() const;
  bool Continue(OpContext& context);
  bool Finish(OpContext& context);
  bool Fail(OpContext& context, Error error);

  Coordination coordination_;
  Range range_;
  ReplicaCount replicas_;
  unsigned partition_bits_;

  // Places of the placement. One that is late stays asked, but is not counted on.
  PlaceMask asked_ = 0;
  PlaceMask late_ = 0;
  PlaceMask answered_ = 0;
  PlaceMask failed_ = 0;
  PlaceMask with_records_ = 0;
  bool was_refused_ = false;  // by a replica that is damaged, or knows a newer layout
  MonotonicTime asked_at_;
  Listing listing_;
  size_t earlier_rows_ = 0;  // of `listing_`: from an earlier round, and final
};

}  // namespace eddy::node
