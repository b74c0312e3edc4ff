// A run of reads is one request for consecutive reads of a Redis connection. The node answers those
// that are cheap, and the sender sends the others again by themselves. Pure.
//
//   request = words(kReadRunCommand (command keys)*)    in a GetAction on the first key
//   command = words, as in a GetAction                  empty for GET
//   keys    = words                                     for several, the result is an array
//   reply   = words(result*)                            an empty or missing one: it was not read
//
// Finding a cached record is a small part of the cost of a GET. Most of the rest admits, places,
// queues and answers a distributed request. A key that is not in memory, has chunks or is in use
// comes back unread, so waiting for disks, read repair and admission of large values exist only
// once. A run has at most 1,024 keys and 256 KiB of results, and fewer bytes on a busy node.
// Without a log, it returns records of 4 KiB or more unread.
//
//   - With a replicated log, the leader reads, and replies after a vote that began after the read.
//     It returns the first unread command and all behind it, which keeps their order.
//   - Otherwise the client's node reads the keys that it has a replica of, and asks a quorum for
//     their digests in one message. It returns each key whose digests differ or are late.
//
// Rights, tracking, statistics and metrics stay with each command. A bucket with a staleness
// target, a home region or a vote for each key reads key by key, and so does a node while it
// traces.
//
// Writes without a log have no runs, because each key needs its own quorum, hints and outcome. They
// could share only admission and placement, about a tenth of a SET, and every key would wait for
// the slowest quorum of its run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/text/words.h"
#include "base/time.h"
#include "wire/client_message.h"

namespace eddy::node {

inline constexpr std::string_view kReadRunCommand = "EDDY.READS";
inline constexpr size_t kReadRunKeysMax = 1024;
// Of its results together.
inline constexpr size_t kReadRunBytesMax = size_t{256} << 10;

inline bool IsReadRun(const wire::ClientRequest& request) {
  const auto* const get = std::get_if<wire::GetAction>(&request.action);
  return get != nullptr && !get->words.empty() && FirstWord(get->words) == kReadRunCommand;
}

class ReadRunBuilder {
 public:
  ReadRunBuilder();

  // Requires a GetAction.
  void Add(const wire::ClientRequest& read);
  // The same command on each key.
  void Add(std::string_view command, std::span<const std::string> keys);
  // Requires a read.
  wire::ClientRequest Finish(std::string bucket) &&;

 private:
  std::string words_;
};

// Borrows from the request's words.
struct KeyOfReadRun {
  std::string_view command;
  std::string_view key;
  uint32_t keys_of_read = 0;  // in the first key of each read; 0 in its other keys
};
// Empty if the words are malformed, or name too many keys.
std::vector<KeyOfReadRun> KeysOfReadRun(std::string_view words);
// Requires IsReadRun.
std::vector<KeyOfReadRun> KeysOfReadRun(const wire::ClientRequest& request);

// Appends what the command answers for the encoded record (model/types/reply.h). False: the key has
// to be read by itself, for example because it has chunks.
bool AppendResultOfRead(std::string_view command, std::string_view record, WallTime now,
                        uint64_t random, std::string* result);

}  // namespace eddy::node
