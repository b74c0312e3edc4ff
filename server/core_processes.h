// The processes of a node with several cores (server/config/cores.h), as one to whoever has started
// it: one process id, one exit code, and signals for all. They start one after the other, and all
// end if one cannot. One that dies later is started again, and none outlives their parent.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/log.h"
#include "server/command_line.h"
#include "server/config/config.h"

namespace eddy::server {

// The life of one core, in a process of its own. It calls `started` once its doors are open.
using RunCore = std::function<ExitCode(unsigned core, const std::function<void()>& started)>;

// Until all have ended. Requires that this process has no other thread.
ExitCode RunCoreProcesses(const Config& config, LogSink* log, const RunCore& run);

// Where the directory has the data of more cores than are to run: what to do. May start threads.
std::optional<std::string> CoresLeftOut(const Config& config);

}  // namespace eddy::server
