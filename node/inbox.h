// What quorum operations hand to the classes of node/features/commands. An operation never calls
// them: it leaves its result here, and the node passes the results on when the operation's
// handler has returned (Commands::Advance).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/operation.h"
#include "node/routing/internal_commands.h"
#include "node/routing/routing_state.h"
#include "wire/client_message.h"

namespace eddy::node {

// A request that turned out to be about a collection with chunks, which only its leader can serve.
struct LargeRequest {
  Coordination coordination;
  wire::GetAction look = {};
  // Not empty: a packed command that repeats on all chunks what was done to the key's own record.
  std::string words = {};
  // What a quorum holds of the key's own record, encoded. Empty: it has to be read.
  std::string record = {};
};

// A page of the chunks of one large collection (node/features/listing/chunk_page.h).
struct ChunkPage {
  uint64_t program = 0;  // that has asked
  std::string key;       // encoded: that of the collection
  // By chunk; nullopt: the replicas differ. Where summaries were wanted, some or all are such
  // (model/types/chunks/chunk_summary.h).
  std::map<std::string, std::optional<std::string>> records = {};
  std::string next = {};  // the first chunk behind it; empty: that was the last page
  std::optional<Error> error = {};
};

// A forwarded write with a wire::CommandId whose leader has failed before it answered.
struct LostWrite {
  ParkedWrite write;
  PeerIndex leader;
  MonotonicTime sent_at;
};

// The answer to a write that its own region has stored.
struct LocalAnswer {
  Origin origin;
  wire::ClientReply reply;
  // Set: another node has coordinated it, in this region.
  std::optional<ring::RegionId> stored_in = {};
};

// A record that another region lacks, found by a comparison (node/anti_entropy/sync_exchange.h).
struct MissingAbroad {
  ring::RegionId region;
  std::string key;
  uint64_t exchange = 0;
};

// A key of a linearizable bucket at which a read has met a change that may or may not come to be,
// or a transaction's lock.
struct Unsettled {
  std::string key;          // encoded
  uint64_t promised = 0;    // the number of the round that somebody was promised since
  std::string holder = {};  // or the transaction that holds the key
};

// The end of a vote of a replicated log (node/features/log/append_op.h).
struct AppendResult {
  uint64_t op = 0;
  std::optional<Error> error = {};
  bool may_be_stored = false;  // despite the error
  uint8_t needed = 0;
  uint8_t answered = 0;
  PlaceMask acked = 0;  // with this node, which has applied it first
};

struct Inbox {
  std::vector<AppendResult> appended;
  std::vector<OpenedKey> opened;
  std::vector<EndedPart> parts;
  std::vector<LargeRequest> large;
  std::vector<ChunkPage> pages;
  std::vector<Unsettled> unsettled;  // wait for the next tick
  // Likewise: the encoded keys of logs for which a replica has promised a later round.
  std::vector<std::string> superseded_logs;
  // For node/features/leaders/resender.h.
  std::vector<LostWrite> lost;
  std::vector<wire::PeerMessage> to_self;
  // For node/features/regions/regions.h.
  std::vector<LocalAnswer> await_regions;
  std::vector<EndedPart> relayed;
  std::vector<MissingAbroad> missing_abroad;

  bool HasResends() const { return !lost.empty() || !to_self.empty(); }
  bool HasResults() const {
    return !opened.empty() || !parts.empty() || !large.empty() || !pages.empty() ||
           !appended.empty();
  }
};

}  // namespace eddy::node
