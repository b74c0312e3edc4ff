#include "model/rdb/packed.h"

#include <charconv>

namespace eddy::rdb {

namespace {

constexpr char kPackedEnd = '\xff';

}  // namespace

Packed::Packed(Packing packing, std::string_view bytes) : packing_(packing), rest_(bytes) {
  const uint64_t size = bytes.size();
  switch (packing) {
    case Packing::kIntset: {
      number_bytes_ = LittleEndian(4);
      const uint64_t count = LittleEndian(4);
      const bool known = number_bytes_ == 2 || number_bytes_ == 4 || number_bytes_ == 8;
      if (!known || rest_.size() != count * number_bytes_) Damaged();
      return;
    }
    case Packing::kZiplist:
      if (LittleEndian(4) != size) Damaged();
      Raw(6);
      break;
    case Packing::kListpack:
      if (LittleEndian(4) != size) Damaged();
      Raw(2);
      break;
    case Packing::kZipmap:
      Raw(1);
      break;
  }
  if (rest_.empty() || rest_.back() != kPackedEnd) Damaged();
}

std::optional<std::string_view> Packed::Damaged() {
  damaged_ = true;
  rest_ = {};
  return std::nullopt;
}

std::optional<std::string_view> Packed::Next() {
  if (damaged_) return std::nullopt;
  if (packing_ == Packing::kIntset) {
    if (rest_.empty()) return std::nullopt;
    return NextOfIntset();
  }
  if (rest_.size() <= 1) {
    // The end itself, which may not stand in the place of a value.
    if (rest_.empty() || rest_[0] != kPackedEnd || is_value_) return Damaged();
    return std::nullopt;
  }
  std::string_view next;
  if (packing_ == Packing::kZiplist) next = NextOfZiplist();
  if (packing_ == Packing::kListpack) next = NextOfListpack();
  if (packing_ == Packing::kZipmap) next = NextOfZipmap();
  return damaged_ ? std::nullopt : std::optional(next);
}

std::string_view Packed::Raw(uint64_t size) {
  if (size > rest_.size()) {
    Damaged();
    return {};
  }
  const std::string_view bytes = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return bytes;
}

uint64_t Packed::LittleEndian(size_t bytes) {
  uint64_t value = 0;
  const std::string_view raw = Raw(bytes);
  for (size_t i = raw.size(); i-- > 0;) value = value << 8 | static_cast<unsigned char>(raw[i]);
  return value;
}

uint64_t Packed::BigEndian(size_t bytes) {
  uint64_t value = 0;
  for (const char c : Raw(bytes)) value = value << 8 | static_cast<unsigned char>(c);
  return value;
}

std::string_view Packed::Number(uint64_t value, size_t bits) {
  const uint64_t sign = uint64_t{1} << (bits - 1);
  const auto number = static_cast<int64_t>((value ^ sign) - sign);
  const auto end = std::to_chars(digits_.data(), digits_.data() + digits_.size(), number).ptr;
  return {digits_.data(), static_cast<size_t>(end - digits_.data())};
}

std::string_view Packed::NextOfIntset() {
  return Number(LittleEndian(number_bytes_), 8 * number_bytes_);
}

std::string_view Packed::NextOfZiplist() {
  constexpr uint64_t kLarge = 0xfe;  // four bytes follow that hold the size of the one before
  if (LittleEndian(1) == kLarge) Raw(4);
  const uint64_t head = LittleEndian(1);
  const uint64_t low = head & 0x3f;
  if (head >> 6 == 0) return Raw(low);
  if (head >> 6 == 1) return Raw(low << 8 | LittleEndian(1));
  if (head >> 6 == 2) return Raw(BigEndian(4));
  switch (head) {
    case 0xc0:
      return Number(LittleEndian(2), 16);
    case 0xd0:
      return Number(LittleEndian(4), 32);
    case 0xe0:
      return Number(LittleEndian(8), 64);
    case 0xf0:
      return Number(LittleEndian(3), 24);
    case 0xfe:
      return Number(LittleEndian(1), 8);
    default:
      break;
  }
  // 1111nnnn: n - 1, from 0 to 12.
  if (head > 0xf0 && head < 0xfe) return Number(head - 0xf1, 8);
  Damaged();
  return {};
}

std::string_view Packed::NextOfListpack() {
  const size_t before = rest_.size();
  const uint64_t head = LittleEndian(1);
  std::string_view element;
  if (head >> 7 == 0) {
    element = Number(head, 8);
  } else if (head >> 6 == 2) {
    element = Raw(head & 0x3f);
  } else if (head >> 5 == 6) {
    element = Number((head & 0x1f) << 8 | LittleEndian(1), 13);
  } else if (head >> 4 == 14) {
    element = Raw((head & 0xf) << 8 | LittleEndian(1));
  } else if (head == 0xf0) {
    element = Raw(LittleEndian(4));
  } else if (head >= 0xf1 && head <= 0xf4) {
    const size_t bytes = head == 0xf4 ? 8 : head - 0xef;
    element = Number(LittleEndian(bytes), 8 * bytes);
  } else {
    Damaged();
  }
  // The size of what was read, 7 bits a byte.
  const size_t size = before - rest_.size();
  size_t bytes = 1;
  for (size_t left = size >> 7; left > 0 && bytes < 5; left >>= 7) ++bytes;
  // Older servers write a leading zero before the largest size that fits two, three or four bytes
  // (16,383 and so on). Otherwise the first byte is never zero.
  if (size + 1 == size_t{1} << (7 * bytes) && rest_.starts_with('\0')) ++bytes;
  Raw(bytes);
  return element;
}

std::string_view Packed::NextOfZipmap() {
  constexpr uint64_t kLarge = 0xfe;  // four bytes follow that hold the size
  uint64_t size = LittleEndian(1);
  if (size == kLarge) size = LittleEndian(4);
  const uint64_t room = is_value_ ? LittleEndian(1) : 0;
  const std::string_view element = Raw(size);
  Raw(room);
  is_value_ = !is_value_;
  return element;
}

}  // namespace eddy::rdb
