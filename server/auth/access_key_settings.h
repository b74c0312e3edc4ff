// The rules for the settings `access_key/ID` (server/auth/authority.h).
#pragma once

#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "node/cluster/settings.h"

namespace eddy::server {

// Its user, and never its secret.
nlohmann::ordered_json ShowAccessKey(std::string_view value);

// Checks the keys that the order sets, and adds to it the removal of the keys of each user that it
// removes.
Status ReviewAccessKeys(const cluster::Settings& settings, cluster::SettingsOrder* order);

}  // namespace eddy::server
