// Broken links between nodes that all run, in the words that 'eddyctl status' and the web console
// share. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "server/insight/verdict/health.h"

namespace eddy::insight {

// "the link between n1 and n3 is broken", or "n1 and n2 are cut off from n3, n4 and n5". Only ready
// nodes count, and a link is broken if either end says so. Empty if none is.
std::string SayBrokenLinks(const std::vector<NodeView>& views);

}  // namespace eddy::insight
