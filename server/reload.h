// What SIGHUP changes in the configuration of a running process.
#pragma once

#include <string>

#include "base/log.h"
#include "server/config/config.h"

namespace eddy::server {

// For the log. It is a warning if some change needs a restart.
struct ReloadReport {
  LogLevel level;
  std::string text;
};

// Copies the settings that can change at run time from `read` to `running`, and leaves the others.
ReloadReport ReloadConfig(const Config& read, Config* running);

}  // namespace eddy::server
