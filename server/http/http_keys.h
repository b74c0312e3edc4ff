// GET /kv/BUCKET/: which keys a bucket has, page by page (docs/develop/http.md). Nodes list deleted
// and expired keys, too, so each is read without its values:
//
//   cursor ─▶ parts of the ring are listed ─▶ the keys with the prefix are read ─▶ those there are
//        ◀─────────────────── until there are enough ───────────────────┘
//
// KeyWalk says what to ask the node next and takes the answers; who owns it carries them. A value
// machine, one for each request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "server/http/http_message.h"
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
};
// Requires IsKeyWalk.
std::expected<KeysWanted, HttpReply> ReadKeyWalk(const HttpRequest& request);

class KeyWalk {
 public:
  // A page ends after so long, or with so many bytes of keys, though there may be more.
  static constexpr Duration kTimeMax = std::chrono::seconds(1);
  static constexpr size_t kBytesMax = size_t{1} << 20;
  // So many parts of the ring are listed, and so many keys read, side by side.
  static constexpr size_t kPartsMax = 16;
  static constexpr size_t kReadsMax = 256;

  KeyWalk(KeysWanted wanted, unsigned partition_bits, MonotonicTime now)
      : wanted_(std::move(wanted)),
        partition_bits_(partition_bits),
        until_(now + kTimeMax),
        cursor_(wanted_.after) {}

  // What to ask for now, side by side; nothing: the page is complete. Every request before has been
  // answered.
  std::vector<wire::ClientRequest> Next(MonotonicTime now);
  // The answer to the request at that place of the last Next.
  void Take(size_t place, const wire::ClientReply& reply);
  HttpReply Reply() const;

 private:
  struct Found {
    std::string key;
    size_t siblings = 0;
    uint64_t bytes = 0;
  };

  std::vector<wire::ClientRequest> ListParts();
  std::vector<wire::ClientRequest> ReadListed();
  // Puts the answers to the last Next behind what was found before.
  void Settle();
  void SettleLists();
  void SettleReads();

  const KeysWanted wanted_;
  const unsigned partition_bits_;
  const MonotonicTime until_;

  uint64_t cursor_;               // behind all that was listed; 0 with `ended_`
  bool ended_ = false;            // the ring has no more
  std::deque<std::string> keys_;  // listed, with the prefix, and not read yet
  std::vector<Found> found_;
  size_t found_bytes_ = 0;
  std::optional<wire::ClientReply> refused_;

  // Of the last Next: where the lists begin, none where keys are read; and the answers.
  std::vector<uint64_t> lists_;
  std::vector<wire::ClientReply> answers_;
  size_t parts_ = 1;  // to be listed next
};

}  // namespace eddy::server
