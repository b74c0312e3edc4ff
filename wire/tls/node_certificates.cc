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
  loaded->tried_ = loaded->in_use_ = loaded->ReadDigests();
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
NodeCertificates::Digests NodeCertificates::ReadDigests() const {
  const auto digest = [](const std::string& file) {
    std::ostringstream contents;
    contents << std::ifstream(file).rdbuf();
    return std::hash<std::string_view>()(contents.view());
  };
  const Files& files = options_.files;
  return {digest(files.authority), digest(files.certificate), digest(files.key)};
}

void NodeCertificates::Refresh(std::time_t now) {
  const bool waiting = refusal_ && refusal_->code == Code::kUnavailable;
  if (waiting || ReadDigests() != tried_) TryFiles(now);
}

void NodeCertificates::Reload(std::time_t now) {
  if (ReadDigests() != in_use_) refusal_.reset();
  TryFiles(now);
}

void NodeCertificates::TryFiles(std::time_t now) {
  // Read first: if a file changes during the reload, the next Refresh sees the difference.
  tried_ = ReadDigests();
  if (tried_ == in_use_) {
    if (refusal_) log_->Log(LogLevel::kInfo, "the certificate files match the ones in use again");
    refusal_.reset();
    return;
  }
  std::vector<std::string> dropped;
  const auto check = [&](SSL_CTX* next, SSL_CTX* current) {
    dropped = HostsDropped(next, current);
    return CheckCertificate(next, current, options_.files, options_.node, now);
  };
  Status reloaded;
  for (Context* const context : {peers_.get(), clients_.get()}) {
    if (context != nullptr && reloaded) reloaded = context->Reload(check);
  }
  if (!reloaded) {
    if (!refusal_ || refusal_->text != reloaded.error().text) {
      log_->Log(LogLevel::kError,
                fmt::format("refused the changed certificates and kept the previous ones: {}",
                            reloaded.error().text));
    }
    refusal_ = reloaded.error();
    return;
  }
  in_use_ = tried_;
  refusal_.reset();
  log_->Log(LogLevel::kInfo, "loaded new certificates; new connections use them");
  if (!dropped.empty()) {
    log_->Log(
        LogLevel::kWarning,
        fmt::format(
            "the certificate no longer covers {}: clients that connect by that name will reject it",
            fmt::join(dropped, ", ")));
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
