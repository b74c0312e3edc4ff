// What a session has seen of the keys that it has used last, as text that its client passes from
// one request to the next, also to another node or process. Whoever forges one deceives himself
// alone: it only decides which replicas his reads wait for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"

namespace eddy::wire {

class SessionToken {
 public:
  // With a context and the other headers of a reply, it fits into nginx's default buffer of 4 KiB.
  // The keys that were used longest ago are forgotten first.
  static constexpr size_t kBytesMax = 2048;

  // For ClientRequest::seen. Of a key that it has not used: that it has seen nothing. Of one that
  // it may have forgotten: the mark of model/record/forgotten_key.h.
  std::string SeenOf(std::string_view bucket, std::string_view key) const;
  // Takes ClientReply::seen and ClientReply::primaries.
  void Note(std::string_view bucket, std::string_view key, std::string seen, uint8_t primaries = 0);

  // token = format(1 byte, = 1) (hash(u64: of bucket and key) seen(bytes))* checksum(u64: XXH3-64
  // of all before it), in base64url without padding; the key used last comes first. Before it
  // stands a summary with the hash 0, which version 0.5 passes on like a key: the fewest primary
  // replicas behind any reply (1 byte), and a Bloom filter of the forgotten keys, if there are any.
  std::string ToText() const;
  // kInvalidArgument, saying what to do, for one that is damaged.
  [[nodiscard]] static Result<SessionToken> FromText(std::string_view text);

 private:
  // The hash of each and what was seen of it, the last used first.
  std::vector<std::pair<uint64_t, std::string>> keys_;
};

}  // namespace eddy::wire
