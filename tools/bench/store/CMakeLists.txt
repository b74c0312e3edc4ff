find_package(RocksDB CONFIG REQUIRED)

eddy_program(eddy-store-bench
  SOURCES bare.cc clients.cc cold_files.cc store_bench.cc
  LINKS eddy_server eddy_rocks_engine eddy_storage eddy_base RocksDB::rocksdb-shared fmt::fmt)
eddy_allocator(eddy-store-bench)
