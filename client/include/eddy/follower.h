// What changes in a bucket: each change at least once, those of a key in causal order, whichever
// nodes die. Of quick changes only the last may come.
//
//   eddy::Follower follower(client, {.bucket = "shop", .since = saved});
//   for (;;) {
//     const eddy::Change change = follower.Next(std::chrono::seconds(5));
//     if (!change) Pause(change.error());
//     if (change.event() == eddy::Event::kChanged) Show(change.key(), change.values());
//     if (change.event() == eddy::Event::kNone) Save(follower.position());
//   }
//
// One thread at a time. The client outlives it.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "eddy/client.h"

namespace eddy {

// eddy/eddy.h says what each means.
enum class Event : int {
  kNone = EDDY_NO_EVENT,
  kChanged = EDDY_CHANGED,
  kCollection = EDDY_COLLECTION,
  kListing = EDDY_LISTING,
  kListed = EDDY_LISTED,
};

struct Change : Reply {
  using Reply::Reply;
  Event event() const { return static_cast<Event>(eddy_reply_event(handle())); }
};

struct Follow {
  static constexpr std::string_view kAllKeysFirst = "0";

  std::string_view bucket;
  std::string_view prefix = {};
  std::string_view since = {};  // a position, or kAllKeysFirst; empty: from the first Next on
  bool rows = false;            // the changes of rows come too
};

class Follower {
 public:
  Follower(Client& client, const Follow& what)
      : follower_((what.rows ? eddy_follow_rows : eddy_follow)(
            client.handle(), ToText(what.bucket), ToText(what.prefix), ToText(what.since))) {}

  // Waits so long for news. An error passes over nothing: the next call tries again.
  Change Next(std::chrono::milliseconds wait) {
    return Change(eddy_follower_next(follower_.get(), wait.count()));
  }
  // From which another follower goes on, at any time.
  std::string position() const {
    return std::string(ToView(eddy_follower_position(follower_.get())));
  }

 private:
  internal::Owned<eddy_follower, eddy_follower_free> follower_;
};

}  // namespace eddy
