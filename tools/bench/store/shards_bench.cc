// How shards could share a disk, by bare RocksDB with Eddy's tuning: eddy-shards-bench DIR SECONDS
// SHARDS databases|families os|sync. Each shard is a thread that writes batches, to a database of
// its own, or to its family of one database, with one log and one sync for all that wait. Both have
// RocksDB's skip list, since Eddy's memtable takes one writer. Prints a line of JSON.
#include <atomic>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <fmt/core.h>
#include <rocksdb/db.h>
#include <rocksdb/memtablerep.h>

#include "base/check.h"
#include "storage/rocks/rocks_options.h"
#include "tools/bench/store/stopwatch.h"

namespace eddy::bench {
namespace {

class Database {
 public:
  Database(const std::string& path, size_t shards) {
    const storage::RocksOptions tuned = storage::MakeRocksOptions(Data().memory_limit);
    rocksdb::Options options(tuned.database,
                             tuned.spaces[static_cast<size_t>(storage::Space::kData)]);
    options.create_if_missing = true;
    options.memtable_factory = std::make_shared<rocksdb::SkipListFactory>();
    options.write_buffer_manager = nullptr;
    options.allow_concurrent_memtable_write = shards > 1;
    options.max_background_jobs *= static_cast<int>(shards);
    options.max_total_wal_size *= shards;
    rocksdb::DB* opened = nullptr;
    CHECK(rocksdb::DB::Open(options, path, &opened).ok());
    db_.reset(opened);
    while (families_.size() < shards) {
      rocksdb::ColumnFamilyHandle* family = nullptr;
      CHECK(db_->CreateColumnFamily(options, std::to_string(families_.size()), &family).ok());
      families_.emplace_back(family);
    }
  }

  void WriteBatch(size_t shard, KeySequence* keys, bool syncs) {
    const std::string value(Data().value_bytes, 'x');
    rocksdb::WriteBatch batch;
    for (size_t i = 0; i < kClients; ++i)
      CHECK(batch.Put(families_[shard % families_.size()].get(), keys->Next(), value).ok());
    CHECK(db_->Write({}, &batch).ok());
    if (!syncs) return;
    const uint64_t own = ++written_;
    const std::lock_guard lock(syncing_);
    if (synced_ >= own) return;
    synced_ = written_;
    CHECK(db_->SyncWAL().ok());
  }

 private:
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>> families_;
  std::atomic<uint64_t> written_ = 0;  // batches
  std::mutex syncing_;
  uint64_t synced_ = 0;
};

void MeasureShards(const std::string& directory, double seconds, size_t shards, bool share,
                   bool syncs) {
  std::vector<std::unique_ptr<Database>> databases;
  while (databases.size() < (share ? 1 : shards)) {
    databases.push_back(std::make_unique<Database>(
        fmt::format("{}/{}", directory, databases.size()), share ? shards : 1));
  }
  const Stopwatch watch;
  std::atomic<uint64_t> puts = 0;
  std::vector<std::jthread> threads;
  for (size_t shard = 0; shard < shards; ++shard) {
    threads.emplace_back([&, shard] {
      for (KeySequence keys(kKeys, shard + 1); watch.Seconds() < seconds; puts += kClients) {
        databases[shard % databases.size()]->WriteBatch(shard, &keys, syncs);
      }
    });
  }
  threads.clear();
  const Measured measured = watch.Stop(puts);
  fmt::print("{{\"puts\":{},\"seconds\":{},\"cpu_seconds\":{}}}\n", measured.operations,
             measured.seconds, measured.cpu_seconds);
}

}  // namespace
}  // namespace eddy::bench

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  if (words.size() != 5) {
    fmt::print(stderr, "./dev bench --cores runs this\n");
    return 2;
  }
  eddy::bench::MeasureShards(words[0], std::strtod(words[1].c_str(), nullptr),
                             std::strtoul(words[2].c_str(), nullptr, 10), words[3] == "families",
                             words[4] == "sync");
}
