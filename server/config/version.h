// The program's name and version, as hellos, logs and --version show it.
#pragma once

#include <string>

#include "base/version.h"

namespace eddy::server {

// "eddyd 0.2.0+1a2b3c4".
inline std::string Software() { return "eddyd " + std::string(FullVersion()); }

}  // namespace eddy::server
