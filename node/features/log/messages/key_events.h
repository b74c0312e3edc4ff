// How the leader of a replicated log gets the keyspace events that belong in an entry. Their names
// and channels are the server's business (server/api/redis/events/key_watch.h). Called on the
// node's thread, and must not call the node.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "wire/peer_message.h"

namespace eddy::node {

// Which events of a bucket its log publishes. The node that has the client publishes the others.
enum class LoggedEvents : uint8_t { kNone, kExpiries, kAll };

class KeyEvents {
 public:
  struct Key {
    std::string_view bucket;
    std::string_view name;
  };
  struct Command {
    std::span<const std::string_view> words;  // without the key
    std::string_view reply;
    bool is_plain = false;  // it stands for a put or a delete
  };

  virtual ~KeyEvents() = default;

  virtual std::vector<wire::Publication> OfCommand(Key key, const Command& command) const = 0;
  virtual std::vector<wire::Publication> OfExpiry(Key key) const = 0;
  // A read of the key after that time publishes its expiry, sooner than the reaper would.
  virtual void NoteExpiry(Key key, WallTime expires_at) = 0;
};

}  // namespace eddy::node
