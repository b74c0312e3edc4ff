// Makes text safe to show on a terminal. Names and error texts are arbitrary bytes, and a terminal
// acts on control characters: they can move the cursor, forge lines or reorder what is shown. Pure.
#pragma once

#include <string>
#include <string_view>

namespace eddy::tools {

enum class LineBreaks { kEscape, kKeep };

// Writes C0 controls other than tab, and bytes that are not UTF-8, as \xNN. Writes DEL, C1
// controls, bidirectional controls and Unicode line separators as \uNNNN, so that JSON keeps its
// meaning.
std::string TerminalText(std::string_view text, LineBreaks breaks = LineBreaks::kEscape);

}  // namespace eddy::tools
