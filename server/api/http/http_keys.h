// GET /kv/BUCKET/: which keys a bucket has, page by page (docs/develop/http.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "server/api/http/http_message.h"
#include "server/insight/keys/key_walk.h"
#include "wire/client_message.h"

namespace eddy::server {

// A GET or HEAD of a bucket, with nothing behind its '/'.
bool IsKeyWalk(const HttpRequest& request);

struct KeysWanted {
  static constexpr size_t kLimitDefault = 100;
  static constexpr size_t kLimitMax = 1000;

  std::string bucket;
  std::string prefix;
  uint64_t after = 0;  // a cursor of wire::ListAction
  size_t limit = kLimitDefault;
  std::optional<uint8_t> r = {};
  std::function<bool(std::string_view key)> may_show = {};  // null: all keys
};
// Requires IsKeyWalk.
std::expected<KeysWanted, HttpReply> ReadKeyWalk(const HttpRequest& request);

// One page of the listing. Pure: the owner sends the requests and hands in the replies.
class HttpKeyPage {
 public:
  // A page ends after so long, or with so many bytes of keys, though there may be more.
  static constexpr Duration kTimeMax = std::chrono::seconds(1);
  static constexpr size_t kBytesMax = size_t{1} << 20;

  HttpKeyPage(KeysWanted wanted, unsigned partition_bits, MonotonicTime now);

  // What to ask for now, side by side; nothing: the page is complete. Every request before has been
  // answered.
  std::vector<wire::ClientRequest> Next(MonotonicTime now);
  // The answer to the request at that place of the last Next.
  void Take(size_t place, const wire::ClientReply& reply) { answers_[place] = reply; }
  HttpReply Reply() const;

 private:
  const MonotonicTime until_;
  insight::KeyWalk walk_;
  std::vector<wire::ClientReply> answers_;  // to the last Next
  bool late_ = false;                       // at the last Next
  std::vector<insight::KeyWalk::Found> found_;
  size_t found_bytes_ = 0;
  std::optional<wire::ClientReply> refused_;
};

}  // namespace eddy::server
