// The names of commands that only nodes send, and that routing and quorum operations must
// recognise.
#pragma once

#include <string_view>

namespace eddy::node {

// The name of the edit that brings a transaction or script: then its bytes, and its keys.
inline constexpr std::string_view kProgramCommand = "EDDY.RUN";

// A read that the leader of a log answers once a majority has applied all acknowledged
// changes. A wire::ListAction::Step and its listing may follow, and the result is a ListingReply.
inline constexpr std::string_view kAwaitApplyCommand = "EDDY.APPLIED";

// A read that counts the replicas which have all earlier writes
// (node/features/leaders/copy_count.h).
inline constexpr std::string_view kCopiesCommand = "EDDY.COPIES";

// Tells the leader of a key that a chunk was restored without it, so its index is out of date.
inline constexpr std::string_view kRestoredCommand = "EDDY.RESTORED";

// A look at a key of a linearizable bucket, in words of a GetAction. Answers the encoded record as
// a string. Where a transaction holds the key, it waits until it does no more; unless the second
// word is kAtOnce: then it answers who that is, as a status.
inline constexpr std::string_view kLookCommand = "EDDY.LOOK";
inline constexpr std::string_view kAtOnce = "NOW";

}  // namespace eddy::node
