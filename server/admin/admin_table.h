// Every admin call that there is, a row each: who answers it, what it takes and what it is for. The
// wire, HTTP and the docs go by it.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

namespace eddy::server {

struct AdminArgument {
  // Bytes are in Base64, under a name that ends in _base64 where they are a bucket or a key.
  enum class Kind : uint8_t { kText, kNumber, kBytes, kOther };

  std::string_view name;
  Kind kind = Kind::kText;
};

struct AdminCall {
  // What it is about: the node (server/admin/admin.h), its rows (admin_looks.h), the process
  // (admin_process.h), a backup (server/backup_keeper.h), or every member (cluster_answers.h).
  enum class About : uint8_t { kNode, kRows, kProcess, kBackup, kCluster };

  // What its answer gives away. Such a call is @dangerous, and needs the right to read those keys:
  // the one in its arguments, those of the bucket there (or else all), or all.
  enum class Reveals : uint8_t { kNothing, kSettings, kKey, kBucket, kAllKeys };

  std::string_view name;
  About about;
  bool changes;  // something; others only look
  std::string_view text;
  std::array<AdminArgument, 5> taken = {};
  Reveals reveals = Reveals::kNothing;

  std::span<const AdminArgument> arguments() const;
};

// By name.
std::span<const AdminCall> AdminTable();
// Null: there is none.
const AdminCall* FindAdminCall(std::string_view name);

inline bool IsAbout(std::string_view name, AdminCall::About about) {
  const AdminCall* const call = FindAdminCall(name);
  return call != nullptr && call->about == about;
}

}  // namespace eddy::server
