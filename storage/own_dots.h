// What a store knows of the dots of its own node, so that it can keep the history rule
// (model/record/record.h) and notice a twin: another node that writes as the same actor. On the
// store's thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/ids.h"
#include "model/record/record.h"
#include "storage/identity.h"

namespace eddy::storage {

class OwnDots {
 public:
  explicit OwnDots(const Lease& lease) : actor_(lease.actor), minted_(lease.begin) {}

  // Its actor is none from the finding of a twin until ChangeActor.
  lattice::Dot newest() const { return {actor_, minted_}; }
  // Since when a record is remembered that comes into being now.
  uint64_t next_counter() const { return minted_ + 1; }
  // Since when a stored record counts as remembered, if it says `since`.
  uint64_t RememberedSince(uint64_t since) const { return std::max(since, forgotten_ + 1); }

  void NoteMinted(uint64_t counter) { minted_ = std::max(minted_, counter); }
  void NoteFailedWrite() { forgotten_ = minted_; }
  // The node takes another actor when it hears of it, and the twin knows what this one has written.
  void NoteTwinOf(ActorId actor) {
    if (actor == actor_) actor_ = {};
  }
  void ChangeActor(ActorId actor) { actor_ = actor; }

 private:
  ActorId actor_;
  // No dot of ours that was executed here, in this life or an earlier one, has a greater counter.
  uint64_t minted_;
  // A write that failed was forgotten, so nothing minted up to here may be extended; puts that were
  // made before their maker heard of it say otherwise.
  uint64_t forgotten_ = 0;
};

}  // namespace eddy::storage
