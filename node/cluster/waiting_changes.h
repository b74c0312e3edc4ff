// Which of a member's orders may be put to the vote, and for what the others wait. The member
// describes those to its peers, so that all can show them. Whether a change may begin depends on
// the buckets, so the process decides that (server/admin/changes/change_gate.h). A value, on the
// cluster's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "ring/layout.h"
#include "ring/layout_change.h"

namespace eddy::cluster {

// What a member may propose in place of its orders.
struct Permission {
  uint64_t layout = 0;  // it holds only while this version is the newest
  std::vector<ring::LayoutChange> changes = {};
  std::vector<std::string> waiting = {};  // the other changes, each with what it waits for

  friend bool operator==(const Permission&, const Permission&) = default;
};

class WaitingChanges {
 public:
  static constexpr size_t kTextBytesMax = size_t{64} << 10;  // of one member; the rest is cut off

  // True: text() has changed.
  bool Permit(WallTime now, const Permission& permission);
  // Nothing may be proposed until the next Permit.
  void Revoke();
  // All of `orders` if Permit was never called.
  std::span<const ring::LayoutChange> Permitted(std::span<const ring::LayoutChange> orders,
                                                uint64_t newest) const;
  WallTime permitted_at() const { return permitted_at_; }

  // Forgets what waits, here and at the peers.
  void Withdraw();

  // For wire::LayoutNews::waiting.
  const std::string& text() const { return text_; }
  void Hear(NodeId peer, std::string_view text);
  // Of this node and of the members of `newest`.
  std::set<std::string> Describe(const ring::Layout& newest) const;

 private:
  std::optional<Permission> permission_;
  WallTime permitted_at_;
  std::string text_;
  std::map<NodeId, std::string> heard_;
};

}  // namespace eddy::cluster
