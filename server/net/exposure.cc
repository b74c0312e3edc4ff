#include "server/net/exposure.h"

#include <uv.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "node/cluster/settings_book.h"
#include "ring/layout_history.h"
#include "server/net/socket_address.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

constexpr std::string_view kFirstUser =
    "user set admin on allkeys allchannels allcommands --new-password";

// As a client's address begins ("10.0.0.1:4711", "[fd00::1]:4711").
std::set<std::string, std::less<>> AddressesOfMachine() {
  uv_interface_address_t* interfaces = nullptr;
  int count = 0;
  if (uv_interface_addresses(&interfaces, &count) != 0) return {};
  std::set<std::string, std::less<>> addresses;
  for (int i = 0; i < count; ++i) {
    char text[INET6_ADDRSTRLEN];
    const auto* const address = reinterpret_cast<const sockaddr*>(&interfaces[i].address);
    if (uv_ip_name(address, text, sizeof(text)) != 0) continue;
    addresses.insert(address->sa_family == AF_INET6 ? fmt::format("[{}]", text) : text);
  }
  uv_free_interface_addresses(interfaces, count);
  return addresses;
}

// eddyctl as it reaches the node from its own machine.
std::string CommandFor(const Config& config) {
  const bool anywhere = config.listen == "0.0.0.0" || config.listen == "::";
  if (anywhere && config.native == 7400) return "eddyctl";
  const std::string host = anywhere ? "127.0.0.1" : config.listen;
  if (config.native == 7400) return fmt::format("eddyctl --node {}", host);
  const bool is_ipv6 = host.contains(':');
  return fmt::format("eddyctl --node {}{}{}:{}", is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "",
                     config.native);
}

// What an operator does to secure a node, in this order.
struct SecuringSteps {
  std::vector<std::string> before_start;
  std::vector<std::string> variables;
  std::vector<std::string> after_start;
};

void AddCertificateSteps(const Config& config, SecuringSteps* steps) {
  steps->before_start = {
      fmt::format("'eddyctl cert ca --of {}', once for the cluster", config.cluster),
      fmt::format("'eddyctl cert node {} --of {} --host {}', beside that ca.key, and likewise for "
                  "each other node",
                  config.name, config.cluster, config.host)};
  steps->variables = {"EDDY_TLS_PEERS=require", "EDDY_TLS_CLIENTS=accept", "EDDY_TLS_CA=ca.crt",
                      fmt::format("EDDY_TLS_CERTIFICATE={}.crt", config.name),
                      fmt::format("EDDY_TLS_KEY={}.key", config.name)};
}

// [first_user] does not change users that exist.
void AddLoginSteps(const Config& config, const Authority& authority, SecuringSteps* steps) {
  if (authority.VersionOf(kDefaultUser) == 0 && authority.VersionOf(config.first_user) == 0) {
    steps->before_start.push_back(
        fmt::format("'(umask 077 && head -c 24 /dev/urandom | base64 >eddy-password)', which "
                    "makes the password of the user {}",
                    config.first_user));
    steps->variables.emplace_back("EDDY_FIRST_USER_PASSWORD_FILE=eddy-password");
    return;
  }
  steps->variables.emplace_back("EDDY_LISTENERS_TRUST_LOCAL=true");
  steps->after_start = {fmt::format("'{} {}'", CommandFor(config), kFirstUser),
                        fmt::format("'{} user set default off'", CommandFor(config)),
                        "restart the node without EDDY_LISTENERS_TRUST_LOCAL"};
}

std::string SayHowToSecure(SecuringSteps steps) {
  std::vector<std::string> all = std::move(steps.before_start);
  all.push_back(fmt::format("start the node with {}", fmt::join(steps.variables, " ")));
  all.insert(all.end(), steps.after_start.begin(), steps.after_start.end());
  std::string text =
      "this node listens on a network address, where anyone could read and change everything. To "
      "secure it:";
  for (size_t i = 0; i < all.size(); ++i) text += fmt::format(" {}. {};", i + 1, all[i]);
  return text +
         " or, on a trusted network, set insecure = true in [listeners], or "
         "EDDY_LISTENERS_INSECURE=true (docs/operate/security.md)";
}

}  // namespace

