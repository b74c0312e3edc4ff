// Encrypted objects decrypt to what was written, and to nothing else.
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "tools/backup/store/encryption.h"

namespace eddy::tools {
namespace {

constexpr size_t kObjectHeaderBytes = 48;
constexpr size_t kSealedSegmentBytes = kSegmentBytes + 16;

BackupKey KeyOfDigit(char digit) { return *BackupKey::Parse(std::string(64, digit)); }

std::string CountingBytes(size_t count) {
  std::string bytes(count, '\0');
  for (size_t i = 0; i < count; ++i) bytes[i] = static_cast<char>(i % 251);
  return bytes;
}

std::string EncryptInPieces(std::string_view text, size_t piece = kSegmentBytes) {
  const Encryptor encryptor(KeyOfDigit('1'), "name");
  std::string object;
  for (size_t at = 0; at == 0 || at < text.size(); at += piece) {
    EXPECT_EQ(object.size(), EncryptedOffset(at));
    object += encryptor.Seal(at, text.substr(at, piece), at + piece >= text.size());
  }
  return object;
}

Result<std::string> DecryptObject(std::string_view object, char digit = '1',
                                  const std::string& name = "name") {
  return DecryptWhole(KeyOfDigit(digit), name, object);
}

TEST(BackupEncryption, RoundTripsAroundSegmentBoundariesInPiecesOfAnySize) {
  for (const size_t size : {size_t{0}, size_t{1}, kSegmentBytes - 1, kSegmentBytes,
                            kSegmentBytes + 1, 3 * kSegmentBytes}) {
    const std::string text = CountingBytes(size);
    for (const size_t piece : {kSegmentBytes, 2 * kSegmentBytes, 4 * kSegmentBytes}) {
      const std::string object = EncryptInPieces(text, piece);
      EXPECT_EQ(object.size(), EncryptedBytes(size));
      EXPECT_TRUE(DecryptObject(object) == text) << size << " in pieces of " << piece;
    }
  }
}

TEST(BackupEncryption, DecryptsARangeOnlyAtItsOwnPosition) {
  const std::string text = CountingBytes(3 * kSegmentBytes);
  const std::string object = EncryptInPieces(text);
  const Decryptor decryptor = Decryptor::Open(KeyOfDigit('1'), "name", object).value();
  const std::string middle = object.substr(EncryptedOffset(kSegmentBytes), kSealedSegmentBytes);
  EXPECT_TRUE(decryptor.Unseal(kSegmentBytes, middle, false) ==
              text.substr(kSegmentBytes, kSegmentBytes));
  EXPECT_FALSE(decryptor.Unseal(kSegmentBytes, middle, true).has_value());
  EXPECT_FALSE(decryptor.Unseal(2 * kSegmentBytes, middle, false).has_value());
}

TEST(BackupEncryption, NeverProducesTheSameCiphertextTwice) {
  const std::string text(2 * kSegmentBytes + 1, 'a');
  const std::string object = EncryptInPieces(text);
  const std::string first = object.substr(kObjectHeaderBytes, 32);
  EXPECT_NE(first, EncryptInPieces(text).substr(kObjectHeaderBytes, 32));
  EXPECT_NE(first, object.substr(kObjectHeaderBytes + kSealedSegmentBytes, 32));
}

TEST(BackupEncryption, RejectsEveryChangedByteAndEveryTruncation) {
  const std::string object = EncryptInPieces("a short secret");
  for (size_t at = 0; at < object.size(); ++at) {
    std::string changed = object;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    EXPECT_FALSE(DecryptObject(changed).has_value()) << at;
    EXPECT_FALSE(DecryptObject(object.substr(0, at)).has_value()) << at;
  }
}

TEST(BackupEncryption, RejectsDroppedRepeatedAndReorderedSegments) {
  const std::string object = EncryptInPieces(CountingBytes(3 * kSegmentBytes));
  const auto arranged = [&](std::string_view order) {
    std::string result = object.substr(0, kObjectHeaderBytes);
    for (const char digit : order) {
      const auto index = static_cast<size_t>(digit - '0');
      result +=
          object.substr(kObjectHeaderBytes + index * kSealedSegmentBytes, kSealedSegmentBytes);
    }
    return DecryptObject(result);
  };
  EXPECT_TRUE(arranged("012").has_value());
  for (const char* order : {"", "0", "01", "02", "12", "102", "0112", "0122"}) {
    EXPECT_FALSE(arranged(order).has_value()) << order;
  }
}

TEST(BackupEncryption, TellsAWrongKeyFromARenamedObject) {
  const std::string object = EncryptInPieces("secret");
  EXPECT_EQ(DecryptObject(object, '2').error().code, Code::kDenied);
  EXPECT_EQ(DecryptObject(object, '1', "other").error().code, Code::kCorruption);
}

// Computed in Python from docs/reference/disk-formats.md, with a salt of 32 times "s".
TEST(BackupEncryption, ReadsTheDocumentedFormat) {
  const std::string_view hex =
      "45444459454e4331e6b25d7154f6bae973737373737373737373737373737373737373"
      "73737373737373737373737373c894b80019b95c3ab3cee99d2177bc07be8396788db3";
  std::string object;
  for (size_t at = 0; at < hex.size(); at += 2) {
    object += static_cast<char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16));
  }
  EXPECT_EQ(DecryptObject(object).value_or("failed"), "secret");
  EXPECT_EQ(KeyOfDigit('1').NameTag("name"), "f3b01750ad0959e1a363ea8dc725df2d");
}

TEST(BackupEncryption, AcceptsOnlyKeysOf64HexadecimalDigits) {
  EXPECT_TRUE(BackupKey::Parse(BackupKey::Generate()).has_value());
  EXPECT_NE(BackupKey::Generate(), BackupKey::Generate());
  EXPECT_TRUE(BackupKey::Parse(std::string(64, 'A') + "\r\n").has_value());
  for (const std::string& text : {std::string(), std::string("password\n"), std::string(63, 'a'),
                                  std::string(65, 'a'), std::string(63, 'a') + "g"}) {
    EXPECT_FALSE(BackupKey::Parse(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace eddy::tools
