// A page of the chunks of one large collection (model/types/chunks/chunks.h), as a quorum of its
// owners holds them: this node brings its own records, the others say with digests whether they
// hold the same. What differs has to be read by itself. Only owners are asked, and not who stands
// in for them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/operation.h"
#include "node/upkeep/segment.h"
#include "wire/peer_message.h"

namespace eddy::node {

struct ChunkPage {
  uint64_t program = 0;  // that has asked
  std::string key;       // encoded: that of the collection
  // By chunk; nullopt: the owners differ. Where summaries were wanted, some or all are such
  // (model/types/chunks/chunk_summary.h).
  std::map<std::string, std::optional<std::string>> records = {};
  std::string next = {};  // the first chunk behind it; empty: that was the last page
  std::optional<Error> error = {};
};

class ChunkScan {
 public:
  enum class Wants : uint8_t { kRecords, kSummaries };

  // `from`: the first chunk. `n`: how many replicas the bucket has.
  ChunkScan(Coordination coordination, std::string from, Wants wants, ReplicaCount n,
            unsigned partition_bits);

  // True from any of these: it has ended.
  bool Begin(OpContext& context);
  bool OnStore(OpContext& context, storage::StoreResult result);
  bool OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return coordination_.epoch; }

 private:
  static constexpr uint32_t kRowsMax = wire::kSegmentRowsMax;

  struct Owner {
    PeerIndex peer;
    bool asked = false;
    bool answered = false;
  };
  // What the owners that have answered hold in one place.
  struct Row {
    Digest digest;
    size_t holders = 0;  // of just that
    std::optional<std::string> record = {};
  };

  bool AskEnough(OpContext& context);
  bool Answered(OpContext& context, PeerIndex peer, const std::string& next);
  // If enough have answered.
  bool Finish(OpContext& context);
  void Take(const std::string& key, const Digest& digest, std::optional<std::string> record);
  // An owner with too many scans under way is asked again at the next tick, and one that is being
  // repaired is left out.
  bool Refused(OpContext& context, PeerIndex peer, Error error);
  bool Fail(OpContext& context, Error error);

  Coordination coordination_;
  Wants wants_;
  Segment segment_;
  std::vector<Owner> owners_;
  std::map<std::string, Row> rows_;  // by encoded key
  std::string horizon_;  // from here on somebody has not said what he holds; empty: all have
};

}  // namespace eddy::node
