#include "storage/rocks/wal/rocks_log_check.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/wal/rocks_log_format.h"
#include "storage/rocks/wal/rocks_log_mend.h"
#include "storage/rocks/wal/rocks_log_sizes.h"
#include "storage/rocks/wal/rocks_synced_mark.h"

namespace eddy::storage {

namespace {

namespace fs = std::filesystem;

// What lies between two sound batches and is none.
struct Hole {
  size_t log = 0;  // which of them
  uint64_t begin = 0;
  uint64_t end = 0;
  uint64_t last_before = 0;             // the last row before it
  std::optional<uint64_t> first_after;  // the first behind it, in this log or a later one
  bool to_the_end = false;              // of its log
  bool may_be_padding = false;          // it is all zeros, to the end
};

// Finds the holes of all logs, told in their order.
class HoleFinder {
 public:
  [[nodiscard]] Status Read(const fs::path& log, bool is_newest) {
    begins_log_ = true;
    sound_up_to_ = 0;
    bad_ = false;
    batch_.reset();
    std::ifstream file(log, std::ios::binary);
    uint64_t at = 0;
    bool zeros = true;  // since the last sound batch
    std::string block(kLogBlockBytes, '\0');
    while (file) {
      file.read(block.data(), static_cast<std::streamsize>(block.size()));
      const auto bytes = static_cast<size_t>(file.gcount());
      const uint64_t sound_before = sound_up_to_;
      LookAt(std::string_view(block).substr(0, bytes), at);
      const size_t rest_at = sound_up_to_ > sound_before ? sound_up_to_ - at : 0;
      const bool rest_is_zeros =
          std::ranges::all_of(std::string_view(block).substr(rest_at, bytes - rest_at),
                              [](char c) { return c == '\0'; });
      zeros = rest_is_zeros && (zeros || sound_up_to_ > sound_before);
      at += bytes;
    }
    if (!file.eof()) return Fail(Code::kIo, fmt::format("cannot read {}", log.string()));
    // A part of a header at the end would keep recovery from reading the later logs.
    if ((bad_ || batch_ || !is_newest) && at > sound_up_to_) {
      holes_.push_back({.log = log_,
                        .begin = sound_up_to_,
                        .end = at,
                        .last_before = last_row_,
                        .first_after = {},
                        .to_the_end = true,
                        .may_be_padding = zeros});
    }
    ++log_;
    return {};
  }

  const std::vector<Hole>& holes() const { return holes_; }

 private:
  struct Batch {
    uint64_t begin = 0;
    std::string header;  // as much of it as has come
  };

  void LookAt(std::string_view block, uint64_t block_at) {
    size_t at = 0;
    while (block.size() - at >= kLogHeaderBytes) {
      const std::string_view rest = block.substr(at);
      if (const size_t bytes = SoundFragment(rest); bytes > 0) {
        Take(rest.substr(0, bytes), block_at + at);
        at += bytes;
        continue;
      }
      bad_ = true;
      batch_.reset();
      at += AfterBad(rest, block.size() == kLogBlockBytes);
    }
  }

  // To where the next fragment may begin. Where its length leads on it is believed; otherwise any
  // byte may be the next one's first.
  static size_t AfterBad(std::string_view rest, bool whole_block) {
    const size_t claimed = kLogHeaderBytes + FragmentLength(rest);
    if (claimed <= rest.size()) {
      const std::string_view next = rest.substr(claimed);
      if (SoundFragment(next) > 0 || (whole_block && next.size() < kLogHeaderBytes)) return claimed;
    }
    size_t at = 1;
    while (at < rest.size() && SoundFragment(rest.substr(at)) == 0) ++at;
    return at;
  }

