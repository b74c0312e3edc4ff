#include "storage/records/record_sketch.h"

#include <algorithm>
#include <utility>

#include "model/types/elements.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

std::string SketchOf(std::string_view record) {
  if (IsVoted(record) || HasChunks(record)) return {};
  // Without fields, no value has a say in the type.
  const auto decoded = HasFields(record) ? DecodeRecord(record) : DecodeOutline(record);
  if (!decoded) return {};
  const types::Elements key(*decoded, WallTime::min());
  if (key.type() == types::Type::kNone) return {};
  WallTime until = WallTime::min();
  for (const auto* element : key.All()) until = std::max(until, element->expires_at);
  until = std::min(until, key.expires_at());

  lattice::CausalContext context;
  if (const auto generation = decoded->context().LastOf(kGenerationActor); generation.last > 0) {
    context.Add(generation);
  }
  auto sketch = lattice::Record::FromParts(std::move(context), {}).value_or(lattice::Record());
  types::Elements shown(sketch, types::kScratchTerms);
  if (key.type() == types::Type::kString) {
    shown.SetString({}, until);
  } else {
    shown.Set(key.type(), {}, {}, until);
  }
  shown.Finish(&sketch);
  return EncodeRecord(sketch);
}

}  // namespace eddy::storage
