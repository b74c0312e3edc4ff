// Who this process is to others on TLS connections, and whom it trusts: a certificate with its key,
// and the certificate of an authority. Files are read again by Reload; connections that there are
// go on with what they began with. One thread, but a copy can be reloaded on another.
#pragma once

#include <ctime>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <openssl/ssl.h>

#include "base/status.h"

namespace eddy::tls {

// PEM. Without a certificate one can only be a client; without an authority those of the system are
// trusted.
struct Files {
  std::string authority;
  std::string certificate;
  std::string key;

  friend bool operator==(const Files&, const Files&) = default;
};

// Whom one talks with.
enum class Trust : uint8_t {
  kServer,   // who has been dialled shows a certificate for his host
  kClients,  // who comes may show one, or none
  kPeers,    // both show one of the same authority
};

class Context {
 public:
  // kInvalidArgument names the file that cannot be read, or does not belong to the others.
  static Result<std::unique_ptr<Context>> Load(const Files& files, Trust trust);
  // Reads the files again. Nothing changes if they cannot be loaded or `check` refuses them.
  using Check = std::function<Status(SSL_CTX* next, SSL_CTX* current)>;
  Status Reload(const Check& check = {});

  // Makes the context of another library dial `host` as a Session would: with these CAs, this
  // certificate and a check of the name. It reads no file, so it needs no passphrase.
  [[nodiscard]] bool ConfigureClient(SSL_CTX* other, const std::string& host) const;

  Trust trust() const { return trust_; }
  SSL_CTX* get() const { return context_.get(); }
  // Of the certificate; -1: it has none.
  int days_left() const;
  // Of the CA certificate in its chain that expires first; 0 if it has expired, -1 if none is
  // known.
  int authority_days_left() const;
  // The same, of the intermediate certificates only.
  int intermediate_days_left() const;

 private:
  struct Free {
    void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
  };
  using Owned = std::unique_ptr<SSL_CTX, Free>;

  Context(Files files, Trust trust) : files_(std::move(files)), trust_(trust) {}
  Result<Owned> Make() const;

  Files files_;
  Trust trust_;
  std::shared_ptr<SSL_CTX> context_;
  std::optional<std::time_t> authority_expiry_;
  std::optional<std::time_t> intermediate_expiry_;
};

}  // namespace eddy::tls
