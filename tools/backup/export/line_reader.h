// Lines of a file or of standard input, without ever waiting when there is something else to do: a
// pipe whose writer is slow must not keep replies from being taken. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/text/text_decoder.h"

namespace eddy::tools {

class LineReader {
 public:
  struct Line {
    uint64_t number = 0;  // from 1
    std::string text;     // without its newline
  };
  enum class State { kMore, kWaiting, kEnd };
  // kText: the lines are UTF-8, whatever of base/text/text_decoder.h the file is.
  enum class Content { kBytes, kText };

  // "-" is standard input. `begun`: what was read of a pipe already. kIo when it cannot be opened.
  [[nodiscard]] static Result<LineReader> Open(const std::string& path, size_t line_bytes_max,
                                               Content content = Content::kBytes,
                                               std::string begun = {});
  // Fills a buffer as read(2) does, and may block.
  using Source = std::function<Result<size_t>(char* into, size_t bytes)>;
  // Of a text that is no plain file. It has no fd(), and never says kWaiting.
  LineReader(std::string name, Source source, size_t line_bytes_max);
  LineReader(LineReader&& other) noexcept;
  LineReader& operator=(LineReader&&) = delete;
  ~LineReader();

  // Puts the next line into `line` and says kMore; kWaiting when none is there yet (poll fd()),
  // kEnd after the last one. kIo, kInvalidArgument for a text in an unknown encoding, and kTooLarge
  // for a line over the limit, after which nothing more can be read.
  [[nodiscard]] Result<State> Next(Line* line);

  int fd() const { return fd_; }
  // For messages.
  const std::string& name() const { return name_; }
  uint64_t bytes_taken() const { return bytes_taken_; }
  // Of a regular file; nothing where it cannot be known.
  std::optional<uint64_t> bytes_total() const { return bytes_total_; }

 private:
  LineReader(std::string name, int fd, size_t line_bytes_max, Content content, std::string begun);
  // Takes more bytes into the buffer. kWaiting when there are none yet.
  [[nodiscard]] Result<State> Read();

  std::string name_;
  int fd_;
  Source source_;  // instead of fd_
  size_t line_bytes_max_;
  std::optional<uint64_t> bytes_total_;
  std::optional<TextDecoder> decoder_;  // of a text

  std::string begun_;  // not yet in the buffer
  std::string first_bytes_;
  std::string buffer_;
  size_t begin_ = 0;     // of what is not yet taken
  size_t searched_ = 0;  // no newline before here
  bool at_end_ = false;
  uint64_t bytes_taken_ = 0;
  uint64_t lines_ = 0;
};

}  // namespace eddy::tools
