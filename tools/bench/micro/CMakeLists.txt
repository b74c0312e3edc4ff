eddy_library(eddy_micro SOURCES coordinator.cc LINKS eddy_cluster eddy_node eddy_storage eddy_ring eddy_base fmt::fmt)
eddy_program(eddy-turns SOURCES turns.cc LINKS eddy_micro)
find_package(benchmark REQUIRED)
eddy_program(eddy-micro
  SOURCES parts_bench.cc
  LINKS eddy_micro eddy_server eddy_wire eddy_storage eddy_lattice eddy_base fmt::fmt benchmark::benchmark)
