#include "tools/backup/export/text_decoder.h"

#include <utility>

#include <fmt/format.h>

namespace eddy::tools {

namespace {

// Enough to tell UTF-32 from UTF-16.
constexpr size_t kMarkBytesMax = 4;

// The first bytes of each format, and the command that unpacks it to standard output.
constexpr std::pair<std::string_view, std::string_view> kCompressedFormats[] = {
    {"\x1f\x8b", "zcat"}, {"\x28\xb5\x2f\xfd", "zstdcat"}, {"\xfd\x37zX", "xzcat"},
    {"BZh9", "bzcat"},    {"PK\x03\x04", "unzip -p"},
};

void AppendUtf8(uint32_t point, std::string* text) {
  const auto byte = [&](uint32_t bits) { text->push_back(static_cast<char>(bits)); };
  const auto rest = [&](unsigned shift) { byte(0x80 | ((point >> shift) & 0x3f)); };
  if (point < 0x80) {
    byte(point);
  } else if (point < 0x800) {
    byte(0xc0 | (point >> 6));
    rest(0);
  } else if (point < 0x10000) {
    byte(0xe0 | (point >> 12));
    rest(6);
    rest(0);
  } else {
    byte(0xf0 | (point >> 18));
    rest(12);
    rest(6);
    rest(0);
  }
}

std::unexpected<Error> BrokenUtf16() {
  return Fail(Code::kInvalidArgument,
              "it starts as UTF-16 but is not valid UTF-16: save it as UTF-8");
}

}  // namespace

Status TextDecoder::Add(std::string_view bytes, bool last, std::string* text) {
  if (encoding_ == Encoding::kUtf8) {
    text->append(bytes);
    return {};
  }
  held_.append(bytes);
  if (encoding_ == Encoding::kUnknown) {
    if (held_.size() < kMarkBytesMax && !last) return {};
    if (Status known = Detect(); !known) return known;
  }
  if (encoding_ != Encoding::kUtf8) return AddUnits(last, text);
  text->append(held_);
  held_ = {};
  return {};
}

Status TextDecoder::Detect() {
  const std::string_view held = held_;
  using std::string_view_literals::operator""sv;
  if (held.starts_with("\xff\xfe\0\0"sv) || held.starts_with("\0\0\xfe\xff"sv)) {
    return Fail(Code::kInvalidArgument, "it is UTF-32: save it as UTF-8");
  }
  for (const auto& [magic, unpack] : kCompressedFormats) {
    if (!held.starts_with(magic)) continue;
    return Fail(Code::kInvalidArgument,
                fmt::format("it is compressed: unpack it, or pipe it in with '{} FILE |' and name "
                            "- as the file",
                            unpack));
  }
  size_t mark = 2;
  if (held.starts_with("\xff\xfe"sv)) {
    encoding_ = Encoding::kUtf16Little;
  } else if (held.starts_with("\xfe\xff"sv)) {
    encoding_ = Encoding::kUtf16Big;
  } else {
    mark = 0;
    // Text that begins with a character of ASCII, as all does that is read here.
    const bool pair = held.size() >= 2;
    if (pair && held[0] != 0 && held[1] == 0) {
      encoding_ = Encoding::kUtf16Little;
    } else if (pair && held[0] == 0 && held[1] != 0) {
      encoding_ = Encoding::kUtf16Big;
    } else {
      encoding_ = Encoding::kUtf8;
      if (held.starts_with("\xef\xbb\xbf")) mark = 3;
    }
  }
  held_.erase(0, mark);
  return {};
}

Status TextDecoder::AddUnits(bool last, std::string* text) {
  const size_t high = encoding_ == Encoding::kUtf16Big ? 0 : 1;
  size_t at = 0;
  for (; at + 2 <= held_.size(); at += 2) {
    const uint32_t unit = static_cast<uint32_t>(static_cast<uint8_t>(held_[at + high])) << 8 |
                          static_cast<uint8_t>(held_[at + 1 - high]);
    const bool second_half = unit >= 0xdc00 && unit < 0xe000;
    if (second_half != (surrogate_ != 0)) return BrokenUtf16();
    if (second_half) {
      AppendUtf8(0x10000 + ((surrogate_ - 0xd800) << 10) + (unit - 0xdc00), text);
      surrogate_ = 0;
    } else if (unit >= 0xd800 && unit < 0xdc00) {
      surrogate_ = unit;
    } else {
      AppendUtf8(unit, text);
    }
  }
  held_.erase(0, at);
  if (last && (!held_.empty() || surrogate_ != 0)) return BrokenUtf16();
  return {};
}

}  // namespace eddy::tools
