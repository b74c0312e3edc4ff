// A program's own replica, and how it comes level with the cluster: its writes go there as any
// client's do, and then it follows the bucket from where it was. On the caller's thread.
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/text/text.h"
#include "client/library/client.h"
#include "client/library/replica_store.h"

namespace eddy::library {

namespace {

using OwnWrite = ReplicaStore::OwnWrite;

class ReplicaSync {
 public:
  ReplicaSync(ReplicaStore* store, const client::ClientOptions& access)
      : store_(*store), access_(access), client_(access) {}

  eddy_reply* Run() {
    Status done = Push();
    if (done) done = Pull();
    eddy_reply* const reply = NewReply(done ? refusal_ : done);
    if (done) reply->key = refused_;
    return reply;
  }

 private:
  Status Push() {
    for (std::string after;;) {
      auto writes = store_.WritesAfter(after);
      if (!writes) return std::unexpected(writes.error());
      if (writes->empty()) return {};
      const Status sent = Send(*writes);
      Status ok = store_.NoteSent(*writes);
      if (ok) ok = sent;
      if (ok) ok = ReadBack(*writes);
      if (!ok) return ok;
      after = writes->back().key;
    }
  }

  Status Send(std::span<OwnWrite> writes) {
    Status all;
    for (OwnWrite& write : writes) {
      if (write.sent) continue;
      wire::ClientRequest request{.bucket = store_.held().bucket,
                                  .key = write.key,
                                  .action = wire::DeleteAction{write.context}};
      if (write.value) {
        request.action = wire::PutAction{
            .value = *write.value, .context = write.context, .expires_at = write.expires_at};
      }
      client_.Submit(std::move(request), [&](const wire::ClientReply& reply) {
        write.sent = !reply.error;
        if (write.sent) {
          if (write.value) write.context = reply.context;
        } else if (client::Follower::IsFinal(*reply.error) ||
                   reply.error->code == Code::kConflict) {
          refused_ = write.key;
          refusal_ = Fail(reply.error->code,
                          Quoted(write.key) + " waits on; read and write it again, or revert it: " +
                              reply.error->text);
        } else {
          all = std::unexpected(*reply.error);
        }
      });
    }
    client_.Drain();
    return all;
  }

  // A write may have changed nothing there, and then no follower would hear of its key.
  Status ReadBack(std::span<const OwnWrite> writes) {
    Status all;
    std::vector<client::Change> changes;
    for (const OwnWrite& write : writes) {
      if (!write.sent) continue;
      client_.Submit({.bucket = store_.held().bucket,
                      .key = write.key,
                      .action = wire::GetAction{.record = true}},
                     [&](wire::ClientReply reply) {
                       if (reply.error) all = std::unexpected(*reply.error);
                       changes.push_back({client::Change::Kind::kKey, write.key, std::move(reply)});
                     });
    }
    client_.Drain();
    return all ? store_.Take(changes, store_.held().since) : all;
  }

  Status Pull() {
    client::Follower follower(access_, store_.held());
    std::vector<client::Change> changes;
    size_t bytes = 0;
    for (client::TimePoint until = client::TimeIn(access_.timeout); client::TimeIn({}) < until;) {
      auto change = follower.Next({});
      if (!change) return std::unexpected(change.error());
      const bool moves_on =
          change->kind == client::Change::Kind::kKey || follower.position() != store_.held().since;
      const bool ends_page = change->kind == client::Change::Kind::kPosition;
      const bool level = change->level;
      bytes += change->read.result.size();
      for (const wire::ShownSibling& sibling : change->read.siblings) bytes += sibling.value.size();
      changes.push_back(*std::move(change));
      if (ends_page || bytes >= kValueBytesMax) {
        bytes = 0;
        Status taken = store_.Take(std::exchange(changes, {}), follower.position());
        if (!taken || level) return taken;
      }
      if (moves_on) until = client::TimeIn(access_.timeout);
    }
    return Fail(Code::kUnavailable, "too few members reported their changes: sync again later");
  }

  ReplicaStore& store_;
  const client::ClientOptions& access_;
  client::Client client_;
  std::string refused_;  // a key
  Status refusal_;
};

eddy_reply* WriteToReplica(ReplicaStore* store, OwnWrite write) {
  auto context = store->Write(std::move(write));
  if (!context) return MakeReply(context.error()).release();
  return new eddy_reply{.reply = {.context = *std::move(context)}};
}

WallTime DeviceTime() {
  return WallTime(std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch()));
}

}  // namespace

}  // namespace eddy::library

using eddy::library::Copy;
using eddy::library::DeviceTime;
using eddy::library::MakeReply;
using eddy::library::View;

struct eddy_replica {
  eddy::library::ReplicaStore store;
};

eddy_replica* eddy_replica_open(const char* path, eddy_text bucket, eddy_text prefix) {
  return new eddy_replica{{Copy(eddy_str(path)), Copy(bucket), Copy(prefix)}};
}

void eddy_replica_close(eddy_replica* replica) {
  if (replica != nullptr && !replica->store.IsInherited()) delete replica;
}

eddy_reply* eddy_replica_get(eddy_replica* replica, eddy_text key) {
  auto shown = replica->store.Get(View(key), DeviceTime());
  return (shown ? MakeReply(*std::move(shown)) : MakeReply(shown.error())).release();
}

eddy_reply* eddy_replica_put(eddy_replica* replica, eddy_text key, eddy_text value,
                             eddy_text context) {
  return eddy::library::WriteToReplica(&replica->store, {Copy(key), Copy(value), Copy(context)});
}

eddy_reply* eddy_replica_put_expiring(eddy_replica* replica, eddy_text key, eddy_text value,
                                      eddy_text context, int64_t expires_at_ms) {
  if (expires_at_ms < 0) {
    return MakeReply(eddy::Error{eddy::Code::kInvalidArgument,
                                 "expires_at_ms is a Unix time in milliseconds, or 0"})
        .release();
  }
  eddy::library::ReplicaStore::OwnWrite write{Copy(key), Copy(value), Copy(context)};
  if (expires_at_ms > 0)
    write.expires_at = eddy::WallTime(std::chrono::milliseconds(expires_at_ms));
  return eddy::library::WriteToReplica(&replica->store, std::move(write));
}

eddy_reply* eddy_replica_delete(eddy_replica* replica, eddy_text key, eddy_text context) {
  std::string seen = Copy(context);
  if (seen.empty()) {
    // As at a node: of all that it holds.
    const auto shown = replica->store.Get(View(key), DeviceTime());
    if (!shown) return MakeReply(shown.error()).release();
    seen = shown->context;
  }
  return eddy::library::WriteToReplica(&replica->store, {Copy(key), std::nullopt, std::move(seen)});
}

eddy_reply* eddy_replica_keys(eddy_replica* replica, eddy_text after, size_t most) {
  auto keys = replica->store.Keys(Copy(after), most, DeviceTime());
  return keys ? eddy::library::NewReplyOf(*std::move(keys)) : MakeReply(keys.error()).release();
}

eddy_reply* eddy_replica_sync(eddy_replica* replica, eddy_client* client) {
  const auto access = client->Access();
  if (!access) return MakeReply(access.error()).release();
  return eddy::library::ReplicaSync(&replica->store, *access).Run();
}

eddy_reply* eddy_replica_revert(eddy_replica* replica, eddy_text key) {
  return eddy::library::NewReply(replica->store.Revert(View(key)));
}
