// The node's certificates, and what each of its ports does about TLS. Certificates are read again
// when their files change, so that a renewal costs no restart and no connection. Loop thread only.
#pragma once

#include <future>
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
  ~TlsGates();

  // Before any port opens. `log` outlives this.
  [[nodiscard]] Status Load(const Config& config, LogSink* log);
  // Call it often. Has the files read on another thread every few seconds, and uses what it finds.
  void Refresh(MonotonicTime now);
  // Has them read now, even if an earlier read hangs.
  void Reload();
  bool is_reading() const { return reading_.valid(); }

  // Valid as long as this object, also across renewals.
  const TlsGate* peer() const { return &peer_; }
  const TlsGate* native() const { return &native_; }
  const TlsGate* resp() const { return &resp_; }
  const TlsGate* http() const { return &http_; }
  // Null without TLS.
  const tls::NodeCertificates* certificates() const { return certificates_.get(); }

 private:
  std::unique_ptr<tls::NodeCertificates> certificates_;
  LogSink* log_ = nullptr;
  std::future<tls::NodeCertificates::Reading> reading_;
  int checks_missed_ = 0;  // because reading_ has not ended
  MonotonicTime checked_at_;
  TlsGate peer_;
  TlsGate native_;
  TlsGate resp_;
  TlsGate http_;
};

}  // namespace eddy::server
