// The version of this build. The top CMakeLists.txt states it, and the build generates the
// definitions, so a new commit compiles one small file again.
#pragma once

#include <string_view>

namespace eddy {

// "0.2.0".
std::string_view Version();
// "1a2b3c4"; empty for a build outside of git.
std::string_view Commit();
// Both, as semantic versioning writes them: "0.2.0+1a2b3c4".
std::string_view FullVersion();

}  // namespace eddy
