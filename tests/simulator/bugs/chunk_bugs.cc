#include "tests/simulator/bugs/chunk_bugs.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "model/types/chunks/chunk_edit.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"
#include "model/types/chunks/deleted_dots.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

void LeaveOutDeleteNote(std::string* encoded) {
  const lattice::Record record = *storage::DecodeRecord(*encoded);
  const auto note = types::DeletedDots::NotedIn(record.context()).NoteOfDelete();
  lattice::CausalContext context;
  for (const lattice::Interval& interval : record.context().intervals()) {
    if (note.LastOf(interval.actor).last == 0) context.Add(interval);
  }
  *encoded = storage::EncodeRecord(
      *lattice::Record::FromParts(std::move(context), record.siblings(), record.marks()));
}

void AddSweepNote(std::string* encoded) {
  lattice::Record record = *storage::DecodeRecord(*encoded);
  const auto note = types::DeletedDots::NotedIn(record.context()).NoteOfSweep(0);
  record.Join(*lattice::Record::FromParts(note, {}));
  *encoded = storage::EncodeRecord(record);
}

// `own`, in which each element that the edit leaves there, and that a chunk holds too, has a new
// dot.
template <class IsInChunk>
lattice::Record WithCopiesOfDoubles(lattice::Record own, const storage::EditVerb& edit,
                                    ActorId copier, IsInChunk is_in_chunk) {
  lattice::Excerpt edited(own);
  types::EditChunk(edit.words.unpacked(), edit.terms, &edited);
  std::vector<size_t> places;
  std::vector<lattice::Sibling> copies;
  for (size_t place = 0; place < own.siblings().size(); ++place) {
    const lattice::Sibling& sibling = own.siblings()[place];
    const bool stays = std::ranges::count(edited.record().siblings(), sibling) > 0;
    if (!stays || !types::HasName(sibling) || !is_in_chunk(sibling)) continue;
    places.push_back(place);
    lattice::Sibling& copy = copies.emplace_back(sibling);
    copy.dot = {copier, copies.size()};
    if (copy.chain != 0) copy.chain = copy.dot.counter;
  }
  own.Edit({.actor = copier, .history = {}}, places, std::move(copies));
  return own;
}

// Whether the edit drops increments from `own`, and adds no element.
bool OnlyDropsIncrements(const lattice::Record& own, const storage::EditVerb& edit) {
  lattice::Excerpt edited(own);
  types::EditChunk(edit.words.unpacked(), edit.terms, &edited);
  const auto count = [](const lattice::Record& record, bool increments) {
    return std::ranges::count_if(record.siblings(), [&](const lattice::Sibling& sibling) {
      return types::HasName(sibling) && (sibling.chain != 0) == increments;
    });
  };
  return count(edited.record(), true) < count(own, true) &&
         count(edited.record(), false) == count(own, false);
}

}  // namespace

void PlantInChunkEdit(PlantedBug bug,
                      const std::function<std::string(const std::string&)>& record_of,
                      Random* random, storage::StoreVerb* verb) {
  if (bug == PlantedBug::kDeleteBeginsHere) {
    auto* const remove = std::get_if<storage::DeleteVerb>(&verb->action);
    const auto stored = storage::DecodeRecord(record_of(verb->key));
    if (remove != nullptr && !remove->seen && stored) remove->seen = stored->context();
    return;
  }
  auto* const edit = std::get_if<storage::EditVerb>(&verb->action);
  if (edit == nullptr || edit->round || edit->others.empty() ||
      edit->words.unpacked().front() != types::kChunkEdit || !storage::ChunkIn(verb->key).empty()) {
    return;
  }
  std::string& own = edit->others.front();
  if (bug == PlantedBug::kDeleteInSteps) return LeaveOutDeleteNote(&own);
  if (bug == PlantedBug::kSweepEndsEarly) return AddSweepNote(&own);
  if (bug == PlantedBug::kExpiredChunkAlone) {
    if (OnlyDropsIncrements(*storage::DecodeRecord(own), *edit)) {
      edit->words = types::PackChunkEdit({});
    }
    return;
  }
  const auto is_in_chunk = [&](const lattice::Sibling& element) {
    const std::string key =
        storage::KeyOfChunk(verb->key, types::ChunkOf(types::NameIn(element), 1));
    const lattice::Record chunk = storage::DecodeRecord(record_of(key)).value_or(lattice::Record());
    return std::ranges::count(chunk.siblings(), element.field, &lattice::Sibling::field) > 0;
  };
  own = storage::EncodeRecord(WithCopiesOfDoubles(*storage::DecodeRecord(own), *edit,
                                                  random->NextId<ActorId>(), is_in_chunk));
}

}  // namespace eddy::sim
