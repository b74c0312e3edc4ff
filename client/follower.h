// What changes in a bucket, one key after the other
// (docs/develop/change-feeds.md). Any member says which keys have changed, and
// goes on where another one has died; they are read as others are.
//
//   client::Follower follower({.nodes = nodes}, {.bucket = "shop"});
//   for (;;) {
//     const auto change = follower.Next(std::chrono::seconds(5));
//     if (change && change->kind == client::Change::Kind::kKey) Show(change->key, change->read);
//   }
//
// One thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/client.h"
#include "client/connection.h"

namespace eddy::client {

struct FollowerOptions {
  static constexpr std::string_view kAllKeysFirst = "0";

  std::string bucket;
  std::string key = {};  // not empty: this one alone
  std::string prefix = {};
  std::string since = {};  // a position, or kAllKeysFirst; empty: from the first Next on
  bool rows = false;       // changes of rows come too, under their names (base/rows/row_key.h)
  // Asked some times a second while Next waits; true ends that with kTimeout.
  std::function<bool()> interrupted = [] { return false; };
};

struct Change {
  enum class Kind : uint8_t {
    kPosition,  // nothing more for now; position() has moved behind all that came
    kKey,
    kListing,  // all keys come from here on
    kListed,   // they have come: what has not is not there
  };
  Kind kind = Kind::kPosition;
  std::string key = {};
  wire::ClientReply read = {};  // with its record, where it is a collection
  bool level = false;  // of kPosition: nothing older than the last question is still to come
};

class Follower {
 public:
  Follower(ClientOptions client, FollowerOptions options);

  // Waits so long for news. An error passes over nothing: the next call tries again.
  [[nodiscard]] Result<Change> Next(std::chrono::milliseconds wait);
  // From which another follower goes on, at any node and any time.
  const std::string& position() const { return options_.since; }

  // Another one with the same nodes and keys that goes on from position(), and shares nothing.
  Follower Resumed() const;

  // Whether the same would come of trying again.
  static bool IsFinal(const Error& error);

 private:
  // Of one node after the other, until one answers.
  Status AskForPage(std::chrono::milliseconds wait);
  Result<std::string> AskFirstNode(std::chrono::milliseconds wait);
  void MeetMembers();
  Status TakePage(const std::string& answer);
  Status ReadSome();
  bool IsNews(const Change& change);

  ClientOptions access_;  // with every member that was met
  FollowerOptions options_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<Connection> connection_;  // to the first of the nodes
  uint64_t asked_ = 0;

  // The page, in this order.
  std::deque<Change> ready_;
  std::deque<std::string> unread_;
  std::deque<Change> closing_;
  wire::QuorumOptions quorum_;
  std::string behind_;

  std::vector<uint64_t> shown_;  // by key, hashes of what was given last
};

}  // namespace eddy::client
