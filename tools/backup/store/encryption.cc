#include "tools/backup/store/encryption.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "base/check.h"
#include "base/text/encodings.h"

namespace eddy::tools {

namespace {

constexpr std::string_view kEncryptedMagic = "EDDYENC1";
constexpr size_t kBackupKeyBytes = 32;
constexpr size_t kSha256Bytes = 32;
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kSaltBytes = 32;
static_assert(kEncryptedHeaderBytes == kEncryptedMagic.size() + kKeyIdBytes + kSaltBytes);
constexpr size_t kGcmTagBytes = 16;
constexpr size_t kSealedSegmentBytes = kSegmentBytes + kGcmTagBytes;

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* CryptoInput(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* CryptoOutput(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

std::string SecureRandomBytes(size_t count) {
  std::string bytes(count, '\0');
  CHECK(RAND_bytes(CryptoOutput(bytes.data()), static_cast<int>(count)) == 1);
  return bytes;
}

std::string KeyIdOf(const BackupKey& key) { return key.Derive("id", "").substr(0, kKeyIdBytes); }

std::string ObjectKeyOf(const BackupKey& key, std::string_view salt, std::string_view name) {
  return key.Derive("object", std::string(salt).append(name));
}

// Encrypts or decrypts one segment into `output`. The caller then deals with the tag.
CipherContext RunGcm(std::string_view key, uint64_t position, bool last, bool encrypt,
                     std::string_view input, char* output) {
  std::array<unsigned char, 12> nonce = {};
  for (size_t i = 0; i < 8; ++i) nonce[10 - i] = static_cast<unsigned char>(position >> (8 * i));
  nonce[11] = last ? 1 : 0;
  CipherContext context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  CHECK(context != nullptr);
  CHECK(EVP_CipherInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, CryptoInput(key), nonce.data(),
                          encrypt ? 1 : 0) == 1);
  int written = 0;
  CHECK(input.empty() || EVP_CipherUpdate(context.get(), CryptoOutput(output), &written,
                                          CryptoInput(input), static_cast<int>(input.size())) == 1);
  return context;
}

std::unexpected<Error> FailsAuthentication() {
  return Fail(Code::kCorruption, "it fails authentication, so it was altered or truncated");
}

}  // namespace

std::string Sha256Hex(std::string_view bytes) {
  std::string digest(kSha256Bytes, '\0');
  CHECK(EVP_Digest(bytes.data(), bytes.size(), CryptoOutput(digest.data()), nullptr, EVP_sha256(),
                   nullptr) == 1);
  return EncodeHex(digest);
}

std::string RandomHex(size_t bytes) { return EncodeHex(SecureRandomBytes(bytes)); }

std::string BackupKey::Generate() { return RandomHex(kBackupKeyBytes) + "\n"; }

Result<BackupKey> BackupKey::Parse(std::string_view text) {
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  std::string bytes;
  for (size_t at = 0; at + 2 <= text.size(); at += 2) {
    unsigned byte = 0;
    const char* const end = text.data() + at + 2;
    if (std::from_chars(text.data() + at, end, byte, 16).ptr != end) break;
    bytes += static_cast<char>(byte);
  }
  if (text.size() != 2 * kBackupKeyBytes || bytes.size() != kBackupKeyBytes) {
    return Fail(Code::kInvalidArgument, "a backup key is 64 hexadecimal digits");
  }
  return BackupKey(std::move(bytes));
}

std::string BackupKey::Derive(std::string_view purpose, std::string_view input) const {
  const std::string message = (std::string(purpose) + '\0').append(input);
  std::string derived(kSha256Bytes, '\0');
  CHECK(HMAC(EVP_sha256(), bytes_.data(), static_cast<int>(bytes_.size()), CryptoInput(message),
             message.size(), CryptoOutput(derived.data()), nullptr) != nullptr);
  return derived;
}

std::string BackupKey::NameTag(std::string_view name) const {
  return EncodeHex(Derive("name", name).substr(0, 16));
}

uint64_t EncryptedBytes(uint64_t plaintext_bytes) {
  const uint64_t segments =
      std::max<uint64_t>(1, (plaintext_bytes + kSegmentBytes - 1) / kSegmentBytes);
  return kEncryptedHeaderBytes + plaintext_bytes + segments * kGcmTagBytes;
}

uint64_t EncryptedOffset(uint64_t plaintext_offset) {
  return plaintext_offset == 0 ? 0 : EncryptedBytes(plaintext_offset);
}

bool LooksEncrypted(std::string_view object) { return object.starts_with(kEncryptedMagic); }

Encryptor::Encryptor(const BackupKey& key, std::string_view object_name) {
  const std::string salt = SecureRandomBytes(kSaltBytes);
  object_key_ = ObjectKeyOf(key, salt, object_name);
  header_ = std::string(kEncryptedMagic) + KeyIdOf(key) + salt;
}

std::string Encryptor::Seal(uint64_t offset, std::string_view plaintext, bool is_last) const {
  CHECK(offset % kSegmentBytes == 0 && (is_last || plaintext.size() % kSegmentBytes == 0));
  std::string sealed = offset == 0 ? header_ : "";
  sealed.reserve(EncryptedBytes(plaintext.size()));
  uint64_t position = offset / kSegmentBytes;
  do {
    const std::string_view segment = plaintext.substr(0, kSegmentBytes);
    plaintext.remove_prefix(segment.size());
    const size_t begin = sealed.size();
    sealed.resize(begin + segment.size() + kGcmTagBytes);
    const CipherContext context = RunGcm(object_key_, position++, is_last && plaintext.empty(),
                                         true, segment, &sealed[begin]);
    char* const tag = &sealed[begin + segment.size()];
    int written = 0;
    CHECK(EVP_CipherFinal_ex(context.get(), CryptoOutput(tag), &written) == 1);
    CHECK(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, int{kGcmTagBytes}, tag) == 1);
  } while (!plaintext.empty());
  return sealed;
}

Result<Decryptor> Decryptor::Open(const BackupKey& key, std::string_view object_name,
                                  std::string_view start) {
  if (start.size() < kEncryptedHeaderBytes || !LooksEncrypted(start)) return FailsAuthentication();
  start.remove_prefix(kEncryptedMagic.size());
  if (!start.starts_with(KeyIdOf(key))) {
    return Fail(Code::kDenied, "it was encrypted with a different key");
  }
  return Decryptor(ObjectKeyOf(key, start.substr(kKeyIdBytes, kSaltBytes), object_name));
}

Result<std::string> Decryptor::Unseal(uint64_t offset, std::string_view sealed,
                                      bool is_last) const {
  if (offset == 0) sealed.remove_prefix(std::min(sealed.size(), kEncryptedHeaderBytes));
  std::string plaintext;
  plaintext.reserve(sealed.size());
  uint64_t position = offset / kSegmentBytes;
  do {
    const std::string_view segment = sealed.substr(0, kSealedSegmentBytes);
    sealed.remove_prefix(segment.size());
    if (segment.size() < kGcmTagBytes) return FailsAuthentication();
    const std::string_view body = segment.substr(0, segment.size() - kGcmTagBytes);
    std::string tag(segment.substr(body.size()));
    const size_t begin = plaintext.size();
    plaintext.resize(begin + body.size());
    const CipherContext context = RunGcm(object_key_, position++, is_last && sealed.empty(), false,
                                         body, plaintext.data() + begin);
    CHECK(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, int{kGcmTagBytes},
                              tag.data()) == 1);
    int written = 0;
    if (EVP_CipherFinal_ex(context.get(), CryptoOutput(tag.data()), &written) != 1) {
      return FailsAuthentication();
    }
  } while (!sealed.empty());
  return plaintext;
}

void FileCipher::Apply(uint64_t offset, std::string* bytes) const {
  CHECK(offset % kSegmentBytes == 0);
  std::array<unsigned char, 16> counter = {};
  const uint64_t block = offset / counter.size();
  for (size_t i = 0; i < 8; ++i) counter[15 - i] = static_cast<unsigned char>(block >> (8 * i));
  const CipherContext context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  CHECK(context != nullptr);
  CHECK(EVP_EncryptInit_ex(context.get(), EVP_aes_256_ctr(), nullptr, CryptoInput(file_key_),
                           counter.data()) == 1);
  int written = 0;
  CHECK(EVP_EncryptUpdate(context.get(), CryptoOutput(bytes->data()), &written, CryptoInput(*bytes),
                          static_cast<int>(bytes->size())) == 1);
}

Result<std::string> DecryptWhole(const BackupKey& key, std::string_view object_name,
                                 std::string_view object) {
  const auto decryptor = Decryptor::Open(key, object_name, object);
  if (!decryptor) return std::unexpected(decryptor.error());
  return decryptor->Unseal(0, object, true);
}

}  // namespace eddy::tools
