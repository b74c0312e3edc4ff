// Read repair (Dynamo, section 5) for one read. It joins the records that the replicas answer,
// knows which replicas hold less than that join, and makes the writes that bring them up to date.
// GetOp sends those writes, and decides whether its client waits for them.
//
// A place here is a node's position among the read's candidates, which include its fallback nodes.
// A plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/hash.h"
#include "model/record/record.h"
#include "node/operation.h"
#include "node/routing/staleness.h"
#include "wire/peer_message.h"

namespace eddy::node {

class ReadRepair {
 public:
  // Joins what the replica holds; empty: nothing. False: the record cannot be decoded.
  // `needs_decoding` false: the caller trusts the bytes, and uses no join() while all agree.
  bool Take(size_t place, std::string&& record, bool needs_decoding = true);
  // The replica holds a record that was taken before. Requires has_answers().
  void TakeSame(size_t place, Digest digest) { NoteHolder(place, digest == digest_); }
  // Of the record that was last passed to Take.
  Digest last_digest() const { return last_; }

  // These say nothing of a replica that has not answered.
  PlaceMask holders() const { return holders_; }
  PlaceMask needing_repair() const { return ~holders_ & ~awaited_; }
  bool HoldsJoin(size_t place) const { return (holders_ & PlaceBit(place)) != 0; }
  bool NeedsRepair(size_t place) const { return (needing_repair() & PlaceBit(place)) != 0; }

  // The write that gives the replica the join. If the read `waits`, EndRepair must follow. If not,
  // the replica counts as repaired: should the write be lost, the next read finds that.
  wire::WriteRequest BeginRepair(size_t place, const Coordination& read, bool waits);
  // `held`: the replica's previous record, if it has sent that and the client is still waiting.
  void EndRepair(size_t place, std::string held = {});
  bool AwaitsAck(size_t place) const { return (awaited_ & PlaceBit(place)) != 0; }
  bool AwaitsAnyAck() const { return awaited_ != 0; }

  bool has_answers() const { return has_answers_; }
  // The join of all answers so far.
  const std::string& encoded() const { return encoded_; }
  const lattice::Record& join() const { return *join_; }
  // Once the read is answered, and all answers so far were equal, the join is needed only if a late
  // one differs. It is then decoded again. nullopt: some have differed.
  std::optional<lattice::Record> TakeAgreedJoin() {
    return digest_ == first_ ? std::exchange(join_, std::nullopt) : std::nullopt;
  }
  // How far the first answer was behind the join.
  Staleness::Read StalenessOfFirst() const;
  // Has the processor fetch the join, which other requests have pushed out of its cache.
  void Prefetch() const;

 private:
  void NoteHolder(size_t place, bool holds_join) {
    holders_ = holds_join ? holders_ | PlaceBit(place) : holders_ & ~PlaceBit(place);
  }
  // The join only grows, so nobody who held or was sent an earlier one has the new one.
  void SetDigest(Digest digest);

  PlaceMask holders_ = ~PlaceMask{0};  // of the join, which is empty at first
  PlaceMask sent_join_ = 0;            // their last repair has the current join
  PlaceMask awaited_ = 0;              // their acknowledgement of a repair
  bool has_answers_ = false;
  // How often the join may still grow by a concurrent SET that a repair finds. Without a limit, a
  // read of a key that several nodes set all the time would never end.
  uint8_t rejoins_left_ = 3;
  std::optional<lattice::Record> join_;
  std::string encoded_;
  Digest digest_;
  Digest last_;
  Digest first_;              // of the first answer
  Timestamp first_newest_{};  // in it, once another one has differed
};

}  // namespace eddy::node
