#include "server/service_manager.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <fstream>

#include <fmt/core.h>

namespace eddy::server {

void TellServiceManager(std::string_view state) {
  const char* const given = std::getenv("NOTIFY_SOCKET");
  if (given == nullptr) return;
  const std::string_view path = given;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(address.sun_path)) return;
  std::ranges::copy(path, address.sun_path);
  // Of the abstract kind, which no file system has.
  if (path[0] == '@') address.sun_path[0] = '\0';
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  // A manager that has gone away needs to know nothing.
  static_cast<void>(sendto(fd, state.data(), state.size(), MSG_NOSIGNAL | MSG_DONTWAIT,
                           reinterpret_cast<const sockaddr*>(&address), size));
  close(fd);
}

void WritePidFile(const std::string& path, LogSink* log) {
  if (path.empty()) return;
  const std::string fresh = path + ".new";
  std::ofstream file(fresh);
  file << getpid() << '\n';
  file.close();
  chmod(fresh.c_str(), 0644);  // for monitoring by other users
  if (!file || rename(fresh.c_str(), path.c_str()) != 0) {
    log->Log(LogLevel::kWarning, fmt::format("the pid file {} cannot be written; continuing "
                                             "without it. Check the permissions of its directory",
                                             path));
  }
}

void RemovePidFile(const std::string& path) {
  pid_t named = 0;
  if (std::ifstream(path) >> named && named == getpid()) unlink(path.c_str());
}

}  // namespace eddy::server
