#include "model/rdb/file.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/figures.h"
#include "model/rdb/module_value.h"

namespace eddy::rdb {

namespace {

constexpr std::string_view kRedisMagic = "REDIS";
constexpr std::string_view kValkeyMagic = "VALKEY";
constexpr uint64_t kVersionWithSum = 5;

// What a part begins with that is no key's type.
enum Part : uint8_t {
  kSlotInfo = 244,
  kFunctions = 245,
  kModuleData = 247,
  kIdle = 248,
  kFrequency = 249,
  kAbout = 250,
  kSizes = 251,
  kExpiryMilliseconds = 252,
  kExpirySeconds = 253,
  kDatabase = 254,
  kEnd = 255,
};

// The digits behind the magic; nullopt: there are others.
std::optional<uint64_t> VersionIn(std::string_view first_bytes) {
  const bool valkey = first_bytes.starts_with(kValkeyMagic);
  if (!valkey && !first_bytes.starts_with(kRedisMagic)) return std::nullopt;
  const std::string_view digits = first_bytes.substr((valkey ? kValkeyMagic : kRedisMagic).size());
  uint64_t version = 0;
  const char* const end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, version);
  return error == std::errc() && stop == end ? std::optional(version) : std::nullopt;
}

// Whether all that is left is the delimiter of a replication stream, 40 hexadecimal digits, which
// `redis-cli --rdb -` cannot cut off a pipe.
bool EndsWithReplicationMark(Input* input) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (int left = 40; left > 0; --left) {
    if (input->AtEnd() || !kDigits.contains(static_cast<char>(input->U8()))) return false;
  }
  return input->AtEnd();
}

}  // namespace

std::string_view LibraryName(std::string_view code) {
  constexpr std::string_view kName = "name=";
  const std::string_view line = code.substr(0, code.find('\n'));
  const size_t at = line.find(kName);
  if (at == std::string_view::npos) return {};
  const std::string_view name = line.substr(at + kName.size());
  return name.substr(0, name.find_first_of(" \t\r"));
}

bool BeginsFile(std::string_view first_bytes) {
  return first_bytes.size() >= kMagicBytes && VersionIn(first_bytes.substr(0, kMagicBytes));
}

bool MayBeginFile(std::string_view first_bytes) {
  return std::ranges::any_of(std::array{kRedisMagic, kValkeyMagic}, [&](std::string_view magic) {
    return first_bytes.starts_with(magic) || magic.starts_with(first_bytes);
  });
}

void File::ReadMagic() {
  const std::string magic = input_.Raw(kMagicBytes);
  const auto version = VersionIn(magic);
  if (input_.ok() && !version) input_.Damaged("it does not begin like an RDB file");
  version_ = version.value_or(0);
  if (magic.starts_with(kValkeyMagic)) writer_ = Writer::kValkey;
}

void File::LeaveOut(std::string what) {
  if (named_.insert(what).second) left_out_.push_back(std::move(what));
}

void File::ReadLibrary() {
  constexpr uint64_t kLibrariesBytesMax = 16 * 1024 * 1024;
  Input::String code = input_.Text();
  library_bytes_ += std::min(code.size, kLibrariesBytesMax) + sizeof(std::string);
  if (library_bytes_ > kLibrariesBytesMax) {
    return LeaveOut(
        fmt::format("function libraries beyond the first {}", FormatBytes(kLibrariesBytesMax)));
  }
  libraries_.push_back(std::move(code.bytes));
}

void File::ReadSlotImport() {
  input_.SkipText();  // the name of the migration
  for (uint64_t ranges = input_.Length(); ranges > 0 && input_.ok(); --ranges) {
    for (int i = 0; i < 2; ++i) input_.Length();
  }
  is_receiving_slots_ = true;
}

void File::ReadEnd() {
  const uint64_t sum = input_.Sum();
  const uint64_t written = version_ >= kVersionWithSum ? input_.LittleEndian(8) : 0;
  if (input_.ok() && written != 0 && written != sum) {
    input_.Damaged("the checksum is wrong: bytes have changed since it was written");
  }
  if (input_.ok() && !input_.AtEnd() && !EndsWithReplicationMark(&input_)) {
    input_.Damaged(
        "more bytes follow its end, as in an append-only file. Load it with its server and run "
        "BGREWRITEAOF or 'redis-cli --rdb dump.rdb', or import from the running server");
  }
  ended_ = true;
}

bool File::ReadOther(uint8_t part, Key* key) {
  switch (part) {
    case kKeyMetadata:
      if (writer_ == Writer::kValkey) {  // which uses the number for something else
        ReadSlotImport();
      } else {
        SkipKeyMetadata(&input_);
        LeaveOut("the metadata that modules have attached to keys");
      }
      return true;
    case kSlotInfo:
      for (int i = 0; i < 3; ++i) input_.Length();
      return true;
    case kFunctions:
      ReadLibrary();
      return true;
    case kModuleData: {
      const std::string name = ModuleName(input_.Length());
      for (int i = 0; i < 2; ++i) input_.Length();  // when it is to be read
      SkipModuleValue(&input_);
      LeaveOut(fmt::format("what the module {} keeps beside keys", name));
      return true;
    }
    case kIdle:
      input_.Length();
      return true;
    case kFrequency:
      input_.U8();
      return true;
    case kAbout:
      if (input_.Text().bytes == "aof-base") {
        is_append_only_base_ = input_.Text().bytes == "1";
      } else {
        input_.SkipText();
      }
      return true;
    case kSizes:
      for (int i = 0; i < 2; ++i) input_.Length();
      return true;
    case kExpiryMilliseconds:
      key->expires_at = WallTime(std::chrono::milliseconds(input_.LittleEndian(8)));
      return true;
    case kExpirySeconds:
      key->expires_at = WallTime(std::chrono::seconds(input_.LittleEndian(4)));
      return true;
    case kDatabase:
      database_ = input_.Length();
      return true;
    case kEnd:
      ReadEnd();
      return true;
    default:
      return false;
  }
}

Result<std::optional<Key>> File::Next() {
  if (!std::exchange(begun_, true)) ReadMagic();
  Key key;
  while (input_.ok() && !ended_) {
    const uint8_t part = input_.U8();
    if (!input_.ok() || ReadOther(part, &key)) continue;
    key.database = database_;
    Input::String name = input_.Text();
    key.value = ReadValue(part, writer_, &input_);
    if (!input_.ok()) break;
    if (name.left_out()) {
      key.value = {.refused =
                       Error{Code::kTooLarge,
                             fmt::format("the key's name has {}: the limit is {}",
                                         FormatBytes(name.size), FormatBytes(kKeyBytesMax))}};
    }
    key.name = std::move(name.bytes);
    return key;
  }
  if (!input_.ok()) return std::unexpected(input_.error());
  return std::nullopt;
}

}  // namespace eddy::rdb
