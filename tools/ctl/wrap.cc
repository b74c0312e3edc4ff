#include "tools/ctl/wrap.h"

#include <algorithm>

namespace eddy::tools {

namespace {

size_t ColumnsTaken(std::string_view text) {
  size_t columns = 0;
  bool in_colour = false;
  for (const char byte : text) {
    in_colour = in_colour || byte == '\x1b';
    const bool continues_letter = (byte & 0xc0) == 0x80;
    if (!in_colour && !continues_letter) ++columns;
    in_colour = in_colour && byte != 'm';
  }
  return columns;
}

// Where the last column begins that leaves a third of the width.
size_t HangingIndent(std::string_view line, size_t columns) {
  size_t indent = 0;
  for (size_t at = line.find("  "); at != std::string_view::npos; at = line.find("  ", at)) {
    at = line.find_first_not_of(' ', at);
    const size_t column = ColumnsTaken(line.substr(0, at));
    if (column <= columns * 2 / 3) indent = column;
  }
  return indent;
}

// Of what begins `text` and is not to be broken: a word, or a command.
size_t UnbrokenBytes(std::string_view text) {
  if (text.starts_with("eddyctl ")) return text.size();
  const size_t from = text.starts_with("'eddyctl ") ? text.find('\'', 1) : 0;
  return std::min(text.find(' ', from), text.size());
}

void WrapLine(std::string_view line, size_t columns, std::string* out) {
  const size_t indent = HangingIndent(line, columns);
  size_t column = 0;
  while (!line.empty()) {
    size_t spaces = std::min(line.find_first_not_of(' '), line.size());
    const std::string_view word = line.substr(spaces, UnbrokenBytes(line.substr(spaces)));
    line.remove_prefix(spaces + word.size());
    if (column > indent && !word.empty() && column + spaces + ColumnsTaken(word) > columns) {
      out->push_back('\n');
      column = 0;
      spaces = indent;
    }
    out->append(spaces, ' ').append(word);
    column += spaces + ColumnsTaken(word);
  }
}

}  // namespace

std::string Wrapped(std::string_view text, size_t columns) {
  std::string wrapped;
  for (size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    WrapLine(text.substr(0, end), columns, &wrapped);
    wrapped.push_back('\n');
    text.remove_prefix(end + 1);
  }
  WrapLine(text, columns, &wrapped);
  return wrapped;
}

}  // namespace eddy::tools
