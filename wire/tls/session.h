// One end of a TLS connection without its socket: sealed bytes come in and go out, and whoever owns
// it moves them. One thread.
//
//   socket ──▶ Receive ──▶ what the other side says
//   socket ◀── TakeOutput ◀── Seal ◀── what this side says, once `ready`
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include <openssl/ssl.h>

#include "base/status.h"
#include "wire/tls/context.h"

namespace eddy::tls {

// The first byte of a connection that begins with TLS; no protocol of ours begins so.
bool BeginsWithTls(std::string_view first_bytes);

class Session {
 public:
  enum class Side : uint8_t { kDials, kAccepts };

  // `host`: of whom is dialled, whose certificate must be for it; empty: any of the authority's.
  Session(const Context& context, Side side, const std::string& host = {});

  // What has arrived. `said` is called with what it says, piece by piece. kDenied: the other side
  // is not who it should be, or will not have this one; kUnavailable: it has ended.
  Status Receive(std::string_view sealed, const std::function<void(std::string_view)>& said);
  // Whether both know each other: only then can anything be sealed.
  bool ready() const { return ready_; }
  void Seal(std::string_view plain);
  // Nothing more will come from this side.
  void SayGoodbye();

  bool has_output() const;
  // Appends what is to be sent.
  void TakeOutput(std::string* out);

  // The certificate that the other side has shown, or null. Valid as long as the session.
  X509* peer_certificate() const { return SSL_get0_peer_certificate(ssl_.get()); }
  // Of the certificate that the other side has shown: the first URI among its names; empty: none.
  std::string PeerUri() const;
  // The common name of a certificate without one, as clients have; empty: none, or none that is
  // text.
  std::string ClientName() const;

 private:
  struct Free {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };

  Status Fail(int result);

  std::unique_ptr<SSL, Free> ssl_;
  BIO* in_;  // owned by ssl_, as is the next
  BIO* out_;
  bool ready_ = false;
};

}  // namespace eddy::tls
