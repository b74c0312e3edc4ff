// Runs one node as its command line and environment say, until it is stopped.
#pragma once

namespace eddy::server {

// Returns the exit code of the process.
int RunNode(int argc, char** argv);

}  // namespace eddy::server
