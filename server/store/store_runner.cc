#include "server/store/store_runner.h"

#include <chrono>

#include "base/check.h"
#include "storage/scan.h"

namespace eddy::server {

using storage::DiskRead;
using storage::StoreResult;
using storage::StoreVerb;

StoreRunner::StoreRunner(uv_loop_t* loop, storage::Engine* engine,
                         std::unique_ptr<storage::Store> store, const StoreRunnerOptions& options,
                         std::function<void()> arrived)
    : options_(options),
      engine_(engine),
      on_arrived_(std::move(arrived)),
      turns_(engine, std::move(store), options.limits),
      async_(new uv_async_t) {
  CHECK(uv_async_init(loop, async_, [](uv_async_t* handle) {
          static_cast<StoreRunner*>(handle->data)->on_arrived_();
        }) == 0);
  async_->data = this;
  syncer_ =
      std::make_unique<SyncThread>(engine, [this](uint64_t commit, Status status, Duration took) {
        {
          const std::lock_guard lock(mutex_);
          syncs_.commit = commit;
          syncs_.status = std::move(status);
          syncs_.took.push_back(took);
        }
        uv_async_send(async_);
      });
  readers_ = std::make_unique<ReaderPool>(options_.reader_threads);
}

StoreRunner::~StoreRunner() { CHECK(async_ == nullptr); }

void StoreRunner::Close() {
  {
    const std::lock_guard lock(mutex_);
    closing_ = true;
  }
  room_.notify_all();
  readers_.reset();
  syncer_.reset();
  if (async_ == nullptr) return;
  uv_close(reinterpret_cast<uv_handle_t*>(std::exchange(async_, nullptr)),
           [](uv_handle_t* handle) { delete reinterpret_cast<uv_async_t*>(handle); });
}

void StoreRunner::Execute(std::vector<StoreVerb>* verbs, std::vector<StoreResult>* results) {
  turns_.Execute(verbs, results);
  BeginReads();
}

void StoreRunner::ExecuteBackground(std::vector<StoreResult>* results) {
  turns_.ExecuteBackground(results);
  BeginReads();
}

bool StoreRunner::IsCompacting() const {
  const storage::EngineUsage usage = engine_->Usage();
  return usage.flushes + usage.compactions > 0;
}

node::StoreState StoreRunner::StateAt(MonotonicTime now) const {
  const auto since = syncer_ != nullptr ? sync_since() : std::nullopt;
  const storage::EngineHealth health = engine_->Health();
  return {.has_error = turns_.failure().has_value() || health.refuses_writes.has_value(),
          .is_stalled = health.stalled,
          .syncing_for = since && *since < now ? now - *since : Duration{},
          .syncs = turns_.counters().syncs,
          .last_sync = last_sync_};
}

void StoreRunner::BeginReads() {
  if (readers_ == nullptr) return;  // closed: nobody reads any more
  for (DiskRead& next : turns_.TakeReads()) {
    const bool lists =
        next.scan && storage::IsKeyListing(std::get<storage::ScanVerb>(next.scan->action));
    ReaderPool::Job job = [this, read = std::move(next)] mutable {
      AwaitRoom();
      read.Run(engine_);
      Post(std::move(read));
    };
    lists ? readers_->RunListing(std::move(job)) : readers_->Run(std::move(job));
  }
  readers_->Wake();
}

void StoreRunner::AwaitRoom() {
  std::unique_lock lock(mutex_);
  room_.wait(lock, [this] { return closing_ || read_bytes_ < options_.bytes_read_max; });
}

void StoreRunner::Post(DiskRead read) {
  {
    const std::lock_guard lock(mutex_);
    read_bytes_ += read.bytes();
    read_.push_back(std::move(read));
  }
  uv_async_send(async_);
}

std::vector<DiskRead> StoreRunner::TakeRead() {
  // One large row, or thousands of small ones: some milliseconds' work.
  constexpr size_t kBytes = 1024 * 1024;
  std::vector<DiskRead> taken;
  const std::lock_guard lock(mutex_);
  for (size_t bytes = 0; bytes < kBytes && !read_.empty(); read_.pop_front()) {
    const size_t read = read_.front().bytes();
    bytes += read;
    read_bytes_ -= read;
    taken.push_back(std::move(read_.front()));
  }
  if (!read_.empty()) uv_async_send(async_);
  if (!taken.empty()) room_.notify_all();
  return taken;
}

void StoreRunner::Commit(std::vector<StoreResult>* results) {
  if (const auto sync = turns_.Commit(results)) syncer_->Request(*sync);
}

void StoreRunner::TakeArrived(std::vector<StoreResult>* results) {
  SyncsDone syncs;
  {
    const std::lock_guard lock(mutex_);
    std::swap(syncs, syncs_);
  }
  for (const Duration took : syncs.took) {
    last_sync_ = took;
    sync_us_.Add(static_cast<uint64_t>(took / std::chrono::microseconds(1)));
  }
  if (!syncs.took.empty()) turns_.Synced(syncs.commit, syncs.status, results);
  for (DiskRead& read : TakeRead()) turns_.Arrived(std::move(read), results);
  BeginReads();
}

}  // namespace eddy::server
