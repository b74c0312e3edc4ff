#include "tools/ctl/wait.h"

#include <thread>
#include <utility>

#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"

namespace eddy::tools {

Result<Waited> WaitFor(const Output& output, std::string unit,
                       const std::function<Result<HowFar>()>& look) {
  const std::chrono::steady_clock::time_point begun = std::chrono::steady_clock::now();
  CatchInterrupt();
  // Gone when this returns, so that what follows stands on a line of its own.
  Progress progress(std::move(unit), output.err_is_terminal() && !output.quiet() && !output.json());
  for (;;) {
    const Result<HowFar> far = look();
    if (!far) return std::unexpected(far.error());
    progress.Update(far->done, far->total, far->done);
    if (far->ended || Interrupted()) {
      const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begun;
      return Waited{.interrupted = !far->ended, .seconds = took.count()};
    }
    std::this_thread::sleep_for(kLookEvery);
  }
}

}  // namespace eddy::tools
