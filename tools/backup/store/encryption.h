// Authenticated encryption of backup objects with AES-256-GCM, in the STREAM construction
// (Hoang, Reyhanitabar, Rogaway and Vizár, 2015). Each object has its own key, derived from the
// backup key, a random salt and the object's name. Each segment's nonce holds its position and
// whether it is the last. So decryption fails if an object was altered, truncated, extended,
// reordered or renamed. docs/reference/disk-formats.md specifies the bytes.
//
// An object is handled in ranges of whole segments, in any order and on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace eddy::tools {

inline constexpr size_t kSegmentBytes = size_t{64} << 10;  // of plaintext
inline constexpr size_t kEncryptedHeaderBytes = 48;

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
// Where the range that begins at this multiple of kSegmentBytes is in the object. The first range
// includes the header.
uint64_t EncryptedOffset(uint64_t plaintext_offset);
bool LooksEncrypted(std::string_view object);

class Encryptor {
 public:
  Encryptor(const BackupKey& key, std::string_view object_name);

  // The object's bytes for the range at `offset`. A segment may be sealed again only with the
  // same plaintext, because it keeps its nonce.
  std::string Seal(uint64_t offset, std::string_view plaintext, bool is_last) const;

 private:
  std::string header_;
  std::string object_key_;
};

class Decryptor {
 public:
  // `start` is the object's header, or more. kDenied: the object was encrypted with another key.
  // kCorruption: it is damaged.
  [[nodiscard]] static Result<Decryptor> Open(const BackupKey& key, std::string_view object_name,
                                              std::string_view start);

  // The reverse of Encryptor::Seal, also for other ranges than were sealed. kCorruption.
  [[nodiscard]] Result<std::string> Unseal(uint64_t offset, std::string_view sealed,
                                           bool is_last) const;

 private:
  explicit Decryptor(std::string object_key) : object_key_(std::move(object_key)) {}

  std::string object_key_;
};

// AES-256 in counter mode, for local files that change between plain and encrypted in place. It
// authenticates nothing.
class FileCipher {
 public:
  // Files with the same `content_name` must have the same plaintext.
  FileCipher(const BackupKey& key, std::string_view content_name)
      : file_key_(key.Derive("download", content_name)) {}

  // Encrypts or decrypts the bytes at `offset`, which is a multiple of kSegmentBytes.
  void Apply(uint64_t offset, std::string* bytes) const;

 private:
  std::string file_key_;
};

// Fails as Decryptor does.
[[nodiscard]] Result<std::string> DecryptWhole(const BackupKey& key, std::string_view object_name,
                                               std::string_view object);

}  // namespace eddy::tools
