#include "tools/migrate/rdb_source.h"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

namespace eddy::tools {

std::string BucketOfDatabase(uint64_t number, bool standalone) {
  return number == 0 && !standalone ? "redis" : fmt::format("redis:{}", number);
}

SourceKey FromRedis(uint64_t number, rdb::Key key, const SourceOptions& options) {
  SourceKey taken{.number = number,
                  .entry = {.bucket = BucketOfDatabase(key.database, options.standalone),
                            .key = std::move(key.name)},
                  .refused = std::move(key.value.refused),
                  .unsupported_type = std::move(key.value.unsupported_type)};
  if (key.database >= kDatabases && !options.into_one && !taken.refused) {
    taken.refused = Error{Code::kUnsupported,
                          fmt::format("database {}: there are 0 to {}; --into names a bucket for "
                                      "all keys",
                                      key.database, kDatabases - 1)};
  }
  if (!taken.refused) {
    taken.entry.values.push_back({.bytes = std::move(key.value.bytes),
                                  .expires_at = key.expires_at,
                                  .collection = std::move(key.value.collection)});
  }
  return taken;
}

RdbSource::RdbSource(SourceFile file, SourceOptions options)
    : fd_(std::move(file.fd)),
      name_(std::move(file.name)),
      begun_(std::move(file.begun)),
      is_whole_log_(file.is_whole_log),
      options_(std::move(options)) {
  const off_t here = lseek(fd_.get(), 0, SEEK_CUR);
  struct stat status{};
  if (here >= 0 && fstat(fd_.get(), &status) == 0 && S_ISREG(status.st_mode)) {
    again_from_ = here;
    total_ = static_cast<uint64_t>(status.st_size - here) + begun_.size();
  }
  Begin();
}

Status RdbSource::Check(const std::function<void(uint64_t done)>& checked) {
  if (!again_from_) return {};
  for (;;) {
    const auto key = Next();
    if (!key) {
      return Fail(key.error().code, fmt::format("{}; nothing was stored", key.error().text));
    }
    if (!*key) break;
    checked(done());
  }
  if (lseek(fd_.get(), *again_from_, SEEK_SET) < 0) {
    return Fail(Code::kIo, fmt::format("cannot read {}: {}", name_, std::strerror(errno)));
  }
  Begin();
  return {};
}

void RdbSource::Begin() {
  taken_ = 0;
  keys_ = 0;
  input_ =
      std::make_unique<rdb::Input>([this](char* into, size_t size) { return Read(into, size); });
  file_ = std::make_unique<rdb::File>(input_.get());
}

Result<size_t> RdbSource::Read(char* into, size_t size) {
  if (taken_ < begun_.size()) {
    const size_t some = begun_.copy(into, size, taken_);
    taken_ += some;
    return some;
  }
  for (;;) {
    if (const Status ready = options_.wait(fd_.get(), POLLIN, Duration{}); !ready)
      return std::unexpected(ready.error());
    const ssize_t count = read(fd_.get(), into, size);
    if (count >= 0) return static_cast<size_t>(count);
    if (errno != EINTR && errno != EAGAIN) return Fail(Code::kIo, std::strerror(errno));
  }
}

Result<std::optional<SourceKey>> RdbSource::Next() {
  Result<std::optional<rdb::Key>> key = file_->Next();
  if (!key) {
    return Fail(key.error().code, fmt::format("cannot read {}: {}", name_, key.error().text));
  }
  if (!*key) return std::nullopt;
  return FromRedis(++keys_, *std::move(*key), options_);
}

SourceExtras RdbSource::extras() const {
  SourceExtras extras{.libraries = file_->libraries(), .left_out = file_->left_out()};
  if (file_->is_append_only_base() && !is_whole_log_) {
    extras.warnings.push_back(
        fmt::format("{} is only the base of an append-only directory, and lacks every write since "
                    "the last rewrite. For all the data, run 'redis-cli --rdb dump.rdb' against "
                    "the server and import that file",
                    name_));
  }
  if (file_->is_receiving_slots()) {
    extras.warnings.push_back(
        fmt::format("{} was saved while its server was receiving slots, so their keys may be "
                    "outdated. Import the files of the other masters after this one",
                    name_));
  }
  return extras;
}

}  // namespace eddy::tools
