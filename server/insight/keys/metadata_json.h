// The metadata of a value (model/record/metadata.h) as members of its JSON object, the same over
// HTTP, in eddyctl and in exports. Pure.
#pragma once

#include <nlohmann/json.hpp>

#include "model/record/metadata.h"

namespace eddy::insight {

// Sets "content_type", "metadata" and "index", where the value has them.
inline void SetMetadata(const lattice::Metadata& metadata, nlohmann::ordered_json* object) {
  const lattice::Metadata::Fields fields = metadata.Shown();
  if (!fields.content_type.empty()) (*object)["content_type"] = fields.content_type;
  if (!fields.entries.empty()) (*object)["metadata"] = fields.entries;
  for (const auto& term : fields.terms) (*object)["index"][term.index].push_back(term.term);
}

// Reads the member "index": for each index a term, or a list of them. False: it has another form.
inline bool ReadTerms(const nlohmann::ordered_json& index, lattice::Metadata::Fields* fields) {
  if (!index.is_object()) return false;
  for (const auto& [name, terms] : index.items()) {
    if (!terms.is_string() && !terms.is_array()) return false;
    for (const auto& term : terms) {
      if (!term.is_string()) return false;
      fields->terms.insert({.index = name, .term = term.get<std::string>()});
    }
  }
  return true;
}

}  // namespace eddy::insight
