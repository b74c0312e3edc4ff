// Leaves one log line with a stack trace when the process dies of SIGSEGV, SIGBUS, SIGILL, SIGFPE
// or SIGABRT, which includes a failed CHECK and an uncaught exception. The process then dies of the
// same signal, so a core dump and the service manager see the real cause.
#pragma once

#include <string_view>

#include "server/runtime/log_sink.h"

namespace eddy::server {

// The line goes to standard error in the log's form. Call it on the main thread while no other
// thread runs; that thread's stack overflows are reported too. A later call replaces the name.
void LogFatalSignals(LineLog::Form form, std::string_view node);

}  // namespace eddy::server
