// SIGHUP: the configuration is read again. What can change while the process runs does; what cannot
// is named, and a configuration with a mistake changes nothing.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "server/config/config_fields.h"
#include "server/process.h"
#include "server/service_manager.h"

namespace eddy::server {

namespace {

constexpr std::string_view kChangesNow[] = {"log.level", "storage.disk_reserve_percent",
                                            "doors.trust_local", "doors.insecure"};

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

void Process::Reload() {
  if (!reread_ || stage_ != Stage::kServing) return;
  TellServiceManager(fmt::format("RELOADING=1\nMONOTONIC_USEC={}", uv_hrtime() / 1000));
  ReloadCertificates();
  const Result<Config> read = reread_();
  if (!read) {
    log_->Log(LogLevel::kError, fmt::format("SIGHUP: the configuration has mistakes, and nothing "
                                            "was changed: {}",
                                            read.error().text));
    return TellServiceManager("READY=1");
  }
  std::vector<std::string> changed;
  std::vector<std::string> later;
  for (std::string& name : Differing(config_, *read)) {
    const bool now = std::ranges::find(kChangesNow, name) != std::end(kChangesNow);
    (now ? changed : later).push_back(std::move(name));
  }
  if (levels_ != nullptr && config_.log_level != read->log_level) {
    levels_->SetLeast(read->log_level);
  }
  config_.log_level = read->log_level;
  config_.disk_reserve_percent = read->disk_reserve_percent;
  config_.trust_local = read->trust_local;
  config_.insecure = read->insecure;
  authority_.TrustLocal(read->trust_local);
  authority_.ShutOutOthers(read->insecure == false);
  ReviewConnections({});
  // Above any level, since whoever has sent the signal looks for an answer.
  log_->Log(
      LogLevel::kError,
      changed.empty() && later.empty()
          ? std::string("SIGHUP: the configuration says the same as before")
          : fmt::format("SIGHUP: {}{}{}",
                        changed.empty() ? "nothing was changed"
                                        : fmt::format("changed {}", fmt::join(changed, ", ")),
                        later.empty() ? "" : "; with the next start: ", fmt::join(later, ", ")));
  TellServiceManager("READY=1");
}

}  // namespace eddy::server
