#include "wire/tls/issue.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <memory>

#include <fmt/core.h>
#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "wire/tls/openssl_error.h"

namespace eddy::tls {

namespace {

template <auto Function>
struct With {
  template <class T>
  void operator()(T* object) const {
    Function(object);
  }
};
using Key = std::unique_ptr<EVP_PKEY, With<EVP_PKEY_free>>;
using Certificate = std::unique_ptr<X509, With<X509_free>>;
using Memory = std::unique_ptr<BIO, With<BIO_free_all>>;

std::unexpected<Error> Broken() {
  return Fail(Code::kIo, fmt::format("cannot create a certificate: {}", TakeOpenSslError()));
}

std::string TextOf(BIO* memory) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(memory, &bytes);
  return {bytes, static_cast<size_t>(size)};
}

Certificate CertificateOf(const std::string& text) {
  const Memory memory(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  Certificate read(PEM_read_bio_X509(memory.get(), nullptr, nullptr, nullptr));
  if (read == nullptr) static_cast<void>(TakeOpenSslError());
  return read;
}

std::string CommonNameOf(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return name;
}

std::string BytesOfString(const ASN1_STRING* string) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(string)),
          static_cast<size_t>(ASN1_STRING_length(string))};
}

// Other kinds are none that Issue writes.
void ReadAlternativeNames(const X509* certificate, Subject* subject) {
  const std::unique_ptr<GENERAL_NAMES, With<GENERAL_NAMES_free>> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_URI && subject->uri.empty()) {
      subject->uri = BytesOfString(name->d.uniformResourceIdentifier);
    }
    if (name->type == GEN_DNS) subject->hosts.push_back(BytesOfString(name->d.dNSName));
    if (name->type != GEN_IPADD) continue;
    const std::string address = BytesOfString(name->d.iPAddress);
    std::array<char, INET6_ADDRSTRLEN> text;
    const int family = address.size() == sizeof(in_addr) ? AF_INET : AF_INET6;
    if (family == AF_INET6 && address.size() != sizeof(in6_addr)) continue;
    if (inet_ntop(family, address.data(), text.data(), text.size()) != nullptr) {
      subject->hosts.emplace_back(text.data());
    }
  }
}

bool Extend(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, With<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool IsAddress(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> address;
  return inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
         inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
}

// Of the subject alone; extensions and signature follow.
Certificate Begin(EVP_PKEY* key, const std::string& name, int days) {
  Certificate made(X509_new());
  X509* const certificate = made.get();
  uint64_t serial = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial)) != 1) return nullptr;
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1);
  X509_set_version(certificate, X509_VERSION_3);
  // Clocks of other machines may be behind.
  X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
  X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, nullptr);
  X509_set_pubkey(certificate, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  return made;
}

Result<Issued> End(X509* certificate, EVP_PKEY* key, EVP_PKEY* signer) {
  if (X509_sign(certificate, signer, EVP_sha256()) == 0) return Broken();
  const Memory written(BIO_new(BIO_s_mem()));
  const Memory written_key(BIO_new(BIO_s_mem()));
  if (PEM_write_bio_X509(written.get(), certificate) != 1 ||
      PEM_write_bio_PrivateKey(written_key.get(), key, nullptr, nullptr, 0, nullptr, nullptr) !=
          1) {
    return Broken();
  }
  return Issued{.certificate = TextOf(written.get()), .key = TextOf(written_key.get())};
}

