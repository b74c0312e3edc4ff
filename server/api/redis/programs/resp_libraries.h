// The libraries of functions that FCALL calls. The members keep them among their settings, so every
// node has them, also after a restart. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/cluster/settings.h"
#include "server/api/redis/lua/lua.h"

namespace eddy::server {

// The setting of a library is called so, and then by its name.
inline constexpr std::string_view kLibraryPrefixName = "redis/library/";

struct RespLibrary {
  // It goes to the owner of the keys with each call.
  static constexpr size_t kCodeBytesMax = size_t{256} << 10;

  std::string code;  // UTF-8
  std::vector<LuaFunction> functions;
  uint64_t version = 0;  // of the setting

  // The setting's value, as JSON.
  std::string Encode() const;
  static std::optional<RespLibrary> Decode(std::string_view text);
};

class RespLibraries {
 public:
  using ByName = std::map<std::string, RespLibrary, std::less<>>;
  struct Found {
    const RespLibrary* library;
    const LuaFunction* function;
  };

  void Follow(const cluster::Settings& settings);

  const ByName& all() const { return libraries_; }
  size_t functions() const { return functions_.size(); }
  // In any case of its letters. Good until the next Follow.
  std::optional<Found> FindFunction(std::string_view name) const;
  // By the last change of the settings.
  bool WasJustDeleted(std::string_view library) const { return deleted_.contains(library); }

 private:
  ByName libraries_;
  std::map<std::string, Found> functions_;  // by their names in lower case
  std::set<std::string, std::less<>> deleted_;
};

}  // namespace eddy::server
