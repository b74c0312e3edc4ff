#include "server/net/tls_gates.h"

#include <chrono>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "server/config/cores.h"
#include "wire/codec.h"
#include "wire/tls/issue.h"

namespace eddy::server {

namespace {

constexpr Duration kCheckCertificatesEvery = std::chrono::seconds(5);
constexpr std::string_view kSpeakTls =
    "this port accepts only TLS connections (see [tls] in the configuration)";

}  // namespace

Status TlsGates::Load(const Config& config, LogSink* log) {
  if (config.tls_clients != TlsMode::kOff || config.tls_peers != TlsMode::kOff) {
    auto loaded = tls::NodeCertificates::Load(
        {.files = {.authority = config.tls_authority,
                   .certificate = config.tls_certificate,
                   .key = config.tls_key},
         .node = {.uris = {tls::NodeUri(config.cluster, NodeOfCore(config.name)),
                           tls::NodeUri(config.cluster, config.name)},
                  .host = config.host,
                  .for_peers = config.tls_peers != TlsMode::kOff},
         .for_clients = config.tls_clients != TlsMode::kOff},
        log, std::time(nullptr));
    if (!loaded) return std::unexpected(loaded.error());
    certificates_ = *std::move(loaded);
  }
  const tls::Context* const clients = certificates_ ? certificates_->clients() : nullptr;
  const tls::Context* const peers = certificates_ ? certificates_->peers() : nullptr;
  peer_ = {.context = peers, .required = config.tls_peers == TlsMode::kRequire};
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
                                  "Connection: close\r\nContent-Length: {}\r\n\r\n{}\n",
                                  kSpeakTls.size() + 1, kSpeakTls)};
  return {};
}

void TlsGates::Refresh(MonotonicTime now) {
  if (certificates_ == nullptr) return;
  if (now < checked_at_ + kCheckCertificatesEvery) return;
  checked_at_ = now;
  certificates_->Refresh(std::time(nullptr));
}

void TlsGates::Reload() {
  if (certificates_ != nullptr) certificates_->Reload(std::time(nullptr));
}

}  // namespace eddy::server
