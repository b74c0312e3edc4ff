#include "tools/migrate/name_spool.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"

namespace eddy::tools {

namespace {

std::string SpoolDirectory() {
  const char* const directory = std::getenv("TMPDIR");
  return directory == nullptr || *directory == '\0' ? "/tmp" : directory;
}

std::unexpected<Error> SpoolFailure() {
  const std::string reason = std::strerror(errno);
  return Fail(Code::kIo,
              fmt::format("cannot keep the list of keys in {}: {}. Set TMPDIR to another directory",
                          SpoolDirectory(), reason));
}

}  // namespace

Status NameSpool::Add(std::string_view name) {
  CHECK(!reading_);
  if (file_ == nullptr) {
    std::string path = SpoolDirectory() + "/eddy-names-XXXXXX";
    const int fd = mkstemp(path.data());
    if (fd < 0) return SpoolFailure();
    unlink(path.c_str());
    file_.reset(fdopen(fd, "w+b"));
    CHECK(file_ != nullptr);
  }
  const size_t size = name.size();
  if (std::fwrite(&size, sizeof(size), 1, file_.get()) != 1 ||
      std::fwrite(name.data(), 1, size, file_.get()) != size) {
    return SpoolFailure();
  }
  return {};
}

Result<std::string> NameSpool::Take() {
  CHECK(file_ != nullptr);
  // Seeking also writes what is buffered.
  if (!std::exchange(reading_, true) && std::fseek(file_.get(), 0, SEEK_SET) != 0) {
    return SpoolFailure();
  }
  size_t size = 0;
  if (std::fread(&size, sizeof(size), 1, file_.get()) != 1) return SpoolFailure();
  std::string name(size, '\0');
  if (std::fread(name.data(), 1, size, file_.get()) != size) return SpoolFailure();
  return name;
}

}  // namespace eddy::tools
