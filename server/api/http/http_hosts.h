// The host names of this node. A web page can make its own name resolve to the node's address (DNS
// rebinding), and its scripts could then read and write here through the visitor's browser. The
// Host header has that name, so requests without a login are refused for it.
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

  // `host` with or without a port, as a Host header has it. Addresses, names without a dot and the
  // names below localhost are always known, because nobody on the internet can own them.
  bool Knows(std::string_view host) const;

 private:
  class HostsFile;

  std::vector<std::string> names_;         // in lower case
  std::shared_ptr<HostsFile> hosts_file_;  // shared by copies
};

}  // namespace eddy::server
