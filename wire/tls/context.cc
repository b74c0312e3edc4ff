#include "wire/tls/context.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <system_error>
#include <utility>

#include <fmt/core.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "wire/tls/chain.h"
#include "wire/tls/openssl_error.h"

namespace eddy::tls {

namespace {

int DaysUntil(std::optional<std::time_t> expiry) {
  constexpr std::time_t kSecondsPerDay = 24 * 3600;
  if (!expiry) return -1;
  return static_cast<int>(std::max<std::time_t>(0, *expiry - std::time(nullptr)) / kSecondsPerDay);
}

// OpenSSL verifies no certificate when it resumes a session, so each ticket records when the
// client's chain expires. A resumed session has no chain and passes the recorded time on.
int RecordExpiryInTicket(SSL* ssl, void*) {
  const STACK_OF(X509)* const chain = SSL_get0_verified_chain(ssl);
  if (SSL_session_reused(ssl) == 1 || chain == nullptr) return 1;
  std::time_t expiry = std::numeric_limits<std::time_t>::max();
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    expiry = std::min(expiry, ExpiryOf(sk_X509_value(chain, i)));
  }
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &expiry, sizeof(expiry));
}

// An ignored ticket leads to a full handshake, which verifies the certificate.
SSL_TICKET_RETURN CheckExpiryInTicket(SSL*, SSL_SESSION* session, const unsigned char*, size_t,
                                      SSL_TICKET_STATUS status, void*) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  if (SSL_SESSION_get0_peer(session) != nullptr) {
    void* recorded = nullptr;
    size_t size = 0;
    std::time_t expiry = 0;
    SSL_SESSION_get0_ticket_appdata(session, &recorded, &size);
    if (size == sizeof(expiry)) std::memcpy(&expiry, recorded, size);
    if (expiry <= std::time(nullptr)) return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

int RefusePassphrase(char*, int, int, void*) { return -1; }

// OpenSSL reports a file that it cannot open like a malformed one.
Status CheckReadable(const std::string& file) {
  struct stat about{};
  int failed = 0;
  if (::faccessat(AT_FDCWD, file.c_str(), R_OK, AT_EACCESS) != 0 ||
      ::stat(file.c_str(), &about) != 0) {
    failed = errno;
  } else if (S_ISDIR(about.st_mode)) {
    failed = EISDIR;
  }
  if (failed == 0) return {};
  return Fail(
      Code::kInvalidArgument,
      fmt::format("{}: {}; {}", file, std::generic_category().message(failed),
                  failed == EACCES
                      ? "let the user that runs this program read the file and its directory"
                      : "install the file, or correct its path"));
}

}  // namespace

Result<std::unique_ptr<Context>> Context::Load(const Files& files, Trust trust) {
  std::unique_ptr<Context> context(new Context(files, trust));
  if (Status loaded = context->Reload(); !loaded) return std::unexpected(loaded.error());
  return context;
}

Status Context::Reload(const Check& check) {
  auto made = Make();
  if (!made) return std::unexpected(made.error());
  if (check) {
    if (Status checked = check(made->get(), context_.get()); !checked) return checked;
  }
  context_ = *std::move(made);
  authority_expiry_ = intermediate_expiry_ = std::nullopt;
  if (trust_ == Trust::kServer) return {};
  const Chain chain(context_.get(), std::time(nullptr));
  for (X509* const issuer : chain.certificates()) {
    if (issuer == chain.leaf()) continue;
    const std::time_t expiry = ExpiryOf(issuer);
    authority_expiry_ = std::min(authority_expiry_.value_or(expiry), expiry);
    if (X509_self_signed(issuer, 0) == 1) continue;
    intermediate_expiry_ = std::min(intermediate_expiry_.value_or(expiry), expiry);
  }
  return {};
}

