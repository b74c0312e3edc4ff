// How far a follower of a bucket has come, as bytes that any node goes on from: of each member, the
// last of its changes (storage/features/change_log.h) that the follower has been told of.
//
// A change is on several members, and each of them notes it. So what one of them has forgotten, the
// others tell. Only where as many have as answer a read, something may have escaped, and the
// bucket's keys are listed again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "storage/features/change_log.h"

namespace eddy::server {

struct ChangePosition {
  struct Member {
    storage::ChangePlace place;
    // Something that it had noted before was forgotten, since the keys were listed last.
    bool forgot = false;

    friend bool operator==(const Member&, const Member&) = default;
  };

  std::map<NodeId, Member> members;
  // Set: the keys are being listed, and have come to this cursor (wire::ListAction).
  std::optional<uint64_t> listed;
  std::string resume = {};  // likewise

  friend bool operator==(const ChangePosition&, const ChangePosition&) = default;
};

// From the beginning: all keys, and then what changes.
inline constexpr std::string_view kFromTheBeginning = "0";

// position = version(u8, = 1) lists(u8, 0 to 2) cursor(varint)? resume(bytes)?
//            member-count(varint) member* checksum
// member   = node(id) life(u64) number(varint) forgot(u8, 0 or 1)
//
// as base64url. The cursor is there from lists = 1 on, and resume with 2. Members ascend. The
// checksum is a u64, seeded by the bucket.
std::string ChangePositionToText(const ChangePosition& position, std::string_view bucket);
// kInvalidArgument, saying what to do, for what is no position of this bucket.
[[nodiscard]] Result<ChangePosition> ChangePositionFromText(std::string_view text,
                                                            std::string_view bucket);

}  // namespace eddy::server
