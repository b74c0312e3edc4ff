#include "tools/ctl/interrupt.h"

#include <atomic>
#include <csignal>
#include <initializer_list>

namespace eddy::tools {

namespace {

// A lock-free flag is all that a signal handler may touch. The threads of transfers read it too.
std::atomic<bool> interrupted = false;
static_assert(std::atomic<bool>::is_always_lock_free);

}  // namespace

void CatchInterrupt() {
  std::signal(SIGINT, [](int) {
    interrupted = true;
    std::signal(SIGINT, SIG_DFL);
  });
}

bool Interrupted() { return interrupted; }

void CatchHangUp() {
  for (const int number : {SIGHUP, SIGTERM}) {
    if (std::signal(number, [](int) { interrupted = true; }) == SIG_IGN)
      std::signal(number, SIG_IGN);
  }
}

}  // namespace eddy::tools
