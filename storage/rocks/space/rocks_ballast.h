// Disk space that is set aside for the moment when the disk is completely full. A delete is a write
// too, and a table has to be rewritten before it can be removed, so a disk without any free space
// could never be emptied again. Opening the directory needs space as well, so the file BALLAST
// outlives the process. Its space lies beyond its end, so that a copy of it is empty. One thread.
#pragma once

#include <cstdint>
#include <string>

namespace eddy::storage {

class Ballast {
 public:
  // Releases what an earlier process has set aside. Requires that no other process uses
  // `directory`.
  explicit Ballast(const std::string& directory) : path_(directory + "/BALLAST") { Release(); }

  // Holds nothing afterwards if the file system cannot allocate that much.
  void Resize(uint64_t bytes);
  void Release();

  uint64_t bytes() const { return bytes_; }

 private:
  std::string path_;
  uint64_t bytes_ = 0;
};

}  // namespace eddy::storage
