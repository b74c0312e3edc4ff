// The JSON objects of a file, one after the other, in whichever of these ways it holds them:
//
//   {"key":"a"}          [                  {
//   {"key":"b"}            {"key":"a"},       "key": "a"
//                          {"key":"b"}      }
//                        ]                  {"key": "b"}
//
// The first, JSON Lines, is read line by line, so one that is wrong leaves the others whole. In the
// other ways nobody can tell where the next object begins after one that is wrong, so the first
// mistake ends the reading. Never waits (tools/backup/export/line_reader.h). One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "base/status.h"
#include "tools/backup/export/line_reader.h"

namespace eddy::tools {

class JsonReader {
 public:
  using Line = LineReader::Line;
  using State = LineReader::State;

  // "-" is standard input. `begun`: what was read of a pipe already. kIo when it cannot be opened.
  // Lines, or objects that begin, before `first_line` are left out.
  [[nodiscard]] static Result<JsonReader> Open(const std::string& path, size_t object_bytes_max,
                                               uint64_t first_line = 1, std::string begun = {});
  // `example`: a good line, for the error about a file that is not JSON.
  JsonReader(LineReader lines, size_t object_bytes_max, uint64_t first_line, const char* example)
      : lines_(std::move(lines)),
        object_bytes_max_(object_bytes_max),
        first_line_(first_line),
        example_(example) {}

  // Puts the text of the next object on one line, numbered as the line on which it begins; of JSON
  // Lines each line that is not blank, whatever it holds. The error is the file's and says what to
  // do; then nothing more can be read.
  [[nodiscard]] Result<State> Next(Line* line);

  int fd() const { return lines_.fd(); }
  uint64_t bytes_taken() const { return lines_.bytes_taken(); }
  std::optional<uint64_t> bytes_total() const { return lines_.bytes_total(); }

 private:
  enum class Layout : uint8_t { kUnknown, kLines, kSpread };

  // The next line that is not blank; NextSeen: also one that was looked at before.
  [[nodiscard]] Result<State> NextText(Line* line);
  [[nodiscard]] Result<State> NextSeen(Line* line);
  // What the first lines say of the layout; kMore when it is known.
  [[nodiscard]] Result<State> FindLayout();
  [[nodiscard]] Result<State> NextSpread(Line* line);
  // Takes `current_` on to the end of an object; whether there was one.
  [[nodiscard]] Result<bool> ScanObject();
  std::unexpected<Error> Wrong(uint64_t number, const std::string& what) const;

  LineReader lines_;
  const size_t object_bytes_max_;
  const uint64_t first_line_;
  const char* const example_;

  Layout layout_ = Layout::kUnknown;
  std::deque<Line> seen_;  // lines that were read to find the layout
  bool titled_ = false;    // the first of them is a title, and given as any wrong line is

  // Of a file whose objects are spread over lines.
  Line current_;
  size_t at_ = 0;  // what of it is not scanned yet
  Line object_;    // as far as it has come
  size_t depth_ = 0;
  bool in_array_ = false;  // that holds the objects
  bool in_string_ = false;
  bool escaped_ = false;
};

}  // namespace eddy::tools
