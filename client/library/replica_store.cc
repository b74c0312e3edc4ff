#include "client/library/replica_store.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/text.h"
#include "client/library/reply.h"
#include "wire/context_token.h"

namespace eddy::library {

namespace {

using Row = Sqlite::Row;

// docs/reference/disk-formats.md
constexpr int64_t kReplicaFormat = 1;
constexpr auto kReplicaTables = std::to_array<std::string_view>({
    "CREATE TABLE eddy_replica (format, bucket, prefix, position)",
    "CREATE TABLE records (key PRIMARY KEY, context, listed)",
    "CREATE TABLE siblings (key, dot, timestamp, expires_ms, value, PRIMARY KEY (key, dot))",
    "CREATE TABLE writes (key PRIMARY KEY, context, sent, deletes, value)",
});

// Older libraries still open the file, and the triggers keep this table right when they write.
constexpr auto kExpiryTable = std::to_array<std::string_view>({
    "CREATE TABLE IF NOT EXISTS expiries (key PRIMARY KEY, expires_ms)",
    "CREATE TRIGGER IF NOT EXISTS replaced AFTER INSERT ON writes "
    "BEGIN DELETE FROM expiries WHERE key = NEW.key; END",
    "CREATE TRIGGER IF NOT EXISTS removed AFTER DELETE ON writes "
    "BEGIN DELETE FROM expiries WHERE key = OLD.key; END",
});

ReplicaStore::OwnWrite WriteIn(Row row) {
  const std::chrono::milliseconds expiry(row.Number(5));
  return {.key = row.Bytes(0),
          .value = row.Number(3) != 0 ? std::nullopt : std::optional(row.Bytes(4)),
          .context = row.Bytes(1),
          .sent = row.Number(2) != 0,
          .expires_at = expiry.count() == 0 ? lattice::Sibling::kNever : WallTime(expiry)};
}

// A context that has rotted has seen nothing, and so replaces nothing.
lattice::CausalContext SeenBy(const std::optional<ReplicaStore::OwnWrite>& write,
                              std::string_view bucket) {
  if (!write) return {};
  return wire::DecodeContextToken(write->context, bucket, write->key)
      .value_or(lattice::CausalContext());
}

}  // namespace

ReplicaStore::ReplicaStore(const std::string& path, std::string bucket, std::string prefix)
    : file_(path),
      held_{.bucket = std::move(bucket), .prefix = std::move(prefix)},
      opened_(Open(path)) {}

Status ReplicaStore::Open(const std::string& path) {
  if (Status ok = CheckKey(held_.bucket, held_.prefix + "*"); !ok) return ok;
  Status fits =
      Fail(Code::kInvalidArgument, path + " is the database of another program: give another path");
  const auto judge = [&](Row row) -> Status {
    if (row.Number(0) != kReplicaFormat) {
      return Fail(Code::kUnsupported, path + " is of a newer version of this library: upgrade it");
    }
    held_.since = row.Bytes(3);
    if (row.Bytes(1) == held_.bucket && row.Bytes(2) == held_.prefix) return {};
    return Fail(
        Code::kInvalidArgument,
        fmt::format("{} holds bucket {} with the prefix {}: open it so, or give another path", path,
                    Quoted(row.Bytes(1)), Quoted(row.Bytes(2))));
  };
  const Status read = file_.Transact([&] {
    std::vector<std::string> tables;
    file_.Run("SELECT name FROM sqlite_master", {},
              [&](Row row) { tables.push_back(row.Bytes(0)); });
    if (tables.empty()) {
      for (const std::string_view table : kReplicaTables) file_.Run(table);
      file_.Run(
          "INSERT INTO eddy_replica VALUES (?1, ?2, ?3, ?4)",
          {kReplicaFormat, held_.bucket, held_.prefix, client::FollowerOptions::kAllKeysFirst});
    } else if (std::ranges::count(tables, "eddy_replica") == 0) {
      return;
    }
    file_.Run("SELECT * FROM eddy_replica", {}, [&](Row row) { fits = judge(row); });
    if (!fits) return;
    for (const std::string_view statement : kExpiryTable) file_.Run(statement);
  });
  return read ? fits : read;
}

Status ReplicaStore::Transact(const std::function<void()>& work) {
  if (IsInherited()) {
    return Fail(Code::kInvalidArgument,
                "this replica was opened before a fork and belongs to the parent process: open a "
                "replica after the fork, with a path of its own");
  }
  return opened_ ? file_.Transact(work) : opened_;
}

Status ReplicaStore::CheckHeld(std::string_view key) const {
  if (key.starts_with(held_.prefix)) return CheckKey(held_.bucket, key);
  return Fail(Code::kInvalidArgument,
              "this replica holds only keys that begin with " + Quoted(held_.prefix));
}

std::optional<ReplicaStore::OwnWrite> ReplicaStore::WriteOf(std::string_view key) {
  std::optional<OwnWrite> write;
  file_.Run("SELECT * FROM writes LEFT JOIN expiries USING (key) WHERE key = ?1", {key},
            [&](Row row) { write = WriteIn(row); });
  return write;
}

wire::ClientReply ReplicaStore::Show(std::string_view key, WallTime now) {
  wire::ClientReply shown;
  std::optional<OwnWrite> own = WriteOf(key);
  const lattice::CausalContext replaced = SeenBy(own, held_.bucket);
  Timestamp last = HybridClock().Tick(now);
  file_.Run("SELECT context FROM records WHERE key = ?1", {key},
            [&](Row row) { shown.context = row.Bytes(0); });
  bool has_value = false;
  file_.Run(
      "SELECT * FROM siblings WHERE key = ?1 AND expires_ms > ?2",
      {key, now.time_since_epoch().count()}, [&](Row row) {
        const lattice::Dot dot = lattice::DotFromText(row.Bytes(1)).value_or(lattice::Dot());
        has_value = true;
        if (replaced.Covers(dot)) return;
        shown.siblings.push_back({.dot = dot,
                                  .timestamp = {static_cast<uint64_t>(row.Number(2))},
                                  .expires_at = WallTime(std::chrono::milliseconds(row.Number(3))),
                                  .value = row.Bytes(4)});
        last = std::max(last, shown.siblings.back().timestamp);
      });
  if (own && own->sent && own->value && !has_value) {
    shown.context = own->context;
  } else if (!has_value) {
    // In a linearizable bucket that is a condition: nobody has given the key a value since.
    lattice::CausalContext seen = wire::DecodeContextToken(shown.context, held_.bucket, key)
                                      .value_or(lattice::CausalContext());
    seen.Add(wire::kNoValueMark);
    shown.context = wire::EncodeContextToken(seen, held_.bucket, key);
  }
  // The cluster will take it later than all of these.
  if (own && own->value && own->expires_at > now) {
    shown.siblings.push_back({.timestamp = {last.value + 1},
                              .expires_at = own->expires_at,
                              .value = *std::move(own->value)});
  }
  return shown;
}

Result<wire::ClientReply> ReplicaStore::Get(std::string_view key, WallTime now) {
  wire::ClientReply shown;
  Status ok = CheckHeld(key);
  if (ok) ok = Transact([&] { shown = Show(key, now); });
  if (!ok) return std::unexpected(ok.error());
  return shown;
}

Result<std::vector<std::string>> ReplicaStore::Keys(std::string after, size_t most, WallTime now) {
  std::vector<std::string> keys;
  const Status ok = Transact([&] {
    while (keys.size() < most) {
      std::string next;
      file_.Run(
          "SELECT key FROM records WHERE key > ?1 UNION SELECT key FROM writes WHERE key > ?1 "
          "ORDER BY key LIMIT 1",
          {after}, [&](Row row) { next = row.Bytes(0); });
      if (next.empty()) return;
      if (!Show(next, now).siblings.empty()) keys.push_back(next);
      after = std::move(next);
    }
  });
  if (!ok) return std::unexpected(ok.error());
  return keys;
}

Result<std::string> ReplicaStore::Write(OwnWrite write) {
  if (Status ok = CheckHeld(write.key); !ok) return std::unexpected(ok.error());
  const std::string_view value = write.value ? std::string_view(*write.value) : "";
  if (value.size() > kValueBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("a value has {} MiB at most", kValueBytesMax >> 20));
  }
  auto seen = wire::DecodeMarkedContextToken(write.context, held_.bucket, write.key);
  if (!seen) return std::unexpected(seen.error());
  const Status ok = Transact([&] {
    seen->Join(SeenBy(WriteOf(write.key), held_.bucket));
    write.context = wire::EncodeContextToken(*seen, held_.bucket, write.key);
    // The cluster would take a delete that has seen nothing for one of whatever is there.
    if (!write.value && !wire::HasSeenWrites(write.context))
      return file_.Run("DELETE FROM writes WHERE key = ?1", {write.key});
    file_.Run("REPLACE INTO writes VALUES (?1, ?2, 0, ?3, ?4)",
              {write.key, write.context, int64_t{!write.value}, value});
    if (write.expires_at == lattice::Sibling::kNever) return;
    file_.Run("INSERT INTO expiries VALUES (?1, ?2)",
              {write.key, write.expires_at.time_since_epoch().count()});
  });
  if (!ok) return std::unexpected(ok.error());
  return std::move(write.context);
}

