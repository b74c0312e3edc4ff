// eddyd: one node.
#include "server/run_node.h"

int main(int argc, char** argv) { return eddy::server::RunNode(argc, argv); }
