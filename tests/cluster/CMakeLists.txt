# Real processes, each suite on loopback addresses of its own (tests/cluster/README.md).
add_subdirectory(backup)
add_subdirectory(clients)
add_subdirectory(operations)
add_subdirectory(redis)
add_subdirectory(regions)
add_subdirectory(ring)
add_subdirectory(security)
add_subdirectory(tables)
