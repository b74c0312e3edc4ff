// The definition of rocksdb::Cache, which RocksDB 7.8 has in cache.h and 9.10 in advanced_cache.h.
#pragma once

#include <rocksdb/cache.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif
