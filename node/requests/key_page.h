// A page of the keys of a bucket, as all owners together hold them: what SCAN walks. Keys come in
// the order of the ring, which is that of their hashes, and the cursor is a place on it: good at
// every node, and whatever happens to the layouts meanwhile.
//
//   cursor ─▶ its partition ─▶ r owners list what they hold from there ─▶ the keys that any of
//                              them names, as far as all lists have come
//
// A page may list deleted and expired keys, so the caller reads each key to see whether it exists.
// If all r replicas hold the same small record and this node is one of them, the page can name the
// key's type instead. A key that exists from the first page to the last is in one of the pages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "node/upkeep/errand.h"
#include "node/upkeep/segment.h"

namespace eddy::node {

// The cursor from which the key with this token is listed.
uint64_t ListCursorAt(uint64_t token);

class KeyPage final : public Errand {
 public:
  KeyPage(const Activity::Setting& setting, const Origin& origin, std::string bucket,
          const wire::QuorumOptions& quorum, const wire::ListAction& action, MonotonicTime deadline)
      : setting_(setting),
        origin_(origin),
        bucket_(std::move(bucket)),
        quorum_(quorum),
        action_(action),
        deadline_(deadline) {}

  Progress Begin(OpContext& context);
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) override;
  Progress OnPeerDown(OpContext& context, PeerIndex peer) override;
  Progress OnTick(OpContext& context) override;
  bool GoesOn() const override { return true; }

 private:
  struct Owner {
    PeerIndex peer;
    bool asked = false;
    bool answered = false;
  };
  struct Row {
    std::string key;  // of the record
    Digest digest;
    std::string_view type = {};  // empty: not known to exist
    bool is_deleted = false;
    size_t holders = 1;  // of a record with that digest
  };

  uint32_t rows_max() const;
  // Asks as many owners as are lacking.
  Progress AskEnough(OpContext& context);
  Progress Take(OpContext& context, PeerIndex from, std::vector<Row> rows, const std::string& next);
  // An owner with too many scans under way is asked again at the next tick.
  Progress Refused(OpContext& context, PeerIndex peer, Error error);
  Progress Fail(OpContext& context, Error error);
  // Sorts the rows, and leaves one for each key of the bucket.
  void MergeRows();
  Progress Finish(OpContext& context);

  const Activity::Setting& setting_;
  const Origin origin_;
  const std::string bucket_;
  const wire::QuorumOptions quorum_;
  const wire::ListAction action_;
  const MonotonicTime deadline_;

  Segment segment_;
  size_t needed_ = 0;
  std::vector<Owner> owners_;
  std::vector<Row> rows_;  // of all answers
  std::string horizon_;    // the least at which some page ended; empty: none before the end
};

}  // namespace eddy::node
