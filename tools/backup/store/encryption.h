// Streaming authenticated encryption of backup objects with AES-256-GCM, in the STREAM construction
// (Hoang, Reyhanitabar, Rogaway and Vizár, 2015). Each object has its own key, derived from the
// backup key, a random salt and the object's name. Each segment's nonce holds its position and
// whether it is the last. So decryption fails if an object was altered, truncated, extended,
// reordered or renamed. docs/reference/disk-formats.md specifies the bytes. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace eddy::tools {

inline constexpr size_t kSegmentBytes = size_t{64} << 10;  // of plaintext

std::string Sha256Hex(std::string_view bytes);
// From OpenSSL's generator; two digits for each byte.
std::string RandomHex(size_t bytes);

class BackupKey {
 public:
  // The text of a new key file.
  static std::string Generate();
  // kInvalidArgument unless `text` is 64 hexadecimal digits, with optional white space after them.
  [[nodiscard]] static Result<BackupKey> Parse(std::string_view text);

  // 32 bytes that depend on the key and both arguments, and reveal none of them.
  std::string Derive(std::string_view purpose, std::string_view input) const;
  // Replaces a checksum in an object's name, which would let others confirm a guess of its content.
  std::string NameTag(std::string_view name) const;

 private:
  explicit BackupKey(std::string bytes) : bytes_(std::move(bytes)) {}

  std::string bytes_;
};

uint64_t EncryptedBytes(uint64_t plaintext_bytes);
bool LooksEncrypted(std::string_view object);

class Encryptor {
 public:
  Encryptor(const BackupKey& key, std::string_view object_name);

  // Both return the next bytes of the object. Finish is the last call.
  std::string Add(std::string_view plaintext);
  std::string Finish();

 private:
  void Seal(std::string_view segment, bool last);

  std::string object_key_;
  uint64_t position_ = 0;
  std::string plaintext_;  // at most one segment, held back because it may be the last
  std::string ready_;
};

class Decryptor {
 public:
  Decryptor(BackupKey key, std::string object_name)
      : key_(std::move(key)), object_name_(std::move(object_name)) {}

  // Both return the next authenticated plaintext, which is complete only if Finish succeeds.
  // kDenied: the object was encrypted with another key. kCorruption: it is damaged.
  [[nodiscard]] Result<std::string> Add(std::string_view ciphertext);
  [[nodiscard]] Result<std::string> Finish();

 private:
  [[nodiscard]] Status TakeHeader();
  [[nodiscard]] Status Unseal(std::string_view segment, bool last, std::string* plaintext);

  const BackupKey key_;
  const std::string object_name_;
  std::string object_key_;  // empty until the header has arrived
  uint64_t position_ = 0;
  std::string ciphertext_;
};

}  // namespace eddy::tools
