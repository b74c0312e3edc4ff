#include "server/net/exposure.h"

#include <uv.h>

#include <algorithm>
#include <filesystem>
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

bool BootstrapsCluster(const Config& config) {
  const bool is_first = config.seeds.empty() || config.seeds.front().name == config.name;
  return is_first && config.replaces.empty();
}

// The default directory says nothing, because a service sets its own outside the file.
bool IsCertainlyNew(const Config& config) {
  std::error_code failed;
  return config.data_dir != Config().data_dir &&
         !std::filesystem::exists(config.data_dir + "/CURRENT", failed) && !failed;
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
  authority_.ShutOutOthers(config_.insecure == false);
}

bool Exposure::open_to_clients() const {
  return beyond_machine_ && authority_.LetsEverybodyIn() && config_.insecure != false;
}

bool Exposure::open_to_peers() const {
  return beyond_machine_ && *config_.peer != 0 && config_.tls_peers != TlsMode::kRequire;
}

void Exposure::Warn(LogSink* log) const {
  if (config_.insecure == true) return;
  if (config_.insecure == false && beyond_machine_ && authority_.LetsEverybodyIn() &&
      config_.first_password_file.empty()) {
    log->Log(
        LogLevel::kWarning,
        fmt::format("only clients on this machine may connect without a login (insecure = false). "
                    "Create a user for the others: '{0} {1}', and then '{0} user set default off'",
                    CommandFor(config_), kFirstUser));
  }
  if (!open_to_clients() && !open_to_peers()) return;
  log->Log(LogLevel::kWarning,
           "this node is open to other machines without a login: 'eddyctl doctor' says how to "
           "secure it, and insecure = true in [listeners] turns this warning off");
}

// Who joins a cluster gets its users there. Until then, as everywhere without users, other machines
// are shut out; whoever founds one is told to make some.
bool Exposure::LacksUsers(storage::Engine* engine) {
  if (engine == nullptr) return IsCertainlyNew(config_) && BootstrapsCluster(config_);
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
  if (config_.insecure != false || !beyond_machine_) return {};
  const bool to_peers = open_to_peers();
  const bool to_clients =
      !config_.trust_local && config_.first_password_file.empty() && LacksUsers(engine);
  if (!to_peers && !to_clients) return {};
  std::vector<std::string> steps;
  std::vector<std::string> variables;
  if (to_peers) {
    steps.push_back(
        fmt::format("'eddyctl cert ca --of {}', once for the cluster", config_.cluster));
    steps.push_back(fmt::format("'eddyctl cert node {} --of {} --host {}'", config_.name,
                                config_.cluster, config_.host));
    variables = {"EDDY_TLS_PEERS=require", "EDDY_TLS_CLIENTS=accept", "EDDY_TLS_CA=ca.crt",
                 fmt::format("EDDY_TLS_CERTIFICATE={}.crt", config_.name),
                 fmt::format("EDDY_TLS_KEY={}.key", config_.name)};
  }
  if (to_clients) variables.emplace_back("EDDY_LISTENERS_TRUST_LOCAL=true");
  steps.push_back(fmt::format("start the node with {}", fmt::join(variables, " ")));
  if (to_clients) {
    steps.push_back(fmt::format("'{} {}'", CommandFor(config_), kFirstUser));
    steps.push_back(fmt::format("'{} user set default off'", CommandFor(config_)));
  }
  std::string text =
      "anyone on another machine could read and change everything on this node, and insecure = "
      "false in [listeners] forbids that. To secure it:";
  for (size_t i = 0; i < steps.size(); ++i) text += fmt::format(" {}. {};", i + 1, steps[i]);
  text += " or, on a trusted network, set insecure = true (docs/operate/security.md)";
  return Fail(Code::kDenied, std::move(text));
}

Status CheckExposure(const Config& config) {
  if (config.insecure != false) return {};
  Authority authority([] { return Now{}; }, config.trust_local);
  return Exposure(&config, &authority).CheckStart(nullptr);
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
