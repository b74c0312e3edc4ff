#include "storage/hints/hint_note.h"

#include <utility>

#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

// "noted". The low half of the actor is a hash of the record, and its size.
constexpr uint64_t kNoteActorHigh = 0x6e6f746564000000;

}  // namespace

std::string HintNoteFor(std::string_view record) {
  const ActorId actor{.high = kNoteActorHigh,
                      .low = RecordDigest(record).low << 32 | static_cast<uint32_t>(record.size())};
  lattice::CausalContext context;
  context.Add({actor, 0, 1});
  return EncodeRecord(*lattice::Record::FromParts(std::move(context), {}));
}

std::optional<uint32_t> NotedBytes(std::string_view encoded) {
  if (encoded.empty() || encoded.size() > kHintNoteBytesMax || IsVoted(encoded)) {
    return std::nullopt;
  }
  const Result<lattice::Record> record = DecodeOutline(encoded);
  if (!record || record->context().intervals().size() != 1) return std::nullopt;
  const ActorId actor = record->context().intervals().begin()->actor;
  if (actor.high != kNoteActorHigh) return std::nullopt;
  return static_cast<uint32_t>(actor.low);
}

}  // namespace eddy::storage