Result<Context::Owned> Context::Make() const {
  Owned context(SSL_CTX_new(TLS_method()));
  SSL_CTX* const made = context.get();
  // Between nodes there is nobody who speaks anything older.
  SSL_CTX_set_min_proto_version(made, trust_ == Trust::kPeers ? TLS1_3_VERSION : TLS1_2_VERSION);
  SSL_CTX_set_options(made, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_mode(made, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  // Clients are many, and most of them say nothing most of the time.
  if (trust_ == Trust::kClients) SSL_CTX_set_mode(made, SSL_MODE_RELEASE_BUFFERS);
  // A running process must not stop at a prompt for an encrypted key.
  if (context_ != nullptr) SSL_CTX_set_default_passwd_cb(made, RefusePassphrase);
  const auto wrong = [](const std::string& file, std::string_view what) {
    return Fail(Code::kInvalidArgument, fmt::format("{}: {} ({})", file, what, TakeOpenSslError()));
  };
  for (const std::string* file : {&files_.authority, &files_.certificate, &files_.key}) {
    if (file->empty() || (file == &files_.key && files_.certificate.empty())) continue;
    if (Status readable = CheckReadable(*file); !readable) return std::unexpected(readable.error());
  }
  if (!files_.authority.empty()) {
    if (SSL_CTX_load_verify_file(made, files_.authority.c_str()) != 1) {
      return wrong(
          files_.authority,
          "cannot read a CA certificate; check that the file is complete and in PEM format");
    }
  } else if (trust_ == Trust::kServer) {
    SSL_CTX_set_default_verify_paths(made);
  }
  if (!files_.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(made, files_.certificate.c_str()) != 1) {
      return wrong(files_.certificate,
                   "cannot read a certificate; check that the file is complete and in PEM format");
    }
    // OpenSSL keeps one certificate and key per algorithm, and loading compares only within one.
    if (SSL_CTX_use_PrivateKey_file(made, files_.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(made) != 1) {
      return wrong(files_.key,
                   "cannot read a private key that matches the certificate; install the "
                   "certificate and its key together");
    }
  } else if (trust_ != Trust::kServer) {
    return Fail(Code::kInvalidArgument,
                "a node needs a certificate and its key: 'eddyctl cert node NAME' creates them");
  }
  if (trust_ == Trust::kPeers && files_.authority.empty()) {
    return Fail(Code::kInvalidArgument,
                "TLS between nodes needs a CA certificate: 'eddyctl cert ca' creates one");
  }
  const int verify = trust_ == Trust::kPeers ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT
                     : trust_ == Trust::kServer || !files_.authority.empty() ? SSL_VERIFY_PEER
                                                                             : SSL_VERIFY_NONE;
  SSL_CTX_set_verify(made, verify, nullptr);
  // Tickets of one process are nobody else's, and a session needs a name to be taken up again.
  static constexpr unsigned char kName[] = "eddy";
  SSL_CTX_set_session_id_context(made, kName, sizeof(kName) - 1);
  // Sessions resume by ticket only. Each context has its own ticket key, so a reload that drops a
  // CA also ends the sessions of its clients.
  SSL_CTX_set_session_cache_mode(made, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_session_ticket_cb(made, RecordExpiryInTicket, CheckExpiryInTicket, nullptr);
  return context;
}

bool Context::ConfigureClient(SSL_CTX* other, const std::string& host) const {
  SSL_CTX* const own = context_.get();
  SSL_CTX_set_min_proto_version(other, SSL_CTX_get_min_proto_version(own));
  SSL_CTX_set_options(other, SSL_CTX_get_options(own));
  SSL_CTX_set_verify(other, SSL_VERIFY_PEER, nullptr);
  // Not as its main store, to which the library may add CAs and flags.
  SSL_CTX_set1_verify_cert_store(other, SSL_CTX_get_cert_store(own));
  SSL_CTX_set1_chain_cert_store(other, SSL_CTX_get_cert_store(own));
  X509_VERIFY_PARAM* const expected = SSL_CTX_get0_param(other);
  if (X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) != 1 &&
      X509_VERIFY_PARAM_set1_host(expected, host.c_str(), host.size()) != 1) {
    return false;
  }
  X509* const certificate = SSL_CTX_get0_certificate(own);
  if (certificate == nullptr) return true;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(own, &chain);
  return SSL_CTX_use_cert_and_key(other, certificate, SSL_CTX_get0_privatekey(own), chain, 1) == 1;
}

int Context::days_left() const {
  const X509* const certificate = SSL_CTX_get0_certificate(context_.get());
  return certificate == nullptr ? -1 : DaysUntil(ExpiryOf(certificate));
}

int Context::authority_days_left() const { return DaysUntil(authority_expiry_); }

int Context::intermediate_days_left() const { return DaysUntil(intermediate_expiry_); }

}  // namespace eddy::tls
