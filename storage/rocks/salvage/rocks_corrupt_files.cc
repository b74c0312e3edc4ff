#include "storage/rocks/salvage/rocks_corrupt_files.h"

#include <system_error>
#include <tuple>

#include <fmt/core.h>

#include "storage/rocks/durable_file.h"

namespace eddy::storage {

std::filesystem::path CorruptFilesOf(const std::filesystem::path& directory) {
  return directory / "corrupt";
}

std::string KeepCorruptFile(const std::filesystem::path& file) {
  namespace fs = std::filesystem;
  std::error_code failed;
  if (!fs::exists(file, failed)) return {};
  const fs::path kept = CorruptFilesOf(file.parent_path()) / file.filename();
  fs::create_directory(kept.parent_path(), failed);
  if (!failed && !fs::exists(kept, failed)) {
    if (file.extension() == ".sst") {
      fs::create_hard_link(file, kept, failed);
    } else if (!fs::copy_file(file, kept, failed)) {
      std::error_code ignored;
      fs::remove(kept, ignored);
    }
  }
  if (failed) return fmt::format("{} could not be kept: {}. ", file.string(), failed.message());
  for (const fs::path& path : {kept, kept.parent_path(), file.parent_path()}) {
    std::ignore = SyncPath(path);  // a failing disk must not stop the repair
  }
  return fmt::format("The corrupt file is kept as {}. ", kept.string());
}

}  // namespace eddy::storage
