// The two names in the configuration that 0.3 has replaced: the section [doors] is now [listeners],
// and the key `authority` is now `ca`. Every input accepts both. The admin call config.show keeps
// the former names, because clients and nodes of other versions read it. Pure.
#pragma once

#include <string_view>

namespace eddy::insight {

// Both take a section or a key, and return any other name unchanged.
constexpr std::string_view CurrentName(std::string_view name) {
  if (name == "doors") return "listeners";
  return name == "authority" ? "ca" : name;
}

constexpr std::string_view FormerName(std::string_view name) {
  if (name == "listeners") return "doors";
  return name == "ca" ? "authority" : name;
}

}  // namespace eddy::insight
