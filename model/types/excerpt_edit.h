// A command on a record of which it decodes only what it reaches for (model/types/reach.h).
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "model/record/excerpt.h"
#include "model/types/elements.h"

namespace eddy::types {

// Answers and changes exactly what Edit (model/types/command.h) would of the whole record. Requires
// an excerpt of which no element was read, or all.
std::string EditExcerpt(std::span<const std::string_view> words, const EditTerms& terms,
                        lattice::Excerpt* excerpt);

}  // namespace eddy::types
