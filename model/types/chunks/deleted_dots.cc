#include "model/types/chunks/deleted_dots.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::types {

namespace {

// The high half of a note's actor is its kind, then the hash of the actor that it speaks of. The
// low half is 0, which no node's actor has.
constexpr unsigned kNotedActorBits = 48;
constexpr uint64_t kNotedActorMask = (uint64_t{1} << kNotedActorBits) - 1;
constexpr uint64_t kDeleteNoteKind = 0xde00;
constexpr uint64_t kSweepNoteKind = 0xdf00;  // plus the region

uint64_t HashOfNotedActor(ActorId actor) {
  std::string bytes;
  AppendU64(&bytes, actor.high);
  AppendU64(&bytes, actor.low);
  return Hash64(bytes) & kNotedActorMask;
}

ActorId ActorOfNote(uint64_t kind, uint64_t hash) {
  return {.high = kind << kNotedActorBits | hash, .low = 0};
}

lattice::CausalContext NoteOfKind(uint64_t kind, const std::map<uint64_t, uint64_t>& counters) {
  lattice::CausalContext note;
  for (const auto& [hash, last] : counters) note.Add({ActorOfNote(kind, hash), 0, last});
  return note;
}

}  // namespace

DeletedDots DeletedDots::NotedIn(const lattice::CausalContext& own) {
  DeletedDots dots;
  for (const auto& [actor, after, last] : own.intervals()) {
    if (actor.low == 0 && actor.high >> kNotedActorBits == kDeleteNoteKind) {
      dots.last_[actor.high & kNotedActorMask] = last;
    }
  }
  return dots;
}

DeletedDots DeletedDots::UnsweptIn(const lattice::CausalContext& own, uint8_t region) {
  DeletedDots dots = NotedIn(own);
  std::erase_if(dots.last_, [&](const auto& noted) {
    return own.LastOf(ActorOfNote(kSweepNoteKind + region, noted.first)).last >= noted.second;
  });
  return dots;
}

void DeletedDots::Add(const lattice::Dot& dot) {
  uint64_t& last = last_[HashOfNotedActor(dot.actor)];
  last = std::max(last, dot.counter);
}

void DeletedDots::Join(const DeletedDots& other) {
  for (const auto& [hash, last] : other.last_) last_[hash] = std::max(last_[hash], last);
}

bool DeletedDots::RemoveFrom(lattice::Record* chunk) const {
  const std::vector<lattice::Sibling>& siblings = chunk->siblings();
  std::vector<size_t> places;
  auto noted = last_.end();
  for (size_t place = 0; place < siblings.size(); ++place) {
    const lattice::Dot& dot = siblings[place].dot;
    if (place == 0 || dot.actor != siblings[place - 1].dot.actor) {
      noted = last_.find(HashOfNotedActor(dot.actor));
    }
    if (noted != last_.end() && dot.counter <= noted->second) places.push_back(place);
  }
  chunk->Edit({}, places, {});
  return !places.empty();
}

lattice::CausalContext DeletedDots::NoteOfDelete() const {
  return NoteOfKind(kDeleteNoteKind, last_);
}

lattice::CausalContext DeletedDots::NoteOfSweep(uint8_t region) const {
  return NoteOfKind(kSweepNoteKind + region, last_);
}

}  // namespace eddy::types
