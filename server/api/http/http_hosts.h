// By which names a door on loopback is called. Its machine's browsers reach it, and a web page may
// have its own name point to 127.0.0.1: its scripts would then read and write here as if this were
// the server that they came from. The request's Host has that name, and by it they are refused.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::server {

class HttpHosts {
 public:
  // `names`: the node's own. `hosts_file`: where the machine keeps names; it is read now, and
  // again on another thread after a request for a name that is not known otherwise.
  explicit HttpHosts(std::vector<std::string> names, std::string hosts_file = "/etc/hosts");

  // `host` with or without a port, as a Host header has it. Addresses are always known, since
  // nobody can make them point elsewhere, and so are localhost and the names below it.
  bool Knows(std::string_view host) const;

 private:
  class HostsFile;

  std::vector<std::string> names_;         // in lower case
  std::shared_ptr<HostsFile> hosts_file_;  // shared by copies
};

// A value that lists names, separated by commas and spaces.
std::vector<std::string> SplitNames(std::string_view text);

}  // namespace eddy::server