Status ReplicaStore::Revert(std::string_view key) {
  return Transact([&] { file_.Run("DELETE FROM writes WHERE key = ?1 AND NOT sent", {key}); });
}

Result<std::vector<ReplicaStore::OwnWrite>> ReplicaStore::WritesAfter(std::string_view key) {
  std::vector<OwnWrite> writes;
  size_t bytes = 0;
  const Status ok = Transact([&] {
    file_.Run(
        "SELECT * FROM writes LEFT JOIN expiries USING (key) WHERE key > ?1 ORDER BY key LIMIT 64",
        {key}, [&](Row row) {
          if (bytes >= kValueBytesMax) return;
          const OwnWrite& write = writes.emplace_back(WriteIn(row));
          if (write.value) bytes += write.value->size();
        });
  });
  if (!ok) return std::unexpected(ok.error());
  return writes;
}

Status ReplicaStore::NoteSent(std::span<const OwnWrite> writes) {
  return Transact([&] {
    for (const OwnWrite& write : writes) {
      if (write.sent)
        file_.Run("UPDATE writes SET sent = 1, context = ?2 WHERE key = ?1",
                  {write.key, write.context});
    }
  });
}

void ReplicaStore::TakeKey(const client::Change& change) {
  file_.Run("DELETE FROM writes WHERE key = ?1 AND sent", {change.key});
  file_.Run("DELETE FROM siblings WHERE key = ?1", {change.key});
  if (change.read.siblings.empty() || ShowsCollection(change.read)) {
    return file_.Run("DELETE FROM records WHERE key = ?1", {change.key});
  }
  file_.Run("REPLACE INTO records VALUES (?1, ?2, 1)", {change.key, change.read.context});
  for (const wire::ShownSibling& sibling : change.read.siblings) {
    file_.Run(
        "REPLACE INTO siblings VALUES (?1, ?2, ?3, ?4, ?5)",
        {change.key, lattice::DotToText(sibling.dot), static_cast<int64_t>(sibling.timestamp.value),
         sibling.expires_at.time_since_epoch().count(), sibling.value});
  }
}

Status ReplicaStore::Take(std::span<const client::Change> changes, const std::string& position) {
  Status ok = Transact([&] {
    for (const client::Change& change : changes) {
      if (change.kind == client::Change::Kind::kKey) {
        TakeKey(change);
      } else if (change.kind == client::Change::Kind::kListing) {
        file_.Run("UPDATE records SET listed = 0");
      } else if (change.kind == client::Change::Kind::kListed) {
        file_.Run("DELETE FROM siblings WHERE key IN (SELECT key FROM records WHERE NOT listed)");
        file_.Run("DELETE FROM records WHERE NOT listed");
      }
    }
    file_.Run("UPDATE eddy_replica SET position = ?1", {position});
  });
  if (ok) held_.since = position;
  return ok;
}

}  // namespace eddy::library
