#include "tools/backup/copied_directories.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>

#include <fmt/format.h>

#include "ring/layout_history.h"
#include "storage/identity.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::tools {

namespace {

namespace fs = std::filesystem;

constexpr int kDepthMax = 6;

// Those of RocksDB databases, in the order of their names.
std::vector<std::string> FindDatabases(const std::string& directory) {
  std::vector<std::string> found;
  std::error_code error;
  if (fs::exists(fs::path(directory) / "CURRENT", error)) found.push_back(directory);
  fs::recursive_directory_iterator entry(directory, fs::directory_options::skip_permission_denied,
                                         error);
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    std::error_code ignored;
    if (!entry->is_directory(ignored)) continue;
    // Within a node's directory lie those of its other cores, and a backup that it was making.
    const bool is_part = fs::exists(entry->path().parent_path() / "CURRENT", ignored) &&
                         !entry->path().filename().string().starts_with("core");
    if (!is_part && fs::exists(entry->path() / "CURRENT", ignored))
      found.push_back(entry->path().string());
    if (is_part || entry.depth() == kDepthMax) entry.disable_recursion_pending();
  }
  std::ranges::sort(found);
  return found;
}

}  // namespace

Result<CopiedCluster> FindCopies(const std::string& directory) {
  CopiedCluster copies;
  std::optional<ring::Layout> newest;
  for (const std::string& path : FindDatabases(directory)) {
    const auto engine = storage::RocksEngine::OpenToRead(path);
    if (!engine) return std::unexpected(engine.error());
    const auto identity = storage::PeekIdentity(engine->get());
    if (!identity) {
      return Fail(identity.error().code, fmt::format("{}: {}", path, identity.error().text));
    }
    if (!copies.directories.empty() && identity->cluster != copies.cluster) {
      return Fail(
          Code::kWrongCluster,
          fmt::format("{} and {} are of clusters {} and {}: name a directory with the copies "
                      "of one",
                      copies.directories.front().path, path, copies.cluster, identity->cluster));
    }
    copies.cluster = identity->cluster;
    copies.directories.push_back({.path = path, .name = identity->name, .node = identity->node});
    const auto layouts = ring::LayoutHistory::Decode(identity->layouts);
    if (layouts && (!newest || newest->version() < layouts->newest().version())) {
      newest = layouts->newest();
    }
  }
  if (copies.directories.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is no copy of a node's data directory in {}", directory));
  }
  if (!newest) return copies;
  for (const ring::Member& member : newest->members()) {
    const bool there = std::ranges::find(copies.directories, member.id, &CopiedDirectory::node) !=
                       copies.directories.end();
    if (!there) copies.missing.push_back(member.name);
  }
  return copies;
}

}  // namespace eddy::tools
