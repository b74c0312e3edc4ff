#include "server/api/redis/programs/resp_libraries.h"

#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/text.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

std::string RespLibrary::Encode() const {
  Json json = {{"functions", Json::array()}, {"code", code}};
  for (const LuaFunction& each : functions) {
    json["functions"].push_back(
        {{"name", each.name}, {"description", each.description}, {"flags", each.flags}});
  }
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::optional<RespLibrary> RespLibrary::Decode(std::string_view text) {
  try {
    const Json json = Json::parse(text);
    RespLibrary library;
    json.at("code").get_to(library.code);
    for (const Json& each : json.at("functions")) {
      LuaFunction& function = library.functions.emplace_back();
      each.at("name").get_to(function.name);
      each.at("description").get_to(function.description);
      each.at("flags").get_to(function.flags);
    }
    return library;
  } catch (const Json::exception&) {
    return std::nullopt;
  }
}

void RespLibraries::Follow(const cluster::Settings& settings) {
  functions_.clear();
  libraries_.clear();
  deleted_.clear();
  const auto& values = settings.values();
  for (auto at = values.lower_bound(kLibraryPrefixName);
       at != values.end() && at->first.starts_with(kLibraryPrefixName); ++at) {
    auto decoded = RespLibrary::Decode(at->second.text);
    if (!decoded) continue;
    RespLibrary& library = libraries_[at->first.substr(kLibraryPrefixName.size())];
    library = *std::move(decoded);
    library.version = at->second.version;
    for (const LuaFunction& function : library.functions) {
      functions_.emplace(LowerCase(function.name), Found{&library, &function});
    }
  }
  if (settings.made().empty()) return;
  for (const cluster::SettingsChange& change : settings.made().back().order.changes) {
    if (change.value || !change.name.starts_with(kLibraryPrefixName)) continue;
    deleted_.insert(change.name.substr(kLibraryPrefixName.size()));
  }
}

std::optional<RespLibraries::Found> RespLibraries::FindFunction(std::string_view name) const {
  const auto found = functions_.find(LowerCase(name));
  return found == functions_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace eddy::server
