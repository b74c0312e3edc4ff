#include "model/rdb/input.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
extern "C" {
#include <lzf.h>
}

#include "base/text/figures.h"
#include "model/rdb/checksum.h"

namespace eddy::rdb {

namespace {

constexpr size_t kFillBytes = 256 * 1024;

constexpr uint64_t kNumberKinds = 3;  // of 1, 2 and 4 bytes
constexpr uint64_t kCompressed = 3;
// LZF's longest back reference takes 3 bytes and yields 264.
constexpr uint64_t kLzfRatioMax = 264 / 3;

}  // namespace

Input::Input(Fill fill) : fill_(std::move(fill)) {}

Input::Input(std::string_view bytes) : bytes_(bytes) {}

void Input::Damaged(std::string_view what) {
  if (error_) return;
  error_ = Error{Code::kCorruption, fmt::format("byte {}: {}", FormatCount(position()), what)};
}

uint64_t Input::Sum() {
  sum_ = Checksum(bytes_.substr(summed_, at_ - summed_), sum_);
  summed_ = at_;
  return sum_;
}

bool Input::Refill() {
  if (!fill_ || error_) return false;
  Sum();
  before_ += at_;
  at_ = summed_ = 0;
  bytes_ = {};
  buffer_.resize(kFillBytes);
  const Result<size_t> filled = fill_(buffer_.data(), buffer_.size());
  if (!filled) {
    error_ = filled.error();
    return false;
  }
  bytes_ = std::string_view(buffer_).substr(0, *filled);
  return *filled > 0;
}

std::string_view Input::Some(uint64_t size) {
  if (error_) return {};
  if (at_ == bytes_.size() && !Refill()) {
    Damaged("it ends here, in the middle of its contents: it was cut off");
    return {};
  }
  const std::string_view some = bytes_.substr(at_, size);
  at_ += some.size();
  return some;
}

bool Input::AtEnd() { return !error_ && at_ == bytes_.size() && !Refill() && !error_; }

std::string Input::Raw(size_t bytes) {
  std::string raw;
  while (raw.size() < bytes && ok()) raw += Some(bytes - raw.size());
  return ok() ? raw : std::string();
}

void Input::Skip(uint64_t bytes) {
  while (bytes > 0 && ok()) bytes -= Some(bytes).size();
}

uint64_t Input::LittleEndian(size_t bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes; ++i) {
    const std::string_view one = Some(1);
    if (one.empty()) return 0;
    value |= uint64_t{static_cast<unsigned char>(one[0])} << (8 * i);
  }
  return value;
}

uint64_t Input::BigEndian(size_t bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes; ++i) value = value << 8 | U8();
  return ok() ? value : 0;
}

Input::Head Input::TakeHead() {
  const uint8_t first = U8();
  const uint64_t low = first & 0x3f;
  switch (first >> 6) {
    case 0:
      return {.value = low};
    case 1:
      return {.value = low << 8 | U8()};
    case 3:
      return {.is_plain = false, .value = low};
    default:
      break;
  }
  if (low > 1) Damaged("an invalid length encoding");
  return {.value = BigEndian(low == 0 ? 4 : 8)};
}

uint64_t Input::Length() {
  const Head head = TakeHead();
  if (!head.is_plain) Damaged("a string where a length is expected");
  return ok() ? head.value : 0;
}

Input::String Input::Text() {
  const Head head = TakeHead();
  if (!ok()) return {};
  if (head.is_plain) {
    if (head.value <= kStringBytesMax) return {.bytes = Raw(head.value), .size = head.value};
    Skip(head.value);
    return {.bytes = {}, .size = head.value};
  }
  if (head.value == kCompressed) return TakeCompressed();
  if (head.value >= kNumberKinds) {
    Damaged("an invalid string encoding");
    return {};
  }
  const size_t bytes = size_t{1} << head.value;
  const uint64_t number = LittleEndian(bytes);
  // The highest bit is the sign.
  const uint64_t sign = uint64_t{1} << (8 * bytes - 1);
  std::string text = fmt::format("{}", static_cast<int64_t>((number ^ sign) - sign));
  const uint64_t size = text.size();
  return {.bytes = std::move(text), .size = size};
}

Input::String Input::TakeCompressed() {
  const uint64_t compressed_size = Length();
  const uint64_t size = Length();
  // Nobody writes what does not become shorter.
  if (compressed_size == 0 || compressed_size >= size || size / kLzfRatioMax > compressed_size) {
    Damaged("a compressed string with impossible lengths");
    return {};
  }
  if (size > kStringBytesMax) {
    Skip(compressed_size);
    return {.bytes = {}, .size = size};
  }
  const std::string compressed = Raw(compressed_size);
  if (!ok()) return {};
  std::string bytes(size, '\0');
  if (lzf_decompress(compressed.data(), static_cast<unsigned>(compressed_size), bytes.data(),
                     static_cast<unsigned>(size)) != size) {
    Damaged("a compressed string that is damaged");
    return {};
  }
  return {.bytes = std::move(bytes), .size = size};
}

void Input::SkipText() {
  const Head head = TakeHead();
  if (head.is_plain) return Skip(head.value);
  if (head.value == kCompressed) {
    const uint64_t compressed_size = Length();
    Length();
    return Skip(compressed_size);
  }
  if (head.value >= kNumberKinds) return Damaged("an invalid string encoding");
  Skip(uint64_t{1} << head.value);
}

}  // namespace eddy::rdb
