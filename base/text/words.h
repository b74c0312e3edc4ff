// A command as one string: its words, each with its length. So it travels and is kept in one piece,
// and whoever runs it borrows the words from there.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace eddy {

std::string PackWords(std::span<const std::string_view> words);

// Borrowed from `packed`; nullopt for what PackWords has not made, and for no words at all.
std::optional<std::vector<std::string_view>> UnpackWords(std::string_view packed);

// The command's name, without reading the rest. Borrowed; empty if there is none.
std::string_view FirstWord(std::string_view packed);

}  // namespace eddy
