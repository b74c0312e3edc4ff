// Reads ahead for the scan of a table that lies scattered among other data. Its rows in one hash
// slot are a *run*. RocksDB would wait for the disk at each run, because its own read-ahead needs
// consecutive blocks. So each file lists the runs of such tables, and a scan asks the kernel for
// all that it needs at once. Any thread.
//
//   property = (bucket(18 bits) slot(14) first-page(27) pages(5))*, ascending, as be64
//
// `bucket` and `slot` are those bits of the rows' tokens, and a page has 4 KiB. The property is
// only advice: no result depends on it, and older versions ignore it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <rocksdb/table_properties.h>

#include "storage/engine.h"

namespace eddy::storage {

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeRunCollector();

struct FileExtent {
  uint64_t offset = 0;
  uint64_t bytes = 0;
};

// Where the file has the first runs of the wanted rows; empty if it does not list their table.
std::vector<FileExtent> ExtentsOfRuns(const rocksdb::TableProperties& file,
                                      const Engine::BucketRows& wanted);

// Begins to load those, and the file's index, into the kernel's cache. `directory`: the file's.
void ReadRunsAhead(const std::string& directory, const rocksdb::TableProperties& file,
                   const Engine::BucketRows& wanted);

}  // namespace eddy::storage
