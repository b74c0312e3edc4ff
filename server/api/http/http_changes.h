// Following on the HTTP door (docs/develop/http.md is what clients are promised):
//
//   GET /changes/BUCKET                 server-sent events: each changed key, as it is then
//   GET /kv/BUCKET/KEY?wait=VERSION     a read that answers once the key has another version
//
// Both read after each page of a tail (server/api/changes/change_tail.h). A client that reads
// slowly has its tail wait, so it holds no memory but its position. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "server/api/changes/change_hub.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/http/http_message.h"
#include "server/net/session.h"
#include "wire/client_message.h"

namespace eddy::server {

bool IsChangesPath(std::string_view path);

struct ChangesCall {
  storage::ChangesWanted wanted;
  std::optional<ChangePosition> since;
  TableRef table = {};  // whose items are the keys of `wanted`
};
// The call, or the refusal of what is wrong with it. `table`: the one that the path names, if any.
std::expected<ChangesCall, HttpReply> ReadChangesCall(const HttpRequest& request,
                                                      TableRef table = {});

class EventStream {
 public:
  // Of values that are larger together, an event has only the sizes.
  static constexpr size_t kValuesBytesMax = size_t{1} << 20;
  // Output that waits beyond this has the stream wait.
  static constexpr size_t kUnsentBytesMax = size_t{256} << 10;
  static constexpr size_t kReadsMax = 16;
  // Keys that cannot be read now, because their owners are away. Beyond, nothing else is read.
  static constexpr size_t kAgainMax = 1000;
  static constexpr Duration kSilenceMax = std::chrono::seconds(10);

  struct Setting {
    ChangeHub* hub;
    Outlet* outlet;
    std::string date;                      // of the head
    const Catalogue* catalogue = nullptr;  // required for a table
  };

  // As ChangeHub::Follow refuses.
  static Result<std::unique_ptr<EventStream>> Open(Setting setting, ChangesCall call);
  ~EventStream() { setting_.hub->Leave(follower_); }
  EventStream(const EventStream&) = delete;
  EventStream& operator=(const EventStream&) = delete;

  // Tells the client why, and closes the connection.
  void End(const Error& error);

 private:
  explicit EventStream(Setting setting) : setting_(std::move(setting)) {}

  void Look(Now now);
  void Begin(Now now);
  void TakePage(ChangePage page);
  void ReadOn();
  void OnRead(const std::string& key, const wire::ClientReply& reply);
  std::string EventOf(const std::string& key, const wire::ClientReply& reply) const;
  // Once all is read: says how far the client has come.
  void Settle();
  void Send(std::string event);
  std::string_view bucket() const { return bucket_; }

  const Setting setting_;
  uint64_t follower_ = 0;
  std::string bucket_;
  TableRef table_;
  bool begun_ = false;
  bool ended_ = false;
  Now now_;  // of the last look

  std::optional<ChangePage> page_;  // whose keys are being read
  std::deque<std::string> left_;
  size_t reading_ = 0;
  std::map<std::string, MonotonicTime> again_;  // when
  bool all_listed_ = false;                     // and not said yet
  bool is_resumed_ = false;                     // the listing under way began in an earlier stream
  std::string held_;                            // the last event, which may get the page's position
  ChangePosition behind_;
  std::string position_told_;
  MonotonicTime sent_at_;
  // By key, hashes of what was sent last: changes come from each owner, and say mostly the same.
  std::vector<uint64_t> sent_;
};

// A read that waits until the key shows something else than the client has seen. A context could
// not say that: a delete adds nothing to it.
class KeyWait {
 public:
  static constexpr std::chrono::milliseconds kWaitDefault = std::chrono::seconds(30);
  static constexpr std::chrono::milliseconds kWaitMax = std::chrono::minutes(5);

  // nullopt: there was nothing new. Called once, never from inside, and not after this has gone.
  using Done = std::function<void(std::optional<wire::ClientReply> reply)>;
  static Result<std::unique_ptr<KeyWait>> Begin(ChangeHub* hub, wire::ClientRequest request,
                                                std::string seen, MonotonicTime until, Done done);
  ~KeyWait() { hub_.Leave(follower_); }
  KeyWait(const KeyWait&) = delete;
  KeyWait& operator=(const KeyWait&) = delete;

 private:
  KeyWait(ChangeHub* hub, wire::ClientRequest request, std::string seen, MonotonicTime until,
          Done done)
      : hub_(*hub),
        request_(std::move(request)),
        seen_(std::move(seen)),
        until_(until),
        done_(std::move(done)) {}

  void Look(Now now);
  void OnRead(wire::ClientReply reply);

  ChangeHub& hub_;
  const wire::ClientRequest request_;
  const std::string seen_;  // a version
  const MonotonicTime until_;
  const Done done_;
  uint64_t follower_ = 0;
  bool reads_ = false;
  bool is_due_ = true;  // to be read
  // When the first of the values does that the client has seen.
  WallTime expires_at_ = lattice::Sibling::kNever;
};

}  // namespace eddy::server
