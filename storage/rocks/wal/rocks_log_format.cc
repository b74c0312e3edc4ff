#include "storage/rocks/wal/rocks_log_format.h"

#include "base/check.h"
#include "storage/rocks/wal/rocks_crc.h"

namespace eddy::storage {

namespace {

uint32_t LittleEndian(std::string_view bytes) {
  uint32_t value = 0;
  for (size_t i = bytes.size(); i-- > 0;) value = value << 8 | static_cast<uint8_t>(bytes[i]);
  return value;
}

void AppendLittleEndian(std::string* to, uint32_t value, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) to->push_back(static_cast<char>(value >> (8 * i)));
}

bool IsType(char type) {
  return type >= static_cast<char>(FragmentType::kWhole) &&
         type <= static_cast<char>(FragmentType::kLast);
}

}  // namespace

uint32_t FragmentCrc(std::string_view fragment) { return LittleEndian(fragment.substr(0, 4)); }
size_t FragmentLength(std::string_view fragment) { return LittleEndian(fragment.substr(4, 2)); }

size_t SoundFragment(std::string_view rest) {
  if (rest.size() < kLogHeaderBytes || !IsType(rest[kLogTypeAt])) return 0;
  const size_t length = FragmentLength(rest);
  if (kLogHeaderBytes + length > rest.size()) return 0;
  const uint32_t crc = Crc32c(rest.substr(kLogTypeAt, 1 + length));
  return MaskCrc(crc) == FragmentCrc(rest) ? kLogHeaderBytes + length : 0;
}

std::string MakeFragment(FragmentType type, std::string_view payload) {
  CHECK(kLogHeaderBytes + payload.size() <= kLogBlockBytes);
  std::string covered(1, static_cast<char>(type));
  covered += payload;
  std::string fragment;
  AppendLittleEndian(&fragment, MaskCrc(Crc32c(covered)), 4);
  AppendLittleEndian(&fragment, static_cast<uint32_t>(payload.size()), 2);
  return fragment + covered;
}

}  // namespace eddy::storage
