#include "base/text/text_decoder.h"

#include <algorithm>
#include <cwchar>
#include <istream>
#include <locale>

#include <fmt/core.h>

namespace eddy {

namespace {

constexpr size_t kMarkBytesMax = 4;  // that of UTF-32

}  // namespace

Status TextDecoder::Add(std::string_view bytes, bool last, std::string* text) {
  if (encoding_ == Encoding::kUtf8) {
    text->append(bytes);
    return {};
  }
  held_.append(bytes);
  if (encoding_ == Encoding::kUnknown) {
    if (held_.size() < kMarkBytesMax && !last) return {};
    if (Status known = ReadMark(); !known) return known;
  }
  if (encoding_ != Encoding::kUtf8) return AddUtf16(last, text);
  text->append(held_);
  held_ = {};
  return {};
}

Status TextDecoder::ReadMark() {
  using std::string_view_literals::operator""sv;
  const std::string_view first = std::string_view(held_).substr(0, kMarkBytesMax);
  if (first == "\xff\xfe\0\0"sv || first == "\0\0\xfe\xff"sv) {
    return Fail(Code::kInvalidArgument, "it is UTF-32: save it as UTF-8");
  }
  if (first.starts_with("\xff\xfe") || first.starts_with("\xfe\xff")) {
    encoding_ = first.front() == '\xff' ? Encoding::kUtf16Little : Encoding::kUtf16Big;
    held_.erase(0, 2);
    return {};
  }
  if (first.contains('\0')) {
    return Fail(Code::kInvalidArgument,
                "line 1 is not UTF-8 text, because it has a zero byte: save the file as UTF-8");
  }
  encoding_ = Encoding::kUtf8;
  if (first.starts_with("\xef\xbb\xbf")) held_.erase(0, 3);
  return {};
}

Status TextDecoder::AddUtf16(bool last, std::string* text) {
  constexpr size_t kBytesPerUnitMax = 3;
  const size_t high = encoding_ == Encoding::kUtf16Big ? 0 : 1;
  std::u16string units(held_.size() / 2, u'\0');
  for (size_t i = 0; i < units.size(); ++i) {
    units[i] = static_cast<char16_t>(static_cast<uint8_t>(held_[2 * i + high]) << 8 |
                                     static_cast<uint8_t>(held_[2 * i + 1 - high]));
  }
  std::u8string converted(kBytesPerUnitMax * units.size(), u8'\0');
  std::mbstate_t state = {};
  const char16_t* read = nullptr;
  char8_t* written = nullptr;
  const auto outcome =
      std::use_facet<std::codecvt<char16_t, char8_t, std::mbstate_t>>(std::locale::classic())
          .out(state, units.data(), units.data() + units.size(), read, converted.data(),
               converted.data() + converted.size(), written);
  text->append(converted.data(), written);
  line_ += static_cast<uint64_t>(std::count(converted.data(), written, u8'\n'));
  held_.erase(0, 2 * static_cast<size_t>(read - units.data()));
  if (outcome != std::codecvt_base::error && (!last || held_.empty())) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("it starts as UTF-16, but line {} is not: save it as UTF-8", line_));
}

Result<std::string> ReadFirstLine(std::istream* file) {
  TextDecoder decoder;
  std::string text;
  for (bool last = false; !last && !text.contains('\n');) {
    char byte = 0;
    last = !file->get(byte);
    const Status decoded = decoder.Add(std::string_view(&byte, last ? 0 : 1), last, &text);
    if (!decoded) return std::unexpected(decoded.error());
  }
  text.resize(std::min(text.size(), text.find('\n')));
  if (text.ends_with('\r')) text.pop_back();
  return text;
}

}  // namespace eddy
