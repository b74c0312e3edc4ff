find_package(nlohmann_json REQUIRED)

# Without the commands of Redis, of which libeddy leaves the knowledge to the nodes.
eddy_library(eddy_client_core
  SOURCES address.cc client.cc cluster_pin.cc connection.cc dialer.cc follower.cc name_lookup.cc node_pool.cc region_choice.cc transaction.cc
  LINKS eddy_base eddy_lattice eddy_replies eddy_ring eddy_tls eddy_wire nlohmann_json::nlohmann_json Threads::Threads)
eddy_library(eddy_client SOURCES run_command.cc LINKS eddy_client_core eddy_types)
