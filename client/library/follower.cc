// client::Follower for programs. It has connections of its own, and works on the caller's thread.
#include "client/follower.h"

#include <sys/types.h>
#include <unistd.h>

#include <utility>

#include "client/library/client.h"

namespace eddy::library {

namespace {

int EventOf(const client::Change& change) {
  switch (change.kind) {
    case client::Change::Kind::kKey:
      return ShowsCollection(change.read) ? EDDY_COLLECTION : EDDY_CHANGED;
    case client::Change::Kind::kListing:
      return EDDY_LISTING;
    case client::Change::Kind::kListed:
      return EDDY_LISTED;
    case client::Change::Kind::kPosition:
      break;
  }
  return EDDY_NO_EVENT;
}

}  // namespace

}  // namespace eddy::library

using eddy::library::Copy;
using eddy::library::MakeReply;

struct eddy_follower {
  eddy::Result<eddy::client::Follower> changes;
  pid_t process = ::getpid();  // whose connections these are
};

namespace {

eddy_follower* NewFollower(eddy_client* client, eddy::client::FollowerOptions options) {
  const auto access = client->Access();
  if (!access) return new eddy_follower{std::unexpected(access.error())};
  return new eddy_follower{eddy::client::Follower(*access, std::move(options))};
}

}  // namespace

eddy_follower* eddy_follow(eddy_client* client, eddy_text bucket, eddy_text prefix,
                           eddy_text since) {
  return NewFollower(client,
                     {.bucket = Copy(bucket), .prefix = Copy(prefix), .since = Copy(since)});
}

eddy_follower* eddy_follow_rows(eddy_client* client, eddy_text bucket, eddy_text prefix,
                                eddy_text since) {
  return NewFollower(
      client, {.bucket = Copy(bucket), .prefix = Copy(prefix), .since = Copy(since), .rows = true});
}

void eddy_follower_free(eddy_follower* follower) { delete follower; }

eddy_reply* eddy_follower_next(eddy_follower* follower, int64_t wait_ms) {
  if (!follower->changes) return MakeReply(follower->changes.error()).release();
  if (const pid_t process = ::getpid(); std::exchange(follower->process, process) != process) {
    // Closing the inherited sockets sends nothing, so the parent goes on with them.
    follower->changes = follower->changes->Resumed();
  }
  auto change = follower->changes->Next(std::chrono::milliseconds(wait_ms));
  if (!change) return MakeReply(change.error()).release();
  const int event = eddy::library::EventOf(*change);
  if (event == EDDY_COLLECTION) change->read.siblings.clear();
  auto reply = MakeReply(std::move(change->read));
  reply->event = event;
  reply->SetName(change->key);
  return reply.release();
}

eddy_text eddy_follower_position(const eddy_follower* follower) {
  return eddy_str(follower->changes ? follower->changes->position().c_str() : "");
}
