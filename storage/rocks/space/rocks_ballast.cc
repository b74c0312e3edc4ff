#include "storage/rocks/space/rocks_ballast.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>

namespace eddy::storage {

void Ballast::Resize(uint64_t bytes) {
  if (bytes == 0) return Release();
  if (fd_ < 0) {
    // Not O_TMPFILE, which overlay and network file systems lack.
    std::string path = directory_ + "/ballast-XXXXXX";
    fd_ = ::mkostemp(path.data(), O_CLOEXEC);
    if (fd_ < 0) return;
    ::unlink(path.c_str());
  }
  const auto size = static_cast<off_t>(bytes);
  const int failed = bytes < bytes_ ? ::ftruncate(fd_, size) : ::fallocate(fd_, 0, 0, size);
  if (failed != 0) return Release();
  bytes_ = bytes;
}

void Ballast::Release() {
  if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  bytes_ = 0;
}

}  // namespace eddy::storage
