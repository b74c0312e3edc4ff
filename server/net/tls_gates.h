// The node's certificates, and what each of its ports does about TLS. Certificates are read again
// when their files change, so that a renewal costs no restart and no connection. Loop thread only.
#pragma once

#include <memory>

#include "base/log.h"
#include "base/status.h"
#include "base/time.h"
#include "server/config/config.h"
#include "server/net/tls_gate.h"
#include "wire/tls/node_certificates.h"

namespace eddy::server {

// Whether clients and peers accept the files in [tls]. The error names the file and the remedy.
[[nodiscard]] Status CheckTlsFiles(const Config& config);

class TlsGates {
 public:
  // Before any port opens. `log` outlives this.
  [[nodiscard]] Status Load(const Config& config, LogSink* log);
  // Reads the files if they have changed; looks at them every few seconds at most.
  void Refresh(MonotonicTime now);
  // Reads them now.
  void Reload();

  // Valid as long as this object, also across renewals.
  const TlsGate* peer() const { return &peer_; }
  const TlsGate* native() const { return &native_; }
  const TlsGate* resp() const { return &resp_; }
  const TlsGate* http() const { return &http_; }
  // Null without TLS.
  const tls::NodeCertificates* certificates() const { return certificates_.get(); }

 private:
  std::unique_ptr<tls::NodeCertificates> certificates_;
  MonotonicTime checked_at_;
  TlsGate peer_;
  TlsGate native_;
  TlsGate resp_;
  TlsGate http_;
};

}  // namespace eddy::server
