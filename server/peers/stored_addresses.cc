#include "server/peers/stored_addresses.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "server/peers/peer_transport.h"
#include "storage/rocks/durable_file.h"

namespace eddy::server {

namespace {

bool IsWhereListed(const ring::Member& member, const PeerTransport& transport) {
  const ring::Doors* const known = transport.DoorsOf(member.id);
  return known != nullptr && known->host == member.doors.host && known->peer == member.doors.peer;
}

}  // namespace

StoredAddresses::StoredAddresses(const std::string& directory)
    : path_(directory.empty() ? "" : directory + "/MOVED") {
  std::error_code ignored;
  has_moved_ = std::filesystem::exists(path_, ignored);
}

Status StoredAddresses::NoteStart(const std::vector<ring::Member>& members, NodeId self,
                                  const PeerTransport& transport) {
  const auto own = std::ranges::find(members, self, &ring::Member::id);
  if (has_moved_ || own == members.end() || IsWhereListed(*own, transport)) return {};
  has_moved_ = true;
  return path_.empty() ? Status() : storage::WriteFileDurably(path_, "");
}

void StoredAddresses::Review(const std::vector<ring::Member>& members,
                             const PeerTransport& transport) {
  const auto is_found = [&](const ring::Member& each) { return IsWhereListed(each, transport); };
  if (!has_moved_ || !std::ranges::all_of(members, is_found)) return;
  has_moved_ = false;
  std::error_code ignored;
  std::filesystem::remove(path_, ignored);
}

std::vector<ring::Member> StoredAddresses::Usable(std::vector<ring::Member> members) const {
  if (are_trusted()) return members;
  for (ring::Member& member : members) member.doors = {};
  return members;
}

}  // namespace eddy::server
