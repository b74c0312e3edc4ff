// The version of a key (model/types/version.h) that a reader was shown, for whoever makes a write
// depend on it. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "model/record/record.h"
#include "model/types/version.h"
#include "wire/client_message.h"

namespace eddy::insight {

// `parts`: the record that came as the reply's result; null: none did. Empty: there is no key, or
// the reply says too little, since it has left values out.
// Inline, because every HTTP read calls it, and this library is compiled with little optimisation.
inline std::string ShownVersion(const wire::ClientReply& reply, const lattice::Record* parts,
                                WallTime now) {
  if (parts != nullptr) return types::VersionOf(*parts, reply.ReadTimeOr(now), true);
  std::vector<lattice::Dot> dots;
  for (const wire::ShownSibling& sibling : reply.siblings) {
    // It may stand for a collection, which has more.
    if (sibling.left_out_bytes) return {};
    dots.push_back(sibling.dot);
  }
  return types::VersionOf(dots);
}

}  // namespace eddy::insight
