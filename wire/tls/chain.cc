#include "wire/tls/chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/check.h"

namespace eddy::tls {

namespace {

bool MeansUnknownRoot(const Chain::Defect& defect) {
  switch (defect.error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return true;
    default:
      return false;
  }
}

// Tells OpenSSL to continue, so that the whole chain is built and every defect is seen.
int CollectDefect(int ok, X509_STORE_CTX* verification) {
  if (ok == 0) {
    static_cast<std::vector<Chain::Defect>*>(X509_STORE_CTX_get_app_data(verification))
        ->push_back({.error = X509_STORE_CTX_get_error(verification),
                     .depth = static_cast<size_t>(X509_STORE_CTX_get_error_depth(verification))});
  }
  return 1;
}

}  // namespace

std::time_t ExpiryOf(const X509* certificate) {
  std::tm time{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) == 1 ? timegm(&time) : 0;
}

Chain::Chain(SSL_CTX* context, std::time_t now) {
  if (Build(context, SSL_CTX_get_cert_store(context), now)) {
    root_ = Root::kAuthorityFile;
    return;
  }
  // The directory is searched by hash; parsing the system's bundle would stall the event loop.
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> system(X509_STORE_new(),
                                                                       X509_STORE_free);
  X509_STORE_load_path(system.get(), X509_get_default_cert_dir());
  if (Build(context, system.get(), now)) {
    root_ = Root::kSystem;
  } else {
    Build(context, SSL_CTX_get_cert_store(context), now);
    // OpenSSL does not look at the dates of the last certificate of an incomplete chain.
    const X509* const last = certificates_.back();
    const size_t depth = certificates_.size() - 1;
    if (ExpiryOf(last) <= now) defects_.push_back({X509_V_ERR_CERT_HAS_EXPIRED, depth});
    if (X509_cmp_time(X509_get0_notBefore(last), &now) > 0)
      defects_.push_back({X509_V_ERR_CERT_NOT_YET_VALID, depth});
  }
}

bool Chain::Build(SSL_CTX* context, X509_STORE* trusted, std::time_t now) {
  X509* const own = SSL_CTX_get0_certificate(context);
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context, &intermediates);
  verification_.reset(X509_STORE_CTX_new());
  X509_STORE_CTX* const verification = verification_.get();
  CHECK(own != nullptr && X509_STORE_CTX_init(verification, trusted, own, intermediates) == 1);
  X509_STORE_CTX_set_time(verification, 0, now);
  X509_STORE_CTX_set_purpose(verification, X509_PURPOSE_SSL_SERVER);
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(verification),
                                   SSL_CTX_get_security_level(context));
  defects_.clear();
  X509_STORE_CTX_set_app_data(verification, &defects_);
  X509_STORE_CTX_set_verify_cb(verification, CollectDefect);
  if (X509_verify_cert(verification) != 1) defects_.push_back({X509_V_ERR_UNSPECIFIED, 0});
  ERR_clear_error();

  certificates_ = {own};
  const STACK_OF(X509)* const built = X509_STORE_CTX_get0_chain(verification);
  for (int i = 1; i < sk_X509_num(built); ++i) certificates_.push_back(sk_X509_value(built, i));
  return std::erase_if(defects_, MeansUnknownRoot) == 0;
}

}  // namespace eddy::tls
