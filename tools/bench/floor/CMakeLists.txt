find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
find_package(RocksDB CONFIG REQUIRED)

eddy_program(eddy-floor
  SOURCES connection.cc floor.cc store.cc
  LINKS eddy_base PkgConfig::UV RocksDB::rocksdb-shared)
eddy_allocator(eddy-floor)