  void Take(std::string_view fragment, uint64_t at) {
    const FragmentType type = FragmentTypeOf(fragment);
    if (type == FragmentType::kWhole || type == FragmentType::kFirst) {
      bad_ = bad_ || batch_;
      batch_ = Batch{.begin = at, .header = {}};
    } else if (!batch_) {
      bad_ = true;
      return;
    }
    fragment.remove_prefix(kLogHeaderBytes);
    std::string& header = batch_->header;
    header += fragment.substr(0, kBatchHeaderBytes - header.size());
    if (type == FragmentType::kFirst || type == FragmentType::kMiddle) return;
    const Batch batch = *std::exchange(batch_, std::nullopt);
    if (batch.header.size() < kBatchHeaderBytes) {
      bad_ = true;
      return;
    }
    ByteReader reader(batch.header);
    const uint64_t first = reader.U64();
    const uint64_t rows = reader.U32();
    TakeBatch(batch.begin, at + kLogHeaderBytes + fragment.size(), first, first + rows - 1);
  }

  void TakeBatch(uint64_t begin, uint64_t end, uint64_t first, uint64_t last) {
    if (first <= last_row_) {
      // In a log of its own a row comes after all others; where not, that is a log that somebody
      // has stored as a value, seen through a hole.
      if (!begins_log_) {
        bad_ = true;
        return;
      }
      // A process that had recovered the logs up to there went on from there.
      std::erase_if(holes_, [&](const Hole& hole) { return hole.last_before + 1 >= first; });
    }
    for (Hole& hole : holes_) {
      if (!hole.first_after) hole.first_after = first;
    }
    if (bad_) {
      holes_.push_back({.log = log_,
                        .begin = sound_up_to_,
                        .end = begin,
                        .last_before = last_row_,
                        .first_after = first});
    }
    bad_ = false;
    begins_log_ = false;
    sound_up_to_ = end;
    last_row_ = last;
  }

  std::vector<Hole> holes_;
  size_t log_ = 0;
  bool begins_log_ = true;
  uint64_t last_row_ = 0;
  uint64_t sound_up_to_ = 0;  // in this log
  bool bad_ = false;          // since then
  std::optional<Batch> batch_;
};

Result<std::string> ReadBytes(const fs::path& path, uint64_t begin, uint64_t end) {
  std::ifstream file(path, std::ios::binary);
  file.seekg(static_cast<std::streamoff>(begin));
  std::string bytes(end - begin, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file) return Fail(Code::kIo, fmt::format("cannot read {}", path.string()));
  return bytes;
}

// In the order in which they were written: by their numbers, which may outgrow their zeros.
Result<std::vector<fs::path>> LogsOf(const std::string& directory) {
  std::vector<std::pair<uint64_t, fs::path>> numbered;
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const fs::path& path = entry->path();
    if (path.extension() != ".log") continue;
    const std::string name = path.stem();
    uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    numbered.emplace_back(number, path);
  }
  if (error) {
    return Fail(Code::kIo, fmt::format("cannot list {}: {}", directory, error.message()));
  }
  std::ranges::sort(numbered);
  std::vector<fs::path> logs;
  for (auto& [number, path] : numbered) logs.push_back(std::move(path));
  return logs;
}

// The greatest sequence number that the tables still show; 0 if they cannot be listed.
uint64_t LastFlushedRow(const std::string& directory) {
  constexpr size_t kMemoryBytes = size_t{64} << 20;
  RocksOptions options = MakeRocksOptions(kMemoryBytes, 0, FileSizes());
  options.database.paranoid_checks = false;
  const auto families = Families::Open(directory, options, Families::Access::kRead);
  std::vector<rocksdb::LiveFileMetaData> tables;
  if (families.has_value()) (*families)->db()->GetLiveFilesMetaData(&tables);
  uint64_t last = 0;
  for (const auto& table : tables) last = std::max(last, table.largest_seqno);
  return last;
}

// Whether a log with a bad first batch provably begins after that row. The rows before it may be in
// no log, so this asks what is left of the batch, and the tables, which precede the newest log.
bool LogBeginsAfter(uint64_t row, const fs::path& log, bool is_newest) {
  const auto first = ReadBytes(log, kLogHeaderBytes, kLogHeaderBytes + sizeof(row));
  if (first.has_value() && ByteReader(*first).U64() == row + 1) return true;
  return is_newest && LastFlushedRow(log.parent_path()) >= row;
}

Status Change(const LogChange& change) {
  const int fd = ::open(change.log.c_str(), O_WRONLY | O_CLOEXEC);
  bool done = fd >= 0;
  if (done && !change.bytes) done = ::ftruncate(fd, static_cast<off_t>(change.at)) == 0;
  for (std::string_view left = change.bytes ? *change.bytes : std::string_view();
       done && !left.empty();) {
    const auto at = static_cast<off_t>(change.at + (change.bytes->size() - left.size()));
    const ssize_t written = ::pwrite(fd, left.data(), left.size(), at);
    done = written > 0;
    if (done) left.remove_prefix(static_cast<size_t>(written));
  }
  done = done && ::fsync(fd) == 0;
  if (fd >= 0) ::close(fd);
  if (done) return {};
  return Fail(Code::kIo, fmt::format("cannot write to {}", change.log.string()));
}

}  // namespace

