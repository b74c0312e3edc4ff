// The rules for the settings `access_key/ID` (server/auth/authority.h).
#pragma once

#include <cstdint>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "node/cluster/settings.h"

namespace eddy::server {

// Its user, and never its secret.
nlohmann::ordered_json ShowAccessKey(std::string_view value);

// Checks the keys that the order sets, and adds to it the removal of the keys of each user that it
// removes. `common_format`: the newest disk format that all members can read.
Status ReviewAccessKeys(const cluster::Settings& settings, uint32_t common_format,
                        cluster::SettingsOrder* order);

}  // namespace eddy::server