Exposure::Exposure(const Config* config, Authority* authority)
    : config_(*config),
      authority_(*authority),
      beyond_machine_(
          !std::ranges::all_of(AddressesToListenAt(config->listen, config->native), IsLoopback)) {
  authority_.SetOwnAddresses(AddressesOfMachine());
  FollowConfig();
}

void Exposure::FollowConfig() {
  authority_.TrustLocal(config_.trust_local);
  authority_.ShutOutOthers(!config_.insecure);
}

bool Exposure::open_to_clients() const {
  return beyond_machine_ && authority_.LetsEverybodyIn() && config_.insecure;
}

bool Exposure::open_to_peers() const {
  return beyond_machine_ && *config_.peer != 0 && config_.tls_peers != TlsMode::kRequire;
}

bool Exposure::NeedsStoredUsers() const {
  return beyond_machine_ && !config_.insecure && !config_.trust_local &&
         config_.first_password_file.empty();
}

std::optional<std::string> Exposure::WarnOfShutOutClients() const {
  if (!beyond_machine_ || config_.insecure || !authority_.LetsEverybodyIn() ||
      !config_.first_password_file.empty()) {
    return std::nullopt;
  }
  return fmt::format(
      "only clients on this machine may connect without a login, unless insecure = true is set in "
      "[listeners]. If the cluster has no user for the others: '{0} {1}', and then '{0} user set "
      "default off'",
      CommandFor(config_), kFirstUser);
}

// Who joins a cluster gets its users there. Until then, as everywhere without users, other machines
// are shut out; whoever founds one is told to make some.
bool Exposure::LacksUsers(storage::Engine* engine) {
  const auto identity = storage::PeekIdentity(engine);
  const bool is_new = !identity && identity.error().code == Code::kInvalidArgument;
  // Whoever opens the directory says what is wrong with it.
  if (!identity && !is_new) return false;
  if (is_new || identity->layouts.empty()) return BootstrapsCluster(config_);
  cluster::SettingsBook book;
  std::optional<ring::LayoutHistory> layouts;
  book.Restore(identity->settings, &layouts);
  // A restricted `default` lets the node start: other machines are shut out all the same.
  return authority_.Follow(book.now()).has_value() && authority_.LetsEverybodyIn() &&
         authority_.Find(kDefaultUser)->unlimited();
}

Status Exposure::CheckStart(storage::Engine* engine) {
  SecuringSteps steps;
  if (!config_.insecure && open_to_peers()) AddCertificateSteps(config_, &steps);
  if (engine != nullptr && NeedsStoredUsers() && LacksUsers(engine)) {
    AddLoginSteps(config_, authority_, &steps);
  }
  if (steps.variables.empty()) return {};
  return Fail(Code::kDenied, SayHowToSecure(std::move(steps)));
}

std::optional<std::string> WarnOfListenFamily(const Config& config) {
  sockaddr_storage listen{};
  if (config.listen == config.host || config.listen == "::" ||
      !NumericAddress(config.listen, 0, &listen)) {
    return std::nullopt;
  }
  const std::vector<sockaddr_storage> own = AddressesToListenAt(config.host, 0);
  if (own.empty() || std::ranges::count(own, listen.ss_family, &sockaddr_storage::ss_family) > 0)
    return std::nullopt;
  const bool is_ipv4 = listen.ss_family == AF_INET;
  return fmt::format(
      "other nodes and clients cannot connect to {}, which is an {} address, because listen = "
      "\"{}\" accepts only {}: set listen = \"::\" in [listeners] for both",
      config.host, is_ipv4 ? "IPv6" : "IPv4", config.listen, is_ipv4 ? "IPv4" : "IPv6");
}

}  // namespace eddy::server
