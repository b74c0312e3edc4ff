#include "tools/ctl/interrupt.h"

#include <csignal>
#include <initializer_list>

namespace eddy::tools {

namespace {

// A flag is all that a signal handler may touch.
volatile std::sig_atomic_t interrupted = 0;

}  // namespace

void CatchInterrupt() {
  std::signal(SIGINT, [](int) {
    interrupted = 1;
    std::signal(SIGINT, SIG_DFL);
  });
}

bool Interrupted() { return interrupted != 0; }

void CatchHangUp() {
  for (const int number : {SIGHUP, SIGTERM}) {
    if (std::signal(number, [](int) { interrupted = 1; }) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

}  // namespace eddy::tools
