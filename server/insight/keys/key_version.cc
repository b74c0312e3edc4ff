#include "server/insight/keys/key_version.h"

#include <vector>

#include "model/types/version.h"

namespace eddy::insight {

std::string ShownVersion(const wire::ClientReply& reply, const lattice::Record* parts,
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
