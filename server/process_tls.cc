// The node's certificates: loaded before a door opens, and read again when their files change, so
// that a renewal costs no restart and no connection.
#include <ctime>
#include <string>

#include <fmt/core.h>

#include "server/config/cores.h"
#include "server/process.h"
#include "wire/codec.h"
#include "wire/tls/issue.h"

namespace eddy::server {

namespace {

constexpr Duration kCheckCertificatesEvery = std::chrono::seconds(5);
constexpr std::string_view kSpeakTls =
    "this port accepts only TLS connections (see [tls] in the configuration)";

}  // namespace

std::optional<Process::Problem> Process::LoadCertificates() {
  if (config_.tls_clients != TlsMode::kOff || config_.tls_peers != TlsMode::kOff) {
    auto loaded = tls::NodeCertificates::Load(
        {.files = {.authority = config_.tls_authority,
                   .certificate = config_.tls_certificate,
                   .key = config_.tls_key},
         .node = {.uris = {tls::NodeUri(config_.cluster, NodeOfCore(config_.name)),
                           tls::NodeUri(config_.cluster, config_.name)},
                  .host = config_.host,
                  .for_peers = config_.tls_peers != TlsMode::kOff},
         .for_clients = config_.tls_clients != TlsMode::kOff},
        log_, std::time(nullptr));
    if (!loaded) return Problem{ExitCode::kConfig, loaded.error().text};
    certificates_ = *std::move(loaded);
  }
  const tls::Context* const clients = certificates_ ? certificates_->clients() : nullptr;
  const tls::Context* const peers = certificates_ ? certificates_->peers() : nullptr;
  peer_gate_ = {.context = peers, .required = config_.tls_peers == TlsMode::kRequire};
  const bool required = config_.tls_clients == TlsMode::kRequire;
  const Error speak{Code::kDenied, std::string(kSpeakTls)};
  native_gate_ = {.context = clients, .required = required};
  wire::Encoder().AppendRefusal(speak, &native_gate_.refusal);
  wire::Encoder().AppendRefusal(speak, &peer_gate_.refusal);
  resp_gate_ = {
      .context = clients, .required = required, .refusal = fmt::format("-ERR {}\r\n", kSpeakTls)};
  http_gate_ = {.context = clients,
                .required = required,
                .refusal = fmt::format("HTTP/1.1 426 Upgrade Required\r\nUpgrade: TLS/1.2\r\n"
                                       "Connection: close\r\nContent-Length: {}\r\n\r\n{}\n",
                                       kSpeakTls.size() + 1, kSpeakTls)};
  return std::nullopt;
}

void Process::WatchCertificates(MonotonicTime now) {
  if (certificates_ == nullptr) return;
  if (now < certificates_checked_at_ + kCheckCertificatesEvery) return;
  certificates_checked_at_ = now;
  certificates_->Refresh(std::time(nullptr));
}

void Process::ReloadCertificates() {
  if (certificates_ != nullptr) certificates_->Reload(std::time(nullptr));
}

}  // namespace eddy::server
