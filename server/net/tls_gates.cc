#include "server/net/tls_gates.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "server/config/cores.h"
#include "server/runtime/detached_call.h"
#include "wire/codec.h"
#include "wire/tls/issue.h"

namespace eddy::server {

namespace {

constexpr Duration kCheckCertificatesEvery = std::chrono::seconds(5);
constexpr std::string_view kSpeakTls =
    "this port accepts only TLS connections (see [tls] in the configuration)";

tls::NodeIdentity IdentityOfMember(const Config& config, std::string_view cluster,
                                   std::string_view member) {
  const std::string_view machine = NodeOfCore(member);
  const auto seed = std::ranges::find(config.seeds, machine, &Seed::name);
  return {.uris = {tls::NodeUri(cluster, machine), tls::NodeUri(cluster, member)},
          .seed_host = seed == config.seeds.end() ? "" : seed->host,
          .peer_names = SplitNames(config.tls_peer_names)};
}

tls::NodeCertificates::Options CertificateOptionsOf(const Config& config) {
  tls::NodeIdentity node = IdentityOfMember(config, config.cluster, config.name);
  node.host = config.host;
  node.for_peers = config.tls_peers != TlsMode::kOff;
  return {.files = {.authority = config.tls_authority,
                    .certificate = config.tls_certificate,
                    .key = config.tls_key},
          .node = std::move(node),
          .for_clients = config.tls_clients != TlsMode::kOff};
}

bool UsesTls(const Config& config) {
  return config.tls_clients != TlsMode::kOff || config.tls_peers != TlsMode::kOff;
}

}  // namespace

Status CheckTlsFiles(const Config& config) {
  if (!UsesTls(config)) return {};
  const auto options = CertificateOptionsOf(config);
  const auto context = tls::Context::Load(
      options.files, options.node.for_peers ? tls::Trust::kPeers : tls::Trust::kClients);
  if (!context) return std::unexpected(context.error());
  return tls::CheckCertificate((*context)->get(), nullptr, options.files, options.node,
                               std::time(nullptr));
}

TlsGates::~TlsGates() {
  // OpenSSL frees its state when the process exits, which a running check would still use.
  if (reading_.valid()) reading_.wait_for(std::chrono::seconds(1));
}

Status TlsGates::Load(const Config& config, LogSink* log) {
  log_ = log;
  if (UsesTls(config)) {
    auto loaded =
        tls::NodeCertificates::Load(CertificateOptionsOf(config), log, std::time(nullptr));
    if (!loaded) return std::unexpected(loaded.error());
    certificates_ = *std::move(loaded);
  }
  const tls::Context* const clients = certificates_ ? certificates_->clients() : nullptr;
  const tls::Context* const peers = certificates_ ? certificates_->peers() : nullptr;
  peer_ = {.context = peers, .required = config.tls_peers == TlsMode::kRequire};
  peer_.identity_of = [config](std::string_view cluster, std::string_view member) {
    return IdentityOfMember(config, cluster, member);
  };
  const bool required = config.tls_clients == TlsMode::kRequire;
  const Error speak{Code::kDenied, std::string(kSpeakTls)};
  native_ = {.context = clients, .required = required};
  wire::Encoder().AppendRefusal(speak, &native_.refusal);
  wire::Encoder().AppendRefusal(speak, &peer_.refusal);
  resp_ = {
      .context = clients, .required = required, .refusal = fmt::format("-ERR {}\r\n", kSpeakTls)};
  http_ = {.context = clients,
           .required = required,
           .refusal = fmt::format("HTTP/1.1 426 Upgrade Required\r\nUpgrade: TLS/1.2\r\n"
                                  "X-Eddy-Reply: node\r\n"
                                  "Connection: close\r\nContent-Length: {}\r\n\r\n{}\n",
                                  kSpeakTls.size() + 1, kSpeakTls)};
  return {};
}

void TlsGates::Refresh(MonotonicTime now) {
  if (certificates_ == nullptr) return;
  if (HasReturned(reading_)) {
    certificates_->Apply(reading_.get());
    checks_missed_ = 0;
  }
  if (now < checked_at_ + kCheckCertificatesEvery) return;
  checked_at_ = now;
  if (!reading_.valid()) {
    reading_ = CallDetached(certificates_->Reader(std::time(nullptr), /*is_asked_for=*/false));
  } else if (++checks_missed_ == 2) {
    log_->Log(LogLevel::kWarning,
              "reading the certificate files hangs, so the node keeps the ones in use: check their "
              "file system, and then reload the node");
  }
}

void TlsGates::Reload() {
  if (certificates_ == nullptr) return;
  reading_ = CallDetached(certificates_->Reader(std::time(nullptr), /*is_asked_for=*/true));
}

}  // namespace eddy::server
