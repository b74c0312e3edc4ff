#include "tools/migrate/content_encoding.h"

#include <zlib.h>

#include <array>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/text/figures.h"
#include "base/text/text.h"

namespace eddy::tools {

namespace {

// zlib's windowBits arguments.
constexpr int kGzipOrZlibFormat = MAX_WBITS + 32;
constexpr int kRawDeflateFormat = -MAX_WBITS;

Result<std::string> InflateContent(std::string* bytes, int format) {
  z_stream stream{};
  CHECK(inflateInit2(&stream, format) == Z_OK);
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ends(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(bytes->data());
  stream.avail_in = static_cast<uInt>(bytes->size());
  std::string plain;
  std::array<char, 16 * 1024> piece{};
  for (;;) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = static_cast<uInt>(piece.size());
    const int result = inflate(&stream, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END) {
      return Fail(Code::kCorruption, "the value does not match its Content-Encoding");
    }
    plain.append(piece.data(), piece.size() - stream.avail_out);
    if (plain.size() > kValueBytesMax) {
      return Fail(Code::kTooLarge, fmt::format("the value has more than {} when decompressed",
                                               FormatBytes(kValueBytesMax)));
    }
    if (result != Z_STREAM_END) continue;
    if (stream.avail_in == 0) return plain;
    inflateReset(&stream);  // a gzip file may have several members
  }
}

}  // namespace

Result<std::string> DecodeContent(std::string_view encodings, std::string bytes) {
  // The header lists them in the order in which they were applied.
  while (!encodings.empty()) {
    const size_t before = encodings.find_last_of(", ");
    const bool is_first = before == std::string_view::npos;
    const std::string name = LowerCase(encodings.substr(is_first ? 0 : before + 1));
    encodings = encodings.substr(0, is_first ? 0 : before);
    // Some Riak clients put the character set here.
    if (name.empty() || name == "identity" || name == "utf-8" || name == "binary") continue;
    if (name != "gzip" && name != "x-gzip" && name != "deflate") {
      return Fail(Code::kUnsupported,
                  fmt::format("its Content-Encoding is {}: only gzip and deflate can be decoded",
                              Quoted(name)));
    }
    auto plain = InflateContent(&bytes, kGzipOrZlibFormat);
    // Some writers of "deflate" omit the zlib header.
    if (!plain && plain.error().code == Code::kCorruption && name == "deflate") {
      plain = InflateContent(&bytes, kRawDeflateFormat);
    }
    if (!plain) return plain;
    bytes = *std::move(plain);
  }
  return bytes;
}

}  // namespace eddy::tools
