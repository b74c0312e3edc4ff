// The metadata of a value (model/record/metadata.h) as members of its JSON object, the same over
// HTTP, in eddyctl and in exports. Pure.
#pragma once

#include <nlohmann/json.hpp>

#include "model/record/metadata.h"

namespace eddy::insight {

// Sets "content_type" and "metadata", where the value has them.
inline void SetMetadata(const lattice::Metadata& metadata, nlohmann::ordered_json* object) {
  const lattice::Metadata::Fields fields = metadata.Shown();
  if (!fields.content_type.empty()) (*object)["content_type"] = fields.content_type;
  if (!fields.entries.empty()) (*object)["metadata"] = fields.entries;
}

}  // namespace eddy::insight
