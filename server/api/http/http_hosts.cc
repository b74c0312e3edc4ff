#include "server/api/http/http_hosts.h"

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>
#include <utility>

#include "base/text/text.h"
#include "server/api/http/http_message.h"
#include "server/net/socket_address.h"
#include "server/runtime/clock.h"
#include "server/runtime/detached_call.h"

namespace eddy::server {

namespace {

// Without the port, the brackets of an IPv6 address, and a dot that ends a full name.
std::string NameOf(std::string_view host) {
  if (host.starts_with('[')) return std::string(host.substr(1, host.find(']') - 1));
  host = host.substr(0, host.find(':'));
  if (host.ends_with('.')) host.remove_suffix(1);
  return LowerCase(host);
}

}  // namespace

class HttpHosts::HostsFile {
 public:
  explicit HostsFile(std::string path) : path_(std::move(path)), names_(Read(path_)) {}

  bool Has(const std::string& name) {
    if (HasReturned(reading_)) names_ = reading_.get();
    if (!reading_.valid() && Moment() >= read_again_at_) {
      read_again_at_ = Moment() + std::chrono::seconds(1);
      reading_ = CallDetached([path = path_] { return Read(path); });
    }
    return names_.contains(name);
  }

 private:
  static std::set<std::string> Read(const std::string& path) {
    std::set<std::string> names;
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
      std::istringstream words(line.substr(0, line.find('#')));
      std::string word;
      words >> word;  // the address
      while (words >> word) names.insert(LowerCase(word));
    }
    return names;
  }

  const std::string path_;
  std::set<std::string> names_;
  std::future<std::set<std::string>> reading_;
  MonotonicTime read_again_at_;
};

HttpHosts::HttpHosts(std::vector<std::string> names, std::string hosts_file)
    : names_(std::move(names)), hosts_file_(std::make_shared<HostsFile>(std::move(hosts_file))) {
  for (std::string& name : names_) name = LowerCase(name);
}

bool HttpHosts::Knows(std::string_view host) const {
  const std::string name = NameOf(host);
  sockaddr_storage address{};
  return !host.contains('.') || name == "localhost" || name.ends_with(".localhost") ||
         NumericAddress(name, 0, &address) || std::ranges::find(names_, name) != names_.end() ||
         hosts_file_->Has(name);
}

}  // namespace eddy::server
