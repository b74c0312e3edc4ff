// The records of a PutOp that writes several of them: all that one command, transaction or script
// changes in one hash slot. The coordinator's store applies the edits as one batch, and each other
// replica gets the resulting records in one message, so a replica has all of them or none.
//
// A batch travels in several messages only if it exceeds kMessageBytesMax. A replica then counts
// once it has acknowledged them all.
//
// A full disk cannot accept the pop of a move and refuse its push. A failure between the messages
// of a batch is an unknown outcome. A large delete leaves most chunks to later batches
// (model/types/chunks/deleted_dots.h). Hinted handoff and repair copy single records, so a replica
// that missed a batch catches up key by key. Commands do not see that, because they read from a
// quorum.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "node/health/peers.h"
#include "storage/verb.h"
#include "wire/peer_message.h"

namespace eddy::node {

class BatchWrite {
 public:
  static constexpr size_t kMessageBytesMax = size_t{32} << 20;

  // Requires ascending keys.
  void Add(std::string key, storage::EditVerb edit);
  // Likewise, of a record from another region.
  void AddJoin(std::string key, std::string record);
  size_t size() const { return rows_.size(); }
  // Of the records, once they are made.
  size_t bytes() const { return bytes_; }
  const std::string& key(size_t row) const { return rows_[row].key; }
  // Once they are made. The patch may be empty.
  const std::string& record(size_t row) const { return rows_[row].record; }
  const std::string& patch(size_t row) const { return rows_[row].patch; }

  // Appends one verb for each record, otherwise like `pattern`: the edits the first time, and joins
  // of their results after that. Those store the drafts if `pattern` does.
  void AppendVerbs(const storage::StoreVerb& pattern, std::vector<storage::StoreVerb>* verbs);
  // Takes a successful result of those verbs. True: it is the last one of its stage.
  bool TakeResult(storage::StoreResult* result);

  bool IsOneMessage() const { return bytes_ <= kMessageBytesMax; }
  // Whether patches make the batch smaller. A replica that refuses them gets the records instead.
  bool SendsPatches() const;
  // The messages for these peers, otherwise like `pattern`.
  std::vector<wire::WriteRequest> MessagesTo(std::span<const PeerIndex> peers,
                                             const wire::WriteRequest& pattern, bool patches);
  // The peer has stored one message. True: it has stored them all.
  bool Acknowledged(PeerIndex peer) { return --unacknowledged_[peer] == 0; }

 private:
  struct Row {
    std::string key;
    storage::EditVerb edit;
    std::string record = {};
    std::string patch = {};  // empty: none that is smaller than the record
    uint64_t remembered_since = 0;
  };

  // In a message, with the overhead of the encoding.
  static size_t BytesOf(const Row& row) { return row.key.size() + row.record.size() + 32; }

  std::vector<Row> rows_;
  size_t applied_ = 0;
  size_t durable_ = 0;
  size_t bytes_ = 0;
  std::map<PeerIndex, size_t> unacknowledged_;
};

}  // namespace eddy::node
