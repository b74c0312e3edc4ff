// The certificate that a TLS context presents, followed by its issuers, as a peer would see them.
#pragma once

#include <ctime>
#include <memory>
#include <vector>

#include <openssl/ssl.h>

namespace eddy::tls {

std::time_t ExpiryOf(const X509* certificate);

class Chain {
 public:
  // Where the chain ends.
  enum class Root {
    kAuthorityFile,  // at a CA that the context trusts
    kSystem,         // at a CA that this machine trusts
    kUnknown,        // at a CA that only the clients have, or it is incomplete
  };
  struct Defect {
    int error;     // X509_V_ERR_...
    size_t depth;  // index into certificates()
  };

  // Requires a context with a certificate. An unknown root is not a defect.
  Chain(SSL_CTX* context, std::time_t now);

  // The context's own certificate first; never empty.
  const std::vector<X509*>& certificates() const { return certificates_; }
  X509* leaf() const { return certificates_.front(); }
  Root root() const { return root_; }
  const std::vector<Defect>& defects() const { return defects_; }

 private:
  struct Free {
    void operator()(X509_STORE_CTX* verification) const { X509_STORE_CTX_free(verification); }
  };

  // Returns whether the chain ends at a CA in `trusted`.
  bool Build(SSL_CTX* context, X509_STORE* trusted, std::time_t now);

  std::unique_ptr<X509_STORE_CTX, Free> verification_;  // owns certificates_
  std::vector<X509*> certificates_;
  std::vector<Defect> defects_;
  Root root_ = Root::kUnknown;
};

}  // namespace eddy::tls
