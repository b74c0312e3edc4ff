// What a service manager that started this process is told of it (systemd's sd_notify(3), whose
// protocol this is): "READY=1", "STOPPING=1", "STATUS=...". Without one nobody is told.
#pragma once

#include <string>
#include <string_view>

#include "base/log.h"

namespace eddy::server {

void TellServiceManager(std::string_view state);
// For managers that go by a file; none where the path is empty.
void WritePidFile(const std::string& path, LogSink* log);
// The last thing that a node does, because scripts copy or delete its data once the file is gone.
// A file that names another process stays.
void RemovePidFile(const std::string& path);

}  // namespace eddy::server
