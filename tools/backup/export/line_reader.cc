#include "tools/backup/export/line_reader.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

namespace eddy::tools {

namespace {

// Otherwise each "line" of an archive would be reported as malformed.
Status CheckIsUnpacked(std::string_view first_bytes) {
  // The first bytes of each format, and the command that unpacks it to standard output.
  constexpr std::pair<std::string_view, std::string_view> kArchives[] = {
      {"\x1f\x8b", "zcat"}, {"\x28\xb5\x2f\xfd", "zstdcat"}, {"\xfd\x37zX", "xzcat"},
      {"BZh9", "bzcat"},    {"PK\x03\x04", "unzip -p"},
  };
  for (const auto& [magic, unpack] : kArchives) {
    if (!first_bytes.starts_with(magic)) continue;
    return Fail(Code::kInvalidArgument,
                fmt::format("it is compressed: unpack it, or pipe it in with '{} FILE |' and name "
                            "- as the file",
                            unpack));
  }
  return {};
}

}  // namespace

Result<LineReader> LineReader::Open(const std::string& path, size_t line_bytes_max, Content content,
                                    std::string begun) {
  if (path == "-") {
    return LineReader("standard input", dup(STDIN_FILENO), line_bytes_max, content,
                      std::move(begun));
  }
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    return Fail(Code::kIo, fmt::format("cannot open {}: {}", path, std::strerror(errno)));
  }
  return LineReader(path, fd, line_bytes_max, content, std::move(begun));
}

LineReader::LineReader(std::string name, int fd, size_t line_bytes_max, Content content,
                       std::string begun)
    : name_(std::move(name)), fd_(fd), line_bytes_max_(line_bytes_max), begun_(std::move(begun)) {
  if (content == Content::kText) decoder_.emplace();
  struct stat status{};
  if (fstat(fd_, &status) == 0 && S_ISREG(status.st_mode)) {
    const off_t here = std::max<off_t>(lseek(fd_, 0, SEEK_CUR), 0);
    bytes_total_ = static_cast<uint64_t>(std::max<off_t>(status.st_size - here, 0)) + begun_.size();
  }
}

LineReader::LineReader(std::string name, Source source, size_t line_bytes_max)
    : LineReader(std::move(name), -1, line_bytes_max, Content::kText, {}) {
  source_ = std::move(source);
}

LineReader::LineReader(LineReader&& other) noexcept
    : name_(std::move(other.name_)),
      fd_(std::exchange(other.fd_, -1)),
      source_(std::move(other.source_)),
      line_bytes_max_(other.line_bytes_max_),
      bytes_total_(other.bytes_total_),
      decoder_(std::move(other.decoder_)),
      begun_(std::move(other.begun_)),
      buffer_(std::move(other.buffer_)),
      begin_(other.begin_),
      searched_(other.searched_),
      at_end_(other.at_end_),
      bytes_taken_(other.bytes_taken_),
      lines_(other.lines_) {}

LineReader::~LineReader() {
  if (fd_ >= 0) close(fd_);
}

Result<LineReader::State> LineReader::Next(Line* line) {
  for (;;) {
    const size_t newline = buffer_.find('\n', searched_);
    if (newline != std::string::npos || (at_end_ && begin_ < buffer_.size())) {
      const size_t end = std::min(newline, buffer_.size());
      line->number = ++lines_;
      line->text.assign(buffer_, begin_, end - begin_);
      const size_t next = std::min(end + 1, buffer_.size());
      bytes_taken_ += next - begin_;
      begin_ = searched_ = next;
      return State::kMore;
    }
    if (at_end_) return State::kEnd;
    searched_ = buffer_.size();
    if (buffer_.size() - begin_ > line_bytes_max_) {
      return Fail(Code::kTooLarge,
                  fmt::format("{}: line {} has over {} bytes", name_, lines_ + 1, line_bytes_max_));
    }
    if (const auto read = Read(); !read || *read == State::kWaiting) return read;
  }
}

Result<LineReader::State> LineReader::Read() {
  constexpr size_t kLineReadBytes = 256 * 1024;
  pollfd readable{.fd = fd_, .events = POLLIN, .revents = 0};
  if (!source_ && begun_.empty() && poll(&readable, 1, 0) == 0) return State::kWaiting;
  buffer_.erase(0, begin_);
  searched_ -= begin_;
  begin_ = 0;
  const size_t size = buffer_.size();
  buffer_.resize(size + kLineReadBytes);
  auto count = static_cast<ssize_t>(begun_.copy(buffer_.data() + size, kLineReadBytes));
  if (source_) {
    const auto given = source_(buffer_.data() + size, kLineReadBytes);
    if (!given) return std::unexpected(given.error());
    count = static_cast<ssize_t>(*given);
  } else if (count == 0) {
    count = read(fd_, buffer_.data() + size, kLineReadBytes);
  }
  begun_.clear();
  buffer_.resize(size + static_cast<size_t>(std::max<ssize_t>(count, 0)));
  if (count < 0 && errno == EINTR) return State::kWaiting;
  if (count < 0) {
    return Fail(Code::kIo, fmt::format("cannot read {}: {}", name_, std::strerror(errno)));
  }
  at_end_ = count == 0;
  if (!decoder_) return State::kMore;
  const std::string bytes = buffer_.substr(size);
  buffer_.resize(size);
  // A pipe may deliver even the first few bytes in pieces.
  constexpr size_t kMagicBytesMax = 4;
  first_bytes_ += bytes.substr(0, kMagicBytesMax - first_bytes_.size());
  Status text = CheckIsUnpacked(first_bytes_);
  if (text) text = decoder_->Add(bytes, at_end_, &buffer_);
  if (!text) {
    return Fail(text.error().code, fmt::format("cannot read {}: {}", name_, text.error().text));
  }
  return State::kMore;
}

}  // namespace eddy::tools
