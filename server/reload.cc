#include "server/reload.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "server/config/config_fields.h"

namespace eddy::server {

namespace {

constexpr std::string_view kChangesNow[] = {"log.level", "storage.disk_reserve_percent",
                                            "listeners.trust_local", "listeners.insecure"};

// "log.level", of those that differ.
std::vector<std::string> Differing(Config before, Config after) {
  std::vector<std::string> names;
  const std::vector<Section> old_sections = SectionsOf(&before);
  const std::vector<Section> new_sections = SectionsOf(&after);
  for (size_t i = 0; i < old_sections.size(); ++i) {
    for (size_t j = 0; j < old_sections[i].fields.size(); ++j) {
      const Field& field = old_sections[i].fields[j];
      if (field.show() == new_sections[i].fields[j].show()) continue;
      names.push_back(old_sections[i].name.empty()
                          ? std::string(field.key)
                          : fmt::format("{}.{}", old_sections[i].name, field.key));
    }
  }
  if (before.seeds != after.seeds) names.emplace_back("seeds");
  return names;
}

}  // namespace

ReloadReport ReloadConfig(const Config& read, Config* running) {
  std::vector<std::string> changed;
  std::vector<std::string> later;
  for (std::string& name : Differing(*running, read)) {
    const bool now = std::ranges::find(kChangesNow, name) != std::end(kChangesNow);
    (now ? changed : later).push_back(std::move(name));
  }
  running->log_level = read.log_level;
  running->disk_reserve_percent = read.disk_reserve_percent;
  running->trust_local = read.trust_local;
  running->insecure = read.insecure;
  if (changed.empty() && later.empty()) {
    return {LogLevel::kInfo, "SIGHUP: the configuration says the same as before"};
  }
  std::string text = changed.empty() ? "SIGHUP: nothing was changed"
                                     : fmt::format("SIGHUP: changed {}", fmt::join(changed, ", "));
  if (later.empty()) return {LogLevel::kInfo, std::move(text)};
  return {LogLevel::kWarning,
          fmt::format("{}; a restart is needed for: {}", text, fmt::join(later, ", "))};
}

}  // namespace eddy::server
