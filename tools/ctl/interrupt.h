// Ctrl-C for work that ends between two steps, with a report of what was done. The first one is
// noted; a second one ends the process at once.
#pragma once

namespace eddy::tools {

void CatchInterrupt();
bool Interrupted();
// SIGHUP and SIGTERM count as Ctrl-C too, unless they are ignored, as under nohup.
void CatchHangUp();

}  // namespace eddy::tools
