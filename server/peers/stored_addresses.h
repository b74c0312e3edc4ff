// Whether a node may use the members' addresses that its data directory has stored.
//
// A node that starts on a new address may be a copy, as when staging starts from the snapshots of
// production. The stored addresses then lead to the original cluster, which would take the copy for
// its member. So such a node dials only its seeds, and the members that it has heard of since.
//
// That lasts until the layout has only addresses that are confirmed, because a part of a copied
// cluster can store its own new addresses while the other members' still lead to the original. The
// empty file MOVED keeps it in force over a restart. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/member.h"

namespace eddy::server {

class PeerTransport;

class StoredAddresses {
 public:
  // `directory` is empty if the node stores nothing.
  explicit StoredAddresses(const std::string& directory);

  bool are_trusted() const { return !has_moved_; }
  // Call it at the start, with the stored members. Fails if the file cannot be written, but is in
  // force nevertheless.
  [[nodiscard]] Status NoteStart(const std::vector<ring::Member>& members, NodeId self,
                                 const PeerTransport& transport);
  // Trusts them again if the transport has found each member where it is listed.
  void Review(const std::vector<ring::Member>& members, const PeerTransport& transport);
  // The members, without their addresses unless those are trusted.
  std::vector<ring::Member> Usable(std::vector<ring::Member> members) const;

 private:
  const std::string path_;
  bool has_moved_;
};

}  // namespace eddy::server
