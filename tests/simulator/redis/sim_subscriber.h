// A subscriber of all channels at one simulated node. It also words the `expired` events of the
// keys that tests/simulator/checkers/redis/entry_judge.cc writes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/log/messages/key_events.h"

namespace eddy::sim {

class SimSubscriber final : public node::KeyEvents {
 public:
  // The expiry of such a key is published on the channel with the key's name.
  static constexpr std::string_view kWatchedPrefix = "expiring:";
  // Longer replies get a record, so that one can be tested without moving many bytes.
  static constexpr size_t kRowReplyBytesMax = 1000;

  struct Heard {
    uint64_t life = 0;  // of the node
    std::string message;
  };

  std::vector<wire::Publication> OfCommand(Key /*key*/, const Command& /*command*/) const override {
    return {};
  }
  std::vector<wire::Publication> OfExpiry(Key key) const override {
    if (!key.name.starts_with(kWatchedPrefix)) return {};
    return {wire::Publication{.channel = std::string(key.name), .message = "expired"}};
  }
  void NoteExpiry(Key /*key*/, WallTime /*expires_at*/) override {}

  void Hear(uint64_t life, const wire::Publication& published) {
    heard_[published.channel].push_back({life, published.message});
  }
  // Oldest first.
  std::vector<Heard> HeardOn(const std::string& channel) const {
    const auto heard = heard_.find(channel);
    return heard == heard_.end() ? std::vector<Heard>() : heard->second;
  }

 private:
  std::map<std::string, std::vector<Heard>> heard_;
};

}  // namespace eddy::sim
