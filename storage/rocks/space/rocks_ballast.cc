#include "storage/rocks/space/rocks_ballast.h"

#include <fcntl.h>
#include <unistd.h>

namespace eddy::storage {

void Ballast::Resize(uint64_t bytes) {
  if (bytes < bytes_) Release();
  if (bytes == 0) return;
  const int fd = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return;
  const int failed = ::fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(bytes));
  ::close(fd);
  bytes_ = bytes;
  if (failed != 0) Release();
}

void Ballast::Release() {
  ::unlink(path_.c_str());
  bytes_ = 0;
}

}  // namespace eddy::storage
