#include "storage/rocks/rocks_open.h"

#include <unistd.h>

#include <charconv>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <optional>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "storage/damage.h"
#include "storage/rocks/durable_file.h"
#include "storage/rocks/rocks_table_format.h"
#include "storage/rocks/salvage/rocks_corrupt_files.h"
#include "storage/rocks/salvage/rocks_meta_copy.h"
#include "storage/rocks/salvage/rocks_salvage.h"
#include "storage/rocks/wal/rocks_log_check.h"
#include "storage/rocks/wal/rocks_removals_copy.h"
#include "storage/rocks/wal/rocks_synced_mark.h"

namespace eddy::storage {

namespace {

namespace fs = std::filesystem;

std::string RottenLogMarkerOf(const std::string& path) { return path + "/ROTTEN-LOG"; }

std::vector<TokenRange> AllRanges() {
  std::vector<TokenRange> all(size_t{1} << kTokenRangeBits);
  std::iota(all.begin(), all.end(), TokenRange{0});
  return all;
}

// nullopt: there is nothing to mark.
std::optional<std::vector<TokenRange>> NotedRanges(const std::string& path) {
  std::ifstream file(RottenLogMarkerOf(path));
  if (!file) return std::nullopt;
  std::vector<TokenRange> ranges;
  for (std::string line; std::getline(file, line);) {
    TokenRange range = 0;
    const auto parsed = std::from_chars(line.data(), line.data() + line.size(), range, 16);
    if (parsed.ec != std::errc() || range >> kTokenRangeBits != 0) return AllRanges();
    ranges.push_back(range);
  }
  return ranges.empty() ? AllRanges() : ranges;
}

// Besides those that are noted already. Empty: all.
Status NoteRanges(const std::string& path, std::set<TokenRange> ranges) {
  const auto noted = NotedRanges(path);
  std::string lines;
  if (noted && !ranges.empty()) ranges.insert(noted->begin(), noted->end());
  for (const TokenRange range : ranges) lines += fmt::format("{:04x}\n", range);
  return WriteFileDurably(RottenLogMarkerOf(path), lines, 0644);
}

Status MendLog(const std::string& path, std::string* news) {
  const Result<LogFindings> findings = LookAtLogs(path);
  if (!findings.has_value()) return std::unexpected(findings.error());
  if (findings->lost || !findings->doubtful.empty()) {
    Status noted = NoteRanges(path, findings->lost ? std::set<TokenRange>() : findings->doubtful);
    if (!noted.has_value()) return noted;
  }
  if (findings->rotted && !findings->lost) {
    *news +=
        "single bytes of the write-ahead log were corrupt and have been corrected: check the "
        "disk. ";
  }
  std::set<fs::path> changed;
  for (const LogChange& change : findings->changes) {
    if (findings->lost && change.log.extension() == ".log") changed.insert(change.log);
  }
  for (const fs::path& log : changed) *news += KeepCorruptFile(log);
  return MendLogs(*findings);
}

Status RunSalvage(const std::string& path, RocksOptions options, std::string* news) {
  const Result<SalvageReport> report = Salvage(path, std::move(options));
  if (!report.has_value()) return std::unexpected(report.error());
  if (report->bad_tables == 0) {
    *news += "files were reported as corrupt, and all of them can be read now. ";
    return {};
  }
  *news += fmt::format("{} corrupt files were rewritten; {} of {} hash slots lost records. ",
                       report->bad_tables, report->damaged.size(), 1 << kTokenRangeBits);
  *news += report->kept;
  return {};
}

// Whether the rows can be read that say who the node is.
Status ReadMeta(const Families& families) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  const std::unique_ptr<rocksdb::Iterator> row(
      families.db()->NewIterator(options, families.Of(Space::kMeta)));
  for (row->SeekToFirst(); row->Valid();) row->Next();
  return ToStatus(row->status());
}

Result<Mended> OpenOnce(const std::string& path, RocksOptions options) {
  options.database.listeners.push_back(std::make_shared<MetaCopier>());
  Result<std::unique_ptr<Families>> families =
      Families::Open(path, options, Families::Access::kWrite);
  if (!families.has_value()) return std::unexpected(families.error());
  if (const Status read = ReadMeta(**families); !read.has_value()) {
    return std::unexpected(read.error());
  }
  return Mended{.families = *std::move(families), .memtables = options.data_memtables, .news = {}};
}

Status MarkRanges(const std::string& path, const Families& families, std::string* news) {
  const std::optional<std::vector<TokenRange>> ranges = NotedRanges(path);
  if (!ranges) return {};
  if (Status restored = RemovalsCopy::Restore(families); !restored) return restored;
  if (Status marked = MarkDamaged(families, *ranges); !marked.has_value()) return marked;
  std::error_code failed;
  fs::remove(RottenLogMarkerOf(path), failed);
  if (failed) return Fail(Code::kIo, failed.message());
  *news += fmt::format(
      "the write-ahead log is corrupt: this node does not answer for {} of {} hash slots until it "
      "has compared them with the other replicas",
      ranges->size(), 1 << kTokenRangeBits);
  return {};
}

}  // namespace

Result<Mended> OpenMended(const std::string& path, bool found,
                          const std::function<RocksOptions()>& make_options) {
  std::string news;
  const std::optional<uint64_t> synced = found ? SyncedMark::Read(path) : std::nullopt;
  Status ready = CheckTableFormats(path);
  if (ready.has_value() && found) ready = MendLog(path, &news);
  if (ready.has_value() && found && SalvageIsAskedFor(path)) {
    ready = RunSalvage(path, make_options(), &news);
  }
  if (!ready.has_value()) return CannotOpen(path, ready.error());
  Result<Mended> opened = OpenOnce(path, make_options());
  if (!opened.has_value() && opened.error().code == Code::kCorruption && found) {
    ready = RunSalvage(path, make_options(), &news);
    if (!ready.has_value()) return CannotOpen(path, ready.error());
    opened = OpenOnce(path, make_options());
  }
  if (!opened.has_value()) return CannotOpen(path, opened.error());
  KeepMetaCopies(*opened->families);
  ready = opened->families->DropLeftovers();
  // Its end is gone, with what a sync had covered.
  if (ready.has_value() && synced > opened->families->db()->GetLatestSequenceNumber()) {
    ready = NoteRanges(path, {});
  }
  if (ready.has_value()) ready = MarkRanges(path, *opened->families, &news);
  if (!ready.has_value()) return CannotOpen(path, ready.error());
  while (news.ends_with(' ') || news.ends_with('.')) news.pop_back();
  opened->news = std::move(news);
  return opened;
}

std::unexpected<Error> CannotOpen(const std::string& path, Error error) {
  if (error.code == Code::kInvalidArgument) return std::unexpected(std::move(error));
  error.text = fmt::format("cannot open the data directory {}: {}", path, error.text);
  if (error.code == Code::kCorruption) {
    error.text +=
        "; if its files cannot be brought back, start this node with an empty directory and "
        "--replace its own name, so that it copies the data from the other replicas";
  }
  return std::unexpected(std::move(error));
}

}  // namespace eddy::storage