Result<Issued> MakeAuthority(const std::string& name, int days) {
  const Key key(EVP_EC_gen("P-256"));
  if (key == nullptr) return Broken();
  const Certificate made = Begin(key.get(), name, days);
  if (made == nullptr) return Broken();
  X509* const certificate = made.get();
  X509_set_issuer_name(certificate, X509_get_subject_name(certificate));
  if (!Extend(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
      !Extend(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign") ||
      !Extend(certificate, certificate, NID_subject_key_identifier, "hash")) {
    return Broken();
  }
  return End(certificate, key.get(), key.get());
}

}  // namespace

std::string NodeUri(std::string_view cluster, std::string_view node) {
  return fmt::format("eddy://{}/{}", cluster, node);
}

Result<Issued> NewAuthority(const std::string& cluster, int days) {
  return MakeAuthority(fmt::format("Eddy cluster {}", cluster), days);
}

Result<Issued> NextAuthority(const std::string& certificate, int days) {
  const Certificate before = CertificateOf(certificate);
  if (before == nullptr) {
    return Fail(Code::kInvalidArgument, "cannot read the CA certificate");
  }
  return MakeAuthority(CommonNameOf(before.get()), days);
}

Result<Issued> Issue(const Issued& authority, const Subject& subject, int days) {
  const Memory key_text(
      BIO_new_mem_buf(authority.key.data(), static_cast<int>(authority.key.size())));
  const Certificate issuer = CertificateOf(authority.certificate);
  const Key signer(PEM_read_bio_PrivateKey(key_text.get(), nullptr, nullptr, nullptr));
  if (issuer == nullptr || signer == nullptr ||
      X509_check_private_key(issuer.get(), signer.get()) != 1) {
    static_cast<void>(TakeOpenSslError());
    return Fail(Code::kInvalidArgument,
                "the CA certificate and its key cannot be read, or do not match");
  }
  const Key key(EVP_EC_gen("P-256"));
  if (key == nullptr) return Broken();
  const Certificate made = Begin(key.get(), subject.name, days);
  if (made == nullptr) return Broken();
  X509* const certificate = made.get();
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer.get()));
  std::string names;
  const auto add = [&](std::string_view kind, const std::string& name) {
    names += fmt::format("{}{}:{}", names.empty() ? "" : ",", kind, name);
  };
  if (!subject.uri.empty()) add("URI", subject.uri);
  for (const std::string& host : subject.hosts) add(IsAddress(host) ? "IP" : "DNS", host);
  const char* const uses = subject.serves ? "serverAuth,clientAuth" : "clientAuth";
  if (!Extend(certificate, issuer.get(), NID_basic_constraints, "critical,CA:FALSE") ||
      !Extend(certificate, issuer.get(), NID_key_usage, "critical,digitalSignature") ||
      !Extend(certificate, issuer.get(), NID_ext_key_usage, uses) ||
      !Extend(certificate, issuer.get(), NID_authority_key_identifier, "keyid") ||
      (!names.empty() && !Extend(certificate, issuer.get(), NID_subject_alt_name, names))) {
    return Broken();
  }
  return End(certificate, key.get(), signer.get());
}

std::vector<std::string> SplitCertificates(std::string_view certificates) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  constexpr std::string_view kEnd = "-----END CERTIFICATE-----";
  std::vector<std::string> each;
  for (size_t begin = 0; (begin = certificates.find(kBegin, begin)) != std::string_view::npos;) {
    const size_t end = certificates.find(kEnd, begin);
    if (end == std::string_view::npos) break;
    each.push_back(std::string(certificates.substr(begin, end + kEnd.size() - begin)) + "\n");
    begin = end;
  }
  return each;
}

Result<Subject> SubjectOf(const std::string& certificate,
                          const std::vector<std::string>& authorities) {
  const Certificate read = CertificateOf(certificate);
  if (read == nullptr) return Fail(Code::kInvalidArgument, "cannot read a certificate");
  const bool is_ours = std::ranges::any_of(authorities, [&](const std::string& authority) {
    const Certificate issuer = CertificateOf(authority);
    return issuer != nullptr && X509_check_issued(issuer.get(), read.get()) == X509_V_OK &&
           X509_verify(read.get(), X509_get0_pubkey(issuer.get())) == 1;
  });
  if (!is_ours) {
    static_cast<void>(TakeOpenSslError());
    return Fail(Code::kDenied, "it was signed by another CA");
  }
  Subject subject{.name = CommonNameOf(read.get()),
                  .uri = {},
                  .hosts = {},
                  .serves = (X509_get_extended_key_usage(read.get()) & XKU_SSL_SERVER) != 0};
  ReadAlternativeNames(read.get(), &subject);
  return subject;
}

Subject NamesIn(const X509* certificate) {
  Subject subject{.name = CommonNameOf(certificate), .uri = {}, .hosts = {}};
  ReadAlternativeNames(certificate, &subject);
  return subject;
}

int DaysLeftOf(const std::string& certificate) {
  const Certificate read = CertificateOf(certificate);
  int days = 0;
  int seconds = 0;
  if (read == nullptr ||
      ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(read.get())) != 1) {
    return 0;
  }
  return std::max(days, 0);
}

}  // namespace eddy::tls
