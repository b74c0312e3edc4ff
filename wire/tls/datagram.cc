#include "wire/tls/datagram.h"

#include <array>
#include <memory>

#include <openssl/evp.h>
#include <openssl/rand.h>

#include "base/check.h"

namespace eddy::tls {

namespace {

constexpr std::string_view kMagic = "EdGs";
constexpr size_t kKeyBytes = 32;
constexpr size_t kHeadBytes = 4 + 16;  // magic and sender
constexpr size_t kNonceBytes = 12;
constexpr size_t kTagBytes = 16;
static_assert(kDatagramSealBytes == kHeadBytes + kNonceBytes + kTagBytes);

struct FreeCipher {
  void operator()(EVP_CIPHER_CTX* cipher) const { EVP_CIPHER_CTX_free(cipher); }
};
using Cipher = std::unique_ptr<EVP_CIPHER_CTX, FreeCipher>;

const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* Bytes(std::string* text, size_t at) {
  return reinterpret_cast<unsigned char*>(text->data() + at);
}

std::string NewKey() {
  std::string key(kKeyBytes, '\0');
  CHECK(RAND_bytes(Bytes(&key, 0), static_cast<int>(key.size())) == 1);
  return key;
}

void AppendNumber(uint64_t number, std::string* out) {
  for (int shift = 56; shift >= 0; shift -= 8) out->push_back(static_cast<char>(number >> shift));
}

uint64_t NumberAt(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < 8; ++i) number = number << 8 | static_cast<unsigned char>(bytes[i]);
  return number;
}

}  // namespace

DatagramSeal::DatagramSeal() : key_(NewKey()) {}

std::string DatagramSeal::Seal(NodeId sender, std::string_view bytes) {
  std::string datagram(kMagic);
  datagram.reserve(bytes.size() + kDatagramSealBytes);
  AppendNumber(sender.high, &datagram);
  AppendNumber(sender.low, &datagram);
  datagram.append(kNonceBytes - 8, '\0');
  AppendNumber(++sealed_, &datagram);
  const size_t body = datagram.size();
  datagram.resize(body + bytes.size() + kTagBytes);
  const Cipher cipher(EVP_CIPHER_CTX_new());
  int size = 0;
  const bool sealed =
      EVP_EncryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, Bytes(key_),
                         Bytes(&datagram, kHeadBytes)) == 1 &&
      EVP_EncryptUpdate(cipher.get(), nullptr, &size, Bytes(datagram), kHeadBytes) == 1 &&
      EVP_EncryptUpdate(cipher.get(), Bytes(&datagram, body), &size, Bytes(bytes),
                        static_cast<int>(bytes.size())) == 1 &&
      EVP_EncryptFinal_ex(cipher.get(), Bytes(&datagram, body + bytes.size()), &size) == 1 &&
      EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes,
                          Bytes(&datagram, body + bytes.size())) == 1;
  CHECK(sealed);
  return datagram;
}

std::optional<NodeId> SealedBy(std::string_view datagram) {
  if (datagram.size() < kDatagramSealBytes || !datagram.starts_with(kMagic)) return std::nullopt;
  return NodeId{.high = NumberAt(datagram.substr(4)), .low = NumberAt(datagram.substr(12))};
}

std::optional<std::string> OpenDatagram(std::string_view datagram, std::string_view key) {
  if (!SealedBy(datagram) || key.size() != kKeyBytes) return std::nullopt;
  const std::string_view nonce = datagram.substr(kHeadBytes, kNonceBytes);
  const std::string_view body =
      datagram.substr(kHeadBytes + kNonceBytes, datagram.size() - kDatagramSealBytes);
  std::string tag(datagram.substr(datagram.size() - kTagBytes));
  std::string bytes(body.size() + 1, '\0');  // never empty, for the cipher
  const Cipher cipher(EVP_CIPHER_CTX_new());
  int size = 0;
  const bool opened =
      EVP_DecryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, Bytes(key), Bytes(nonce)) == 1 &&
      EVP_DecryptUpdate(cipher.get(), nullptr, &size, Bytes(datagram), kHeadBytes) == 1 &&
      EVP_DecryptUpdate(cipher.get(), Bytes(&bytes, 0), &size, Bytes(body),
                        static_cast<int>(body.size())) == 1 &&
      EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()) == 1 &&
      EVP_DecryptFinal_ex(cipher.get(), Bytes(&bytes, body.size()), &size) == 1;
  if (!opened) return std::nullopt;
  bytes.resize(body.size());
  return bytes;
}

}  // namespace eddy::tls
