// A list of names that may not fit into memory: written once, then read once in the same order. It
// lies in a file without a name under $TMPDIR, which disappears with the process. One thread.
#pragma once

#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::tools {

class NameSpool {
 public:
  // Requires that nothing has been taken. kIo names the directory.
  [[nodiscard]] Status Add(std::string_view name);
  // Requires that a name is left.
  [[nodiscard]] Result<std::string> Take();

 private:
  std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
  bool reading_ = false;
};

}  // namespace eddy::tools
