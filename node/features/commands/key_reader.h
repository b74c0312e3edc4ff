// Reads a key before commands run on it. This is the one place that chooses between a quorum read,
// a Paxos round for a linearizable bucket, and the own disk of a log's leader. Quorum reads of one
// event-loop iteration share a message where they can (node/features/commands/digest_read.h).
// Results arrive in Inbox::opened. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/services.h"

namespace eddy::node {

class KeyReader {
 public:
  explicit KeyReader(const Services& services) : node_(services) {}

  // Reads `read.key`. `run`: the run that asks for a chunk; 0: the read is for the key's queue.
  void Read(OpContext& context, const Coordination& read, uint64_t run = 0);
  // Likewise, by an operation of its own, which also repairs replicas that differ.
  void ReadAlone(OpContext& context, Coordination read, uint64_t run = 0);
  // Asks the other replicas again for a key whose read is under way, if that costs little. Returns
  // the id of the operation, or 0.
  uint64_t Check(OpContext& context, const Coordination& read);
  // Like Read, but the key comes back `unread` unless a quorum has the same record in memory.
  // False: it does not come back, because such a read is not possible now.
  bool ReadIfAgreed(OpContext& context, const Coordination& read, uint64_t run);
  // Whether the key was read in a term of its database's log that has ended.
  bool IsStale(const OpenedKey& opened) const;
  // The next Paxos round for the key exceeds this one, which some replica has promised.
  void Outbid(const std::string& key, uint64_t round);

  // Sends the shared reads. Must be called before the node's effects are taken.
  void Send(const Peers& peers, Effects* effects);
  // False: Send would do nothing.
  bool has_reads() const { return turn_reads_ > 0 || !unsent_.empty(); }
  // Gives every key messages of its own, so that a trace can follow them.
  void ReadSingly(bool singly) { reads_singly_ = singly; }
  bool reads_singly() const { return reads_singly_; }

 private:
  // Begins a node/features/log/cold_read.h. False: the key needs a quorum.
  bool ReadOwnDisk(OpContext& context, const Coordination& read, uint64_t run);
  // As ReadAlone, past the log. `term`: for the result.
  void ReadFromQuorum(OpContext& context, Coordination read, uint64_t run, uint64_t term);
  // Adds the key to a digest read that has not left yet, and returns its id; 0: none can take it.
  uint64_t AskDigests(OpContext& context, const Coordination& read, DigestRead::Purpose purpose);

  const Services node_;
  bool reads_singly_ = false;
  MonotonicTime disk_late_at_ = MonotonicTime::min();
  std::map<std::string, uint64_t> promised_rounds_;  // by key
  std::vector<uint64_t> unsent_;                     // digest reads of this iteration
  size_t turn_reads_ = 0;                            // in this iteration
  size_t busy_turns_ = 0;  // iterations in a row with more reads than NodeOptions::lone_reads
};

}  // namespace eddy::node
