// Apart from the versions of records, since clients have dots alone.
#include <fmt/format.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/types/version.h"

namespace eddy::types {

std::string VersionOf(std::span<const lattice::Dot> shown) {
  if (shown.empty()) return {};
  std::string dots;
  for (const lattice::Dot& dot : shown) {
    AppendU64(&dots, dot.actor.high);
    AppendU64(&dots, dot.actor.low);
    AppendU64(&dots, dot.counter);
  }
  return fmt::format("{:016x}", Hash64(dots));
}

}  // namespace eddy::types
