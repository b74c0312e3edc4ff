#include "server/shard/data_directory.h"

#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <fmt/core.h>

#include "node/cluster/settings_book.h"
#include "ring/layout_history.h"
#include "server/store/bucket_sections.h"
#include "server/store/locked_engine.h"
#include "storage/memory_engine.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/salvage/rocks_salvage.h"
#include "storage/trees/kept_trees.h"
#include "wire/releases.h"

namespace eddy::server {

namespace {

constexpr std::string_view kExpiriesRow = "expiries";

Status KeepExpiries(storage::Engine* engine, std::string expiries) {
  storage::SealRow(kExpiriesRow, &expiries);
  return engine->Write({{storage::Space::kMeta, std::string(kExpiriesRow), std::move(expiries)}},
                       storage::Logging::kLogged);
}

// Removes the row, so that no event is published twice after a crash.
std::string TakeExpiries(storage::Engine* engine) {
  std::string row;
  const auto presence =
      engine->Get(storage::Space::kMeta, kExpiriesRow, storage::Tier::kDisk, &row);
  if (!presence || *presence == storage::Presence::kAbsent) return {};
  const Status removed =
      engine->Write({{storage::Space::kMeta, std::string(kExpiriesRow), std::nullopt}},
                    storage::Logging::kLogged);
  return removed && storage::UnsealRow(kExpiriesRow, &row) ? row : std::string();
}

// The rights of its group may be on purpose.
void CloseToOtherUsers(const std::string& directory, LogSink* log) {
  using std::filesystem::perms;
  std::error_code failed;
  const perms rights = std::filesystem::status(directory, failed).permissions();
  if (failed || (rights & perms::others_all) == perms::none) return;
  std::filesystem::permissions(directory, rights & ~perms::others_all, failed);
  if (!failed) return;
  log->Log(LogLevel::kWarning,
           fmt::format("other users may read {}, whose permissions this node cannot change ({}): "
                       "run 'chmod o-rwx' on it as its owner",
                       directory, failed.message()));
}

}  // namespace

Status DataDirectory::Open(const MemoryPlan& memory, const FilePlan& files, Random* random) {
  const Config& config = context_.config;
  if (config.engine == EngineKind::kMemory) {
    engine_ = std::make_unique<LockedEngine>(std::make_unique<storage::MemoryEngine>());
    return {};
  }
  std::error_code failed;  // opening the engine reports it
  std::filesystem::create_directories(config.data_dir, failed);
  was_salvaged_ = storage::SalvageIsAskedFor(config.data_dir);
  auto engine =
      storage::RocksEngine::Open({.path = config.data_dir,
                                  .memory_limit_bytes = memory.engine,
                                  .draw = random->Next(),
                                  .sizes = {.open_tables_max = static_cast<int>(files.tables)},
                                  .with_compactor = true});
  if (!engine) return std::unexpected(engine.error());
  // Only now is it certain that the path names a data directory.
  CloseToOtherUsers(config.data_dir, &context_.log);
  if (!(*engine)->news().empty()) {
    context_.log.Log(LogLevel::kError, fmt::format("{}: {}", config.data_dir, (*engine)->news()));
  }
  checkpoint_ = [rocks = engine->get()](const std::string& directory,
                                        uint32_t tool_format) -> Status {
    // The tool opens each checkpoint to verify it, and would fail only after the whole copy.
    const Result<uint32_t> format = storage::FormatOf(rocks);
    if (!format) return std::unexpected(format.error());
    if (*format <= tool_format) return rocks->Checkpoint(directory);
    return Fail(Code::kInvalidArgument,
                fmt::format("the data has format {}, and this eddyctl reads up to {}: install the "
                            "eddyctl of the cluster's version",
                            *format, tool_format));
  };
  compactor_ = (*engine)->compactor();
  shrink_cache_ = std::bind_front(&storage::RocksEngine::ShrinkCache, &*(*engine));
  needs_reopening_ = std::bind_front(&storage::RocksEngine::NeedsReopening, engine->get());
  engine_ = *std::move(engine);
  return {};
}

Result<DataDirectory::Claimed> DataDirectory::Claim(const MemoryPlan& memory, Random* random) {
  const Config& config = context_.config;
  const auto fail = [&](const Error& error) {
    return Fail(error.code, fmt::format("data directory {}: {}", config.data_dir, error.text));
  };
  const auto before = storage::PeekIdentity(engine());
  const uint64_t revision = engine()->Revision();
  auto identity =
      storage::OpenIdentity(engine(), {.cluster = config.cluster, .name = config.name}, random);
  if (!identity) return fail(identity.error());
  if (before && before->format < storage::kCommonFormatMin && !before->layouts.empty()) {
    context_.log.Log(
        LogLevel::kWarning,
        fmt::format("the data directory had format {}, and now has {}: no version "
                    "before {} can open it any more, even if an upgrade was held",
                    before->format, storage::kCommonFormatMin, wire::kPreviousRelease.version));
  }
  auto undo = storage::ReadUndoState(engine());
  if (!undo) return fail(undo.error());
  Claimed claimed{.identity = *std::move(identity),
                  .partition_bits = config.partition_bits,
                  .revision = revision,
                  .crashed = before && !before->clean,
                  .expiries = TakeExpiries(engine()),
                  .undo = *std::move(undo)};
  RecordBucketSections(config, engine());
  std::optional<ring::LayoutHistory> layouts;
  if (claimed.identity.layouts.empty()) {
    // A new member writes the settings, with a copy of the layouts, before the layouts' own row.
    cluster::SettingsBook().Restore(claimed.identity.settings, &layouts);
  } else {
    auto stored = ring::LayoutHistory::Decode(claimed.identity.layouts);
    if (!stored) return fail(stored.error());
    layouts = *std::move(stored);
  }
  if (!layouts) return claimed;

  claimed.partition_bits = layouts->newest().partition_bits();
  if (config.partitions_given && config.partition_bits != claimed.partition_bits) {
    context_.log.Log(LogLevel::kWarning,
                     fmt::format("partitions = {} is ignored, because the cluster was bootstrapped "
                                 "with {}: set it to that number",
                                 1U << config.partition_bits, 1U << claimed.partition_bits));
  }
  const uint64_t tree_bytes =
      (sizeof(storage::HashTree) << claimed.partition_bits) * config.buckets.ReplicaCounts().size();
  if (tree_bytes > memory.trees) {
    context_.log.Log(
        LogLevel::kWarning,
        fmt::format(
            "the cluster has {} partitions, whose Merkle trees may take {} MiB instead of {}: set "
            "partitions to that number, so that memory_limit is divided accordingly",
            1U << claimed.partition_bits, tree_bytes >> 20, memory.trees >> 20));
  }
  return claimed;
}

bool DataDirectory::Release(const Shard& shard, std::string expiries, bool out_of_space) {
  LogSink& log = context_.log;
  if (!shard.store().turns().idle() || shard.store().turns().failure()) {
    log.Log(LogLevel::kError,
            "stopped before everything was on disk: the next start treats it as a crash, and "
            "nothing that was acknowledged is lost");
    return false;
  }
  if (!expiries.empty() && !KeepExpiries(engine(), std::move(expiries))) {
    log.Log(LogLevel::kWarning, "the pending expiry events could not be stored, and are lost");
  }
  auto closed = engine_->Flush();
  if (closed) closed = storage::CloseIdentity(engine(), shard.node().history());
  if (!closed) {
    log.Log(LogLevel::kError,
            fmt::format(
                "the clean stop could not be recorded ({}): the next start treats it as a crash",
                closed.error().text));
    return false;
  }
  // On a full disk the trees would take space that is reserved for deletes.
  const auto kept =
      out_of_space ? Status() : storage::KeepTrees(engine(), shard.trees(), shard.changes().Save());
  if (!kept) {
    log.Log(LogLevel::kWarning,
            fmt::format("the Merkle trees could not be saved ({}): the next start rebuilds them",
                        kept.error().text));
  }
  log.Log(LogLevel::kInfo, "stopped cleanly");
  return true;
}

}  // namespace eddy::server
