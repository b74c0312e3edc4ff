#include "tools/backup/store/store_lease.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "tools/backup/store/encryption.h"

namespace eddy::tools {

namespace {

constexpr const char* kLeaseFolder = "leases/";

std::string LeasePrefix(LeaseKind kind) {
  return fmt::format("{}{}.", kLeaseFolder, kind == LeaseKind::kCreate ? "create" : "prune");
}

// Equal for two processes only if they see the same process ids.
std::string ProcessSpaceId() {
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  std::error_code error;
  const std::string space = std::filesystem::read_symlink("/proc/self/ns/pid", error);
  return boot.empty() || error ? RandomHex(8) : Sha256Hex(boot + space).substr(0, 16);
}

// `holder` is SPACE.PID.RANDOM. A process on another machine is never known to be dead.
bool LeaseHolderIsDead(std::string_view holder) {
  const std::string space = ProcessSpaceId() + ".";
  if (!holder.starts_with(space)) return false;
  pid_t pid = 0;
  std::from_chars(holder.data() + space.size(), holder.data() + holder.size(), pid);
  return pid > 0 && ::kill(pid, 0) != 0 && errno == ESRCH;
}

}  // namespace

StoreLease::StoreLease(ObjectStore* store, LeaseKind kind, std::function<WallTime()> now,
                       const std::string& holder)
    : store_(*store),
      kind_(kind),
      now_(std::move(now)),
      name_(fmt::format("{}{}.{}.{}", LeasePrefix(kind), ProcessSpaceId(), ::getpid(),
                        holder.empty() ? RandomHex(4) : holder)) {}

StoreLease::~StoreLease() {
  if (written_) store_.TryRemove(name_);
}

Status StoreLease::Acquire() {
  renewed_at_ = now_();
  // A full store refuses the lease, but must still be pruned. Until a write succeeds, Keep then
  // looks for a running backup every time.
  const Status written = Write();
  const bool full = !written && written.error().code == Code::kIo;
  if (!written && !(full && kind_ == LeaseKind::kPrune)) return written;
  return CheckOthers();
}

Status StoreLease::Keep() {
  const WallTime now = now_();
  const WallTime before = renewed_at_;
  if (written_ && now >= before && now - before < kRenewAfter) return {};
  const Status renewed = Acquire();
  if (renewed && now_() - before <= kTrustedFor) return {};
  // Only Acquire makes it valid again.
  renewed_at_ = WallTime();
  if (!renewed) return renewed;
  return Fail(Code::kConflict,
              fmt::format("the lease {} has expired because this command was paused or the store "
                          "was too slow: run the command again",
                          store_.PathOf(name_)));
}

Status StoreLease::Write() {
  const auto writer = store_.Write(name_, 0);
  if (!writer) return std::unexpected(writer.error());
  const Status committed = (*writer)->Commit();
  written_ = written_ || committed.has_value();
  return committed;
}

Status StoreLease::CheckOthers() {
  const auto leases = store_.List(kLeaseFolder);
  if (!leases) return std::unexpected(leases.error());
  const auto own = std::ranges::find(*leases, name_, &StoredObject::name);
  const WallTime now = own != leases->end() ? own->modified : now_();
  const bool pruning = kind_ == LeaseKind::kPrune;
  const std::string others = LeasePrefix(pruning ? LeaseKind::kCreate : LeaseKind::kPrune);
  for (const StoredObject& lease : *leases) {
    if (!lease.name.starts_with(others)) continue;
    const auto left =
        std::chrono::duration_cast<std::chrono::seconds>(lease.modified + kExpiresAfter - now);
    const std::string holder = lease.name.substr(others.size());
    if (left.count() <= 0 || LeasePrefix(kind_) + holder == name_ || LeaseHolderIsDead(holder)) {
      store_.TryRemove(lease.name);
      continue;
    }
    return Fail(
        Code::kConflict,
        fmt::format("another eddyctl is {}: wait until it is done. If it was killed, its "
                    "lease {} expires in {}",
                    pruning ? "writing a backup here" : "pruning these backups",
                    store_.PathOf(lease.name), FormatSeconds(static_cast<uint64_t>(left.count()))));
  }
  return {};
}

}  // namespace eddy::tools
