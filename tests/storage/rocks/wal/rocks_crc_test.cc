// Eddy computes the checksums of RocksDB's log for it, so they must be the library's own.
#include "storage/rocks/wal/rocks_crc.h"

#include <dlfcn.h>

#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::storage {
namespace {

TEST(Crc32c, IsWhatRocksDbComputesAtAnyLengthAndAlignment) {
  EXPECT_EQ(Crc32c("123456789"), 0xe3069283U);
  using Extend = uint32_t (*)(uint32_t, const char*, size_t);
  const auto theirs = reinterpret_cast<Extend>(dlsym(RTLD_NEXT, "_ZN7rocksdb6crc32c6ExtendEjPKcm"));
  ASSERT_NE(theirs, nullptr);
  Random random(1);
  std::string bytes(4096, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Next());
  for (size_t size = 0; size < 4000; ++size) {
    const char* const begin = &bytes[random.Below(16)];
    const auto before = static_cast<uint32_t>(random.Next());
    ASSERT_EQ(Crc32c({begin, size}, before), theirs(before, begin, size)) << size;
  }
}

}  // namespace
}  // namespace eddy::storage
