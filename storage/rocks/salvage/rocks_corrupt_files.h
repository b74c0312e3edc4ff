// Keeps corrupt files in the directory `corrupt` before a repair drops or changes them, because
// they may hold the only copy of some bytes. Only an operator removes them, by hand or with a
// purge.
#pragma once

#include <filesystem>
#include <string>

namespace eddy::storage {

std::filesystem::path CorruptFilesOf(const std::filesystem::path& directory);

// Keeps a table as a hard link, and any other file as a copy. An earlier copy stays as it is.
// Returns a sentence for people, with a trailing space, that says where the file is or why it could
// not be kept; nothing for a file that is missing.
std::string KeepCorruptFile(const std::filesystem::path& file);

}  // namespace eddy::storage
