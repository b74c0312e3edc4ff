// Keyspace events: what commands have done to keys of the databases, as Redis tells it to whoever
// subscribes to "__keyspace@0__:KEY" and "__keyevent@0__:EVENT". Which are told is a setting that
// the members share. Pure but for the settings, which live on the loop thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/log/messages/key_events.h"
#include "wire/client_message.h"
#include "wire/peer_message.h"

namespace eddy::server {

// Of the settings that the members decide together: the letters, as a JSON string.
inline constexpr std::string_view kEventsName = "redis/notify-keyspace-events";

class RespEvents {
 public:
  // The letters of notify-keyspace-events, as Redis takes them; nullopt: one is none.
  static std::optional<RespEvents> Parse(std::string_view letters);
  // As Redis shows them.
  std::string Letters() const;

  // Of the settings in which this was changed last; 0: it never was.
  uint64_t version = 0;
  // Hears of the fields that a command gives an expiry, perhaps before its commit. May be null.
  std::function<void(node::KeyEvents::Key key, std::span<const std::string_view> fields,
                     WallTime at)>
      on_field_expiry;

  // Whether anything is told at all; and what has expired.
  bool any() const { return (kinds_ & ~kChannels) != 0 && (kinds_ & kChannels) != 0; }
  bool tells_expiry() const;

  // What is to be published once this command on one key has answered so; the reply is that of a
  // command (model/types/reply.h), or of a plain write.
  std::vector<wire::Publication> Of(const wire::ClientRequest& request,
                                    std::string_view reply) const;
  // The same for the step of a MOVE that creates the copy, or that deletes the source.
  std::vector<wire::Publication> OfMove(const wire::ClientRequest& step,
                                        std::string_view reply) const;
  std::vector<wire::Publication> OfCommand(node::KeyEvents::Key key,
                                           const node::KeyEvents::Command& done) const;
  std::vector<wire::Publication> OfExpired(std::string_view bucket, std::string_view key) const;
  std::vector<wire::Publication> OfExpiredFields(node::KeyEvents::Key key) const;
  std::vector<wire::Publication> OfEvicted(std::string_view bucket, std::string_view key) const;

 private:
  static constexpr uint32_t kByKey = 1 << 0;    // K
  static constexpr uint32_t kByEvent = 1 << 1;  // E
  static constexpr uint32_t kChannels = kByKey | kByEvent;

  static uint32_t KindOf(char letter);
  void Add(std::string_view bucket, std::string_view key, char letter, std::string_view event,
           std::vector<wire::Publication>* published) const;

  uint32_t kinds_ = 0;
};

}  // namespace eddy::server
