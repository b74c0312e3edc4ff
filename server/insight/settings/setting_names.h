// Two former names in the configuration: the section [doors] is now [listeners], and the key
// `authority` is now `ca`. A node refuses them and names the replacement. Nodes of the previous
// release still report them in config.show. Pure.
#pragma once

#include <string_view>

namespace eddy::insight {

// Takes a section or a key, and returns any other name unchanged.
constexpr std::string_view CurrentName(std::string_view name) {
  if (name == "doors") return "listeners";
  return name == "authority" ? "ca" : name;
}

}  // namespace eddy::insight
