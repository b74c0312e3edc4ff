#include "wire/tls/node_certificates.h"

#include <algorithm>
#include <fstream>
#include <functional>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace eddy::tls {

Result<std::unique_ptr<NodeCertificates>> NodeCertificates::Load(Options options, LogSink* log,
                                                                 std::time_t now) {
  std::unique_ptr<NodeCertificates> loaded(new NodeCertificates(std::move(options), log));
  const auto& [files, node, for_clients] = loaded->options_;
  loaded->tried_ = loaded->in_use_ = ReadDigests(files);
  if (for_clients) {
    auto context = Context::Load(files, Trust::kClients);
    if (!context) return std::unexpected(context.error());
    loaded->clients_ = *std::move(context);
  }
  if (node.for_peers) {
    auto context = Context::Load(files, Trust::kPeers);
    if (!context) return std::unexpected(context.error());
    loaded->peers_ = *std::move(context);
  }
  if (const Status checked = CheckCertificate(loaded->any().get(), nullptr, files, node, now);
      !checked) {
    log->Log(LogLevel::kError, fmt::format("TLS connections will fail: {}", checked.error().text));
  }
  return loaded;
}

// Contents and not modification times, which cp -p, rsync and package managers preserve.
NodeCertificates::Digests NodeCertificates::ReadDigests(const Files& files) {
  const auto digest = [](const std::string& file) {
    std::ostringstream contents;
    contents << std::ifstream(file).rdbuf();
    return std::hash<std::string_view>()(contents.view());
  };
  return {digest(files.authority), digest(files.certificate), digest(files.key)};
}

std::function<NodeCertificates::Reading()> NodeCertificates::Reader(std::time_t now,
                                                                    bool is_asked_for) const {
  const bool waiting = refusal_ && refusal_->code == Code::kUnavailable;
  Reading start{.was_asked_for = is_asked_for, .is_news = is_asked_for || waiting};
  if (clients_) start.clients = *clients_;
  if (peers_) start.peers = *peers_;
  return [start, now, options = options_, tried = tried_, in_use = in_use_] {
    Reading reading = start;
    // Read first: if a file changes during the reload, the next reading sees the difference.
    reading.digests = ReadDigests(options.files);
    reading.is_news = reading.is_news || reading.digests != tried;
    if (reading.is_news && reading.digests != in_use) ReloadContexts(options, now, &reading);
    return reading;
  };
}

void NodeCertificates::ReloadContexts(const Options& options, std::time_t now, Reading* reading) {
  const auto check = [&](SSL_CTX* next, SSL_CTX* current) {
    reading->hosts_dropped = HostsDropped(next, current);
    return CheckCertificate(next, current, options.files, options.node, now);
  };
  Status reloaded;
  if (reading->peers) reloaded = reading->peers->Reload(check);
  if (reading->clients && reloaded) reloaded = reading->clients->Reload(check);
  if (!reloaded) reading->refusal = reloaded.error();
}

void NodeCertificates::Apply(Reading reading) {
  if (!reading.is_news) return;
  tried_ = reading.digests;
  if (tried_ == in_use_) {
    if (refusal_) log_->Log(LogLevel::kInfo, "the certificate files match the ones in use again");
    refusal_.reset();
    return;
  }
  if (reading.refusal) {
    if (reading.was_asked_for || !refusal_ || refusal_->text != reading.refusal->text) {
      log_->Log(LogLevel::kError,
                fmt::format("refused the changed certificates and kept the previous ones: {}",
                            reading.refusal->text));
    }
    refusal_ = std::move(reading.refusal);
    return;
  }
  if (reading.clients) *clients_ = *std::move(reading.clients);
  if (reading.peers) *peers_ = *std::move(reading.peers);
  in_use_ = tried_;
  refusal_.reset();
  log_->Log(LogLevel::kInfo, "loaded new certificates; new connections use them");
  if (!reading.hosts_dropped.empty()) {
    log_->Log(
        LogLevel::kWarning,
        fmt::format(
            "the certificate no longer covers {}: clients that connect by that name will reject it",
            fmt::join(reading.hosts_dropped, ", ")));
  }
}

std::vector<std::pair<std::string_view, uint64_t>> NodeCertificates::Gauges() const {
  std::vector<std::pair<std::string_view, uint64_t>> gauges = {
      {"now_certificate_days_left", static_cast<uint64_t>(std::max(0, any().days_left()))},
      {"now_certificate_renewal_refused", refusal_ ? 1U : 0U}};
  if (const int days = any().authority_days_left(); days >= 0) {
    gauges.emplace_back("now_authority_days_left", static_cast<uint64_t>(days));
  }
  if (const int days = any().intermediate_days_left(); days >= 0) {
    gauges.emplace_back("now_intermediate_days_left", static_cast<uint64_t>(days));
  }
  return gauges;
}

}  // namespace eddy::tls
