// What a program's own replica holds: of each key what the cluster showed last, and at most one
// write of its own, with all that its writers had seen.
//
//   Write ─▶ waits ─▶ NoteSent ─▶ Take: the cluster shows the key, and the write is forgotten
//
// A read shows what the cluster will: the write, beside the siblings that it has not seen. Each
// call is one transaction. It knows no network, and no clock. One thread at a time.
//
// An offline replica is a client, so a write whose reply was lost is sent again, and can appear as
// a sibling. If a device created its own dots, it would be a replica that tombstone removal does
// not know about, and could bring deleted data back. It would also stay in the contexts forever,
// and a copy of its file would reuse dots.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/follower.h"
#include "client/library/sqlite.h"
#include "wire/client_message.h"

namespace eddy::library {

class ReplicaStore {
 public:
  struct OwnWrite {
    std::string key;
    std::optional<std::string> value;  // nullopt: a delete
    std::string context;
    bool sent = false;                               // then the context has seen the write itself
    WallTime expires_at = lattice::Sibling::kNever;  // kNever: as the bucket says
  };

  // What is wrong with the file every call says.
  ReplicaStore(const std::string& path, std::string bucket, std::string prefix);

  // Bucket, prefix, and the position up to which changes were taken.
  const client::FollowerOptions& held() const { return held_; }

  // By a forked child, which must neither use the file nor close it: SQLite forbids both.
  bool IsInherited() const { return process_ != ::getpid(); }

  [[nodiscard]] Result<wire::ClientReply> Get(std::string_view key, WallTime now);
  [[nodiscard]] Result<std::vector<std::string>> Keys(std::string after, size_t most, WallTime now);
  // Returns the context of all that it replaces.
  [[nodiscard]] Result<std::string> Write(OwnWrite write);
  [[nodiscard]] Status Revert(std::string_view key);

  // The next few, by their keys.
  [[nodiscard]] Result<std::vector<OwnWrite>> WritesAfter(std::string_view key);
  [[nodiscard]] Status NoteSent(std::span<const OwnWrite> writes);
  // Requires that they were read after all that is noted as sent was.
  [[nodiscard]] Status Take(std::span<const client::Change> changes, const std::string& position);

 private:
  Status Open(const std::string& path);
  Status Transact(const std::function<void()>& work);
  Status CheckHeld(std::string_view key) const;
  std::optional<OwnWrite> WriteOf(std::string_view key);
  wire::ClientReply Show(std::string_view key, WallTime now);
  void TakeKey(const client::Change& change);

  const pid_t process_ = ::getpid();
  Sqlite file_;
  client::FollowerOptions held_;
  Status opened_;
};

}  // namespace eddy::library
