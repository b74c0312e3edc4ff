#include "tools/bench/store/cold_files.h"

#include <atomic>
#include <thread>

#include "base/check.h"
#include "storage/rocks/rocks_options.h"
#include "tools/bench/store/stopwatch.h"

namespace eddy::bench {

ColdFiles::ColdFiles(const std::string& path, size_t engine_bytes, uint64_t keys) : keys_(keys) {
  const storage::RocksOptions tuned = storage::MakeRocksOptions(engine_bytes);
  std::vector<std::string> names;
  CHECK(rocksdb::DB::ListColumnFamilies(tuned.database, path, &names).ok());
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const std::string& name : names) {
    families.emplace_back(name, tuned.spaces[static_cast<size_t>(storage::Space::kData)]);
  }
  rocksdb::DB* opened = nullptr;
  CHECK(rocksdb::DB::OpenForReadOnly(tuned.database, path, families, &families_, &opened).ok());
  db_.reset(opened);
  std::string found;
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    if (db_->Get({}, family, KeyAt(0), &found).ok()) data_ = family;
  }
  CHECK(data_ != nullptr);
}

ColdFiles::~ColdFiles() {
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    CHECK(db_->DestroyColumnFamilyHandle(family).ok());
  }
}

Measured ColdFiles::Get(double seconds, size_t clients) {
  const Stopwatch watch;
  std::atomic<uint64_t> operations = 0;
  std::vector<std::thread> threads;
  for (size_t i = 0; i < clients; ++i) {
    threads.emplace_back([&, seed = ++seed_] {
      KeySequence keys(keys_, seed);
      std::string found;
      uint64_t mine = 0;
      for (; watch.Seconds() < seconds; ++mine) {
        CHECK(db_->Get({}, data_, keys.Next(), &found).ok());
      }
      operations += mine;
    });
  }
  for (std::thread& thread : threads) thread.join();
  return watch.Stop(operations);
}

}  // namespace eddy::bench
