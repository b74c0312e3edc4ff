// For commands that open hundreds of connections. It changes the whole process.
#pragma once

#include <sys/resource.h>

namespace eddy::tools {

// To as many open files as the system allows.
inline void RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace eddy::tools