Result<LogFindings> LookAtLogs(const std::string& directory) {
  const Result<std::vector<fs::path>> logs = LogsOf(directory);
  if (!logs.has_value()) return std::unexpected(logs.error());
  HoleFinder finder;
  for (const fs::path& log : *logs) {
    if (Status read = finder.Read(log, log == logs->back()); !read.has_value())
      return std::unexpected(read.error());
  }
  const std::optional<uint64_t> synced = SyncedMark::Read(directory);
  const Result<bool> cut_short = IsOlderLogCutShort(directory);
  if (!cut_short.has_value()) return std::unexpected(cut_short.error());
  LogFindings findings;
  findings.rotted = findings.lost = *cut_short;
  for (const Hole& hole : finder.holes()) {
    const fs::path& log = (*logs)[hole.log];
    const uint64_t next = hole.last_before + 1;
    const bool was_synced = synced ? *synced >= next : hole.first_after.has_value();
    const bool missing = hole.first_after != next;
    // Without any row before the zeros, only the tables can tell whether a synced one is missing.
    const bool just_ends = !hole.first_after && (!was_synced || hole.last_before == 0);
    if (hole.may_be_padding && (!missing || just_ends)) continue;
    Result<std::string> bytes =
        hole.may_be_padding ? std::string() : ReadBytes(log, hole.begin, hole.end);
    if (!bytes.has_value()) return std::unexpected(bytes.error());
    const size_t in_block = hole.begin % kLogBlockBytes;
    if (auto repaired = hole.may_be_padding
                            ? std::nullopt
                            : MendBatches(*std::move(bytes), in_block, hole.to_the_end)) {
      findings.rotted = true;
      findings.doubtful.merge(repaired->doubtful);
      findings.changes.push_back({log, hole.begin, std::move(repaired->bytes)});
      continue;
    }
    const bool is_unsynced_log = was_synced && synced && hole.begin == 0 &&
                                 LogBeginsAfter(*synced, log, log == logs->back());
    if (missing && (!was_synced || is_unsynced_log)) {
      // The end of what there is, here and in all later logs.
      findings.changes.push_back({log, hole.begin, std::nullopt});
      for (size_t later = hole.log + 1; later < logs->size(); ++later) {
        findings.changes.push_back({(*logs)[later], 0, std::nullopt});
      }
      break;
    }
    findings.rotted |= missing;
    findings.lost |= missing;
    std::optional<std::string> filler;
    if (!hole.to_the_end) filler = MakeFiller(hole.end - hole.begin, in_block, next);
    findings.changes.push_back({log, hole.begin, std::move(filler)});
  }
  // After an interrupted opening, the logs that these changes shorten must not look cut short.
  const LogChange forget_sizes{LogSizesPath(directory), 0, std::nullopt};
  if (std::error_code ignored; !findings.changes.empty() && fs::exists(forget_sizes.log, ignored)) {
    findings.changes.insert(findings.changes.begin(), forget_sizes);
  }
  return findings;
}

Status MendLogs(const LogFindings& findings) {
  for (const LogChange& change : findings.changes) {
    if (Status changed = Change(change); !changed.has_value()) return changed;
  }
  return {};
}

Result<bool> LogsHaveRotted(const std::string& directory) {
  const Result<LogFindings> findings = LookAtLogs(directory);
  if (!findings.has_value()) return std::unexpected(findings.error());
  return findings->rotted;
}

}  // namespace eddy::storage
