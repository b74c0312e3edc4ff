#include "wire/tls/session.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/check.h"
#include "wire/tls/openssl_error.h"

namespace eddy::tls {

namespace {

constexpr unsigned char kHandshake = 0x16;
constexpr unsigned char kMajorVersion = 3;
constexpr size_t kRecordBytes = 16 * 1024;

bool IsNumeric(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> address;
  return inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
         inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
}

}  // namespace

bool BeginsWithTls(std::string_view first_bytes) {
  return !first_bytes.empty() && static_cast<unsigned char>(first_bytes[0]) == kHandshake &&
         (first_bytes.size() < 2 || static_cast<unsigned char>(first_bytes[1]) == kMajorVersion);
}

Session::Session(const Context& context, Side side, const std::string& host)
    : ssl_(SSL_new(context.get())), in_(BIO_new(BIO_s_mem())), out_(BIO_new(BIO_s_mem())) {
  CHECK(ssl_ != nullptr && in_ != nullptr && out_ != nullptr);
  SSL_set_bio(ssl_.get(), in_, out_);
  if (side == Side::kAccepts) {
    SSL_set_accept_state(ssl_.get());
    return;
  }
  SSL_set_connect_state(ssl_.get());
  if (!host.empty()) {
    if (IsNumeric(host)) {
      X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str());
    } else {
      SSL_set1_host(ssl_.get(), host.c_str());
      SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
    }
  }
  // Its first words are there at once.
  static_cast<void>(SSL_do_handshake(ssl_.get()));
}

Status Session::Fail(int result) {
  const int error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return {};
  if (error == SSL_ERROR_ZERO_RETURN) {
    return eddy::Fail(Code::kUnavailable, "the other side has ended the connection");
  }
  const long verified = SSL_get_verify_result(ssl_.get());
  if (verified != X509_V_OK) {
    ERR_clear_error();
    return eddy::Fail(Code::kDenied,
                      fmt::format("the certificate of the other side was rejected: {}",
                                  X509_verify_cert_error_string(verified)));
  }
  return eddy::Fail(Code::kDenied, fmt::format("no TLS connection: {}", TakeOpenSslError()));
}

Status Session::Receive(std::string_view sealed,
                        const std::function<void(std::string_view)>& said) {
  ERR_clear_error();
  CHECK(BIO_write(in_, sealed.data(), static_cast<int>(sealed.size())) ==
        static_cast<int>(sealed.size()));
  if (!ready_) {
    const int done = SSL_do_handshake(ssl_.get());
    if (done != 1) return Fail(done);
    ready_ = true;
  }
  // As whoever reads messages in place needs it.
  alignas(8) std::array<char, kRecordBytes> plain;
  // To ask where nothing is left would cost as much as a small message does.
  while (BIO_pending(in_) > 0 || SSL_has_pending(ssl_.get()) == 1) {
    const int read = SSL_read(ssl_.get(), plain.data(), static_cast<int>(plain.size()));
    if (read <= 0) return Fail(read);
    said({plain.data(), static_cast<size_t>(read)});
  }
  return {};
}

void Session::Seal(std::string_view plain) {
  ERR_clear_error();
  while (!plain.empty()) {
    const int taken = SSL_write(ssl_.get(), plain.data(),
                                static_cast<int>(std::min(plain.size(), size_t{1} << 30)));
    // Memory takes everything. After an alert nobody listens.
    if (taken <= 0) return;
    plain.remove_prefix(static_cast<size_t>(taken));
  }
}

void Session::SayGoodbye() {
  if (ready_) static_cast<void>(SSL_shutdown(ssl_.get()));
}

bool Session::has_output() const { return BIO_pending(out_) > 0; }

void Session::TakeOutput(std::string* out) {
  const auto pending = static_cast<size_t>(BIO_pending(out_));
  if (pending == 0) return;
  const size_t before = out->size();
  out->resize(before + pending);
  CHECK(BIO_read(out_, out->data() + before, static_cast<int>(pending)) ==
        static_cast<int>(pending));
}

std::string Session::ClientName() const {
  const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  if (certificate == nullptr || !PeerUri().empty()) return {};
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return {};
  // By its length: a NUL ends nothing, and makes it nobody's name.
  std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return name.find('\0') == std::string::npos ? name : std::string();
}

std::string Session::PeerUri() const {
  const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  if (certificate == nullptr) return {};
  auto* const names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::string uri;
  for (int i = 0; names != nullptr && uri.empty() && i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_URI) continue;
    // By its length: a NUL ends nothing.
    uri.assign(
        reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.uniformResourceIdentifier)),
        static_cast<size_t>(ASN1_STRING_length(name->d.uniformResourceIdentifier)));
  }
  GENERAL_NAMES_free(names);
  return uri;
}

}  // namespace eddy::tls
