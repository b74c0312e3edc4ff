// Disk space that is set aside for the moment when the disk is completely full. A delete is a write
// too, and a table has to be rewritten before it can be removed, so a disk without any free space
// could never be emptied again. The space is held by a file without a name, which the system frees
// when the process ends. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace eddy::storage {

class Ballast {
 public:
  explicit Ballast(std::string directory) : directory_(std::move(directory)) {}
  ~Ballast() { Release(); }
  Ballast(const Ballast&) = delete;
  Ballast& operator=(const Ballast&) = delete;

  // Holds nothing afterwards if the file system cannot allocate that much.
  void Resize(uint64_t bytes);
  void Release();

  uint64_t bytes() const { return bytes_; }

 private:
  const std::string directory_;
  int fd_ = -1;
  uint64_t bytes_ = 0;
};

}  // namespace eddy::storage
