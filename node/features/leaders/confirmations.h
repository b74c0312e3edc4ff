// Tells the leaders of replicated logs which replies this node has delivered, so that they need not
// keep them until its next command (node/features/leaders/command_ids.h). A notice that is lost, or
// reaches a former leader, is not repeated, because it only saves work. Part of the node, on its
// thread.
//
//   notice = (client(be64) done-below(varint))*
//
// It travels in a wire::Publication that acknowledges no message, which version 0.4 ignores.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/leaders/command_ids.h"
#include "node/health/peers.h"
#include "wire/peer_message.h"

namespace eddy::node {

class Confirmations {
 public:
  // Fewer bytes cost less in the log's row than a message does.
  static constexpr size_t kReplyBytesMin = 1024;

  struct Notice {
    PeerIndex leader;
    wire::Publication publication;
  };

  // The commands with this hash are those of a logged database, and now go to this leader.
  void NoteLeader(uint64_t key_hash, std::string_view database, PeerIndex leader);
  // Ignores the commands of other buckets.
  void Add(const CommandIds::Done& done);
  std::vector<Notice> TakeDue();

  // For each series, the first command that may still be resent.
  static std::vector<RequestId> Decode(std::string_view notice);

 private:
  struct Log {
    std::string database;
    PeerIndex leader;
    std::map<uint64_t, uint64_t> done_below;  // by RequestId::client
    size_t reply_bytes = 0;                   // since the last notice
  };

  std::map<uint64_t, Log> logs_;  // by key hash
};

}  // namespace eddy::node
