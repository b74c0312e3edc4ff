#include "tools/chaos/chaos_machines.h"

#include <fmt/format.h>

namespace eddy::tools {

std::string ChaosNodeName(size_t node) { return fmt::format("n{}", node + 1); }

std::string ChaosZone(size_t node) { return fmt::format("z{}", node % 3 + 1); }

Status ChaosMachines::Unplug(size_t) {
  return Fail(Code::kUnsupported, "only containers can be unplugged");
}

Status ChaosMachines::Plug(size_t) {
  return Fail(Code::kUnsupported, "only containers can be unplugged");
}

}  // namespace eddy::tools
