#include "server/config_check.h"

#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include <fmt/core.h>

#include "server/auth/first_user.h"
#include "server/config/cluster_buckets.h"
#include "server/config/database_guards.h"
#include "server/net/exposure.h"
#include "server/net/tls_gates.h"
#include "server/store/bucket_sections.h"
#include "storage/identity.h"
#include "storage/memory_engine.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::server {

namespace {

// What the node would find at its start. Null if that is unknown.
std::unique_ptr<storage::Engine> PeekAtDataDirectory(const Config& config) {
  std::error_code failed;
  // A missing default directory says nothing, because a service sets its own outside the file.
  const bool is_new = config.data_dir != Config().data_dir &&
                      !std::filesystem::exists(config.data_dir + "/CURRENT", failed) && !failed;
  if (is_new || config.engine == EngineKind::kMemory) {
    return std::make_unique<storage::MemoryEngine>();
  }
  auto engine = storage::RocksEngine::OpenToPeek(config.data_dir);
  if (!engine || !storage::PeekIdentity(engine->get())) return nullptr;
  return *std::move(engine);
}

}  // namespace

ConfigFindings CheckConfigBeforeStart(const Config& config) {
  ConfigFindings found;
  const auto check = [&](const Status& ok) {
    if (!ok) found.errors.push_back({"", ok.error().text});
  };
  const auto warn = [&](const std::optional<std::string>& warning) {
    if (warning) found.warnings.push_back(*warning);
  };
  const auto warn_unchecked = [&](std::string_view condition) {
    warn(fmt::format(
        "the node will not start if {}. To check that, run 'eddyd --check-config --config FILE "
        "--data-dir DIR' as the owner of its data directory",
        condition));
  };
  check(CheckTlsFiles(config));
  check(FirstUser().Load(config));
  warn(WarnOfLostLogs(config));

  const std::unique_ptr<storage::Engine> engine = PeekAtDataDirectory(config);
  Authority authority([] { return Now{}; }, config.trust_local);
  Exposure exposure(&config, &authority);
  check(exposure.CheckStart(engine.get()));
  if (engine != nullptr) {
    if (exposure.NeedsStoredUsers()) warn(exposure.WarnOfShutOutClients());
    check(CheckBucketSections(config, engine.get()));
    return found;
  }
  if (exposure.NeedsStoredUsers()) warn_unchecked("its cluster lets clients in without a login");
  if (!BucketSettingsOf(config).empty()) {
    warn_unchecked("it is a member, and its bucket properties were edited since its last start");
  }
  return found;
}

}  // namespace eddy::server
