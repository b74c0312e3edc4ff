#include "server/auth/acl/hashed/password.h"

#include <array>
#include <charconv>
#include <optional>
#include <vector>

#include <fmt/core.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include "base/check.h"
#include "base/text/encodings.h"

namespace eddy::access {

namespace {

using Bytes = std::vector<unsigned char>;

constexpr std::string_view kScrypt = "$scrypt$";
// One check takes some 3 ms and a megabyte.
constexpr uint64_t kScryptN = 1024;
constexpr uint64_t kScryptNMax = 1 << 20;
constexpr uint64_t kScryptR = 8;
constexpr uint64_t kScryptBytesMax = uint64_t{2} << 30;
constexpr size_t kSaltBytes = 16;
constexpr size_t kHashBytes = 32;

std::optional<Bytes> FromHex(std::string_view hex) {
  Bytes bytes(hex.size() / 2);
  for (size_t i = 0; i < bytes.size(); ++i) {
    const char* const begin = hex.data() + 2 * i;
    const auto [end, failed] = std::from_chars(begin, begin + 2, bytes[i], 16);
    if (failed != std::errc{} || end != begin + 2) return std::nullopt;
  }
  if (hex.size() % 2 != 0) return std::nullopt;
  return bytes;
}

// Of its SHA-256, since scrypt takes a password and the same with NULs behind it for one.
std::optional<Bytes> Scrypt(std::string_view chosen, const Bytes& salt, uint64_t n) {
  const std::string password = HashDrawn(chosen);
  Bytes hash(kHashBytes);
  const int done = EVP_PBE_scrypt(password.data(), password.size(), salt.data(), salt.size(), n,
                                  kScryptR, 1, kScryptBytesMax, hash.data(), hash.size());
  if (done != 1) return std::nullopt;
  return hash;
}

}  // namespace

std::string NewPassword() {
  std::array<unsigned char, kHashBytes> random;
  CHECK(RAND_bytes(random.data(), static_cast<int>(random.size())) == 1);
  return EncodeHex(random);
}

std::string HashDrawn(std::string_view password) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash;
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), hash.data());
  return EncodeHex(hash);
}

std::string HashChosen(std::string_view password) {
  Bytes salt(kSaltBytes);
  CHECK(RAND_bytes(salt.data(), static_cast<int>(salt.size())) == 1);
  const auto hash = Scrypt(password, salt, kScryptN);
  CHECK(hash.has_value());
  return fmt::format("{}{}${}${}", kScrypt, kScryptN, EncodeHex(salt), EncodeHex(*hash));
}

bool IsSlow(std::string_view hash) { return hash.starts_with('$'); }

bool PasswordIs(std::string_view password, std::string_view hash) {
  if (!IsSlow(hash)) {
    const std::string ours = HashDrawn(password);
    return ours.size() == hash.size() && CRYPTO_memcmp(ours.data(), hash.data(), hash.size()) == 0;
  }
  if (!hash.starts_with(kScrypt)) return false;
  hash.remove_prefix(kScrypt.size());
  uint64_t n = 0;
  const auto [end, failed] = std::from_chars(hash.data(), hash.data() + hash.size(), n);
  const size_t digits = static_cast<size_t>(end - hash.data());
  if (failed != std::errc{} || n < 2 || n > kScryptNMax || hash.size() <= digits ||
      hash[digits] != '$') {
    return false;
  }
  hash.remove_prefix(digits + 1);
  const size_t middle = hash.find('$');
  if (middle == std::string_view::npos) return false;
  const auto salt = FromHex(hash.substr(0, middle));
  const auto expected = FromHex(hash.substr(middle + 1));
  if (!salt || !expected || expected->size() != kHashBytes) return false;
  const auto ours = Scrypt(password, *salt, n);
  return ours && CRYPTO_memcmp(ours->data(), expected->data(), kHashBytes) == 0;
}

}  // namespace eddy::access
