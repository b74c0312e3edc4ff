// Messages for subscribers that pass through no replicated log, and so need no majority. Those from
// one node to another are numbered, repeated and checked for gaps like those of a log
// (node/features/log/messages/log_messages.h), but they are only in their sender's memory. Their
// notices name no database. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "node/features/log/messages/log_messages.h"
#include "node/operation.h"

namespace eddy::node {

class DirectMessages {
 public:
  // `life` differs for each start of the process.
  explicit DirectMessages(uint64_t life) : life_(life) {}

  // It waits for Send, so that the messages of one turn share a notice.
  void Add(OpContext& context, PeerIndex to, const wire::Publication& message);
  // When the last message was added; nullopt: none waits.
  const std::optional<Now>& added_at() const { return added_at_; }
  void Send(OpContext& context);

  void Receive(OpContext& context, PeerIndex from, const wire::Publication& notice);
  // `members`: all but this node.
  void Tick(OpContext& context, std::span<const PeerIndex> members);

 private:
  struct Source {
    uint64_t life = 0;
    LogMessages messages{""};
  };

  const uint64_t life_;
  std::map<PeerIndex, LogMessages> to_;
  std::map<PeerIndex, Source> from_;
  std::optional<Now> added_at_;
};

}  // namespace eddy::node
