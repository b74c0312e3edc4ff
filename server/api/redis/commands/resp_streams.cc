// Streams. Each command is one on its key (model/types/commands/streams.cc); XREAD and XREADGROUP
// ask several, and may wait for them.
#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/structures/stream_words.h"
#include "server/api/redis/commands/stream_failures.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_reply.h"

namespace eddy::server {

namespace {

struct StreamRead {
  std::string group = {};  // of XREADGROUP
  std::string consumer = {};
  std::string count = "0";  // all
  bool acknowledges = false;
  std::string claim_idle_ms = {};  // empty: without CLAIM
  std::optional<Duration> wait_max = {};
  std::vector<std::string> keys = {};
  std::vector<std::string> ids = {};
  StreamFollowUp follow_up = {};
};

// BLOCK ms; answers the error, and returns nothing.
std::optional<Duration> ReadBlock(const RespCall& call, std::string_view word) {
  constexpr int64_t kMsMax = 10'000'000'000'000;
  const auto ms = types::ParseInteger(word);
  if (!ms || *ms > kMsMax) {
    call.Error("ERR timeout is not an integer or out of range");
  } else if (*ms < 0) {
    call.Error("ERR timeout is negative");
  } else {
    return std::chrono::milliseconds(*ms);
  }
  return std::nullopt;
}

// STREAMS key ... id ... ; false: the error was answered.
bool ReadStreams(const RespCall& call, std::span<const std::string_view> words, StreamRead* read) {
  const bool in_group = call.command.name == "XREADGROUP";
  if (words.empty() || words.size() % 2 != 0) {
    call.Error(
        fmt::format("ERR Unbalanced '{}' list of streams: for each stream key an ID or '{}' "
                    "must be specified.",
                    call.command.LowerName(), in_group ? '>' : '$'));
    return false;
  }
  const auto keys = words.first(words.size() / 2);
  const auto ids = words.last(words.size() / 2);
  for (const std::string_view id : ids) {
    if (in_group && (id == "$" || id == "+")) {
      call.Error(fmt::format(
          "ERR The {0} ID is meaningless in the context of XREADGROUP: you want to read the "
          "history of this consumer by specifying a proper ID, or use the > ID to get new "
          "messages. The {0} ID would just return an empty result set.",
          id));
      return false;
    }
    if (id.starts_with('>') && id != ">") {
      call.Error(types::kNotAStreamId);
      return false;
    }
    if (!in_group && id == ">") {
      call.Error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
      return false;
    }
  }
  read->keys.assign(keys.begin(), keys.end());
  read->ids.assign(ids.begin(), ids.end());
  return true;
}

// Answers the error, and returns nothing.
std::optional<StreamRead> ReadStreamRead(const RespCall& call) {
  const bool in_group = call.command.name == "XREADGROUP";
  if (const std::string bucket = in_group ? call.Request({}).bucket : "";
      in_group && call.front.RunsInSeveralRegions(bucket)) {
    call.Error(fmt::format(
        "ERR a consumer group would deliver an entry in each region: use a database from 1 to "
        "15, or give this one a home with 'eddyctl bucket set {} home=REGION'",
        bucket));
    return std::nullopt;
  }
  const auto words = call.arguments;
  StreamRead read;
  for (size_t at = 1; at < words.size(); ++at) {
    const size_t left = words.size() - at - 1;
    if (WordIs(words[at], "STREAMS") && left > 0) {
      if (!ReadStreams(call, words.subspan(at + 1), &read)) return std::nullopt;
      if (!in_group || !read.group.empty()) return read;
      call.Error("ERR Missing GROUP option for XREADGROUP");
      return std::nullopt;
    }
    if (WordIs(words[at], "BLOCK") && left > 0) {
      read.wait_max = ReadBlock(call, words[++at]);
      if (!read.wait_max) return std::nullopt;
    } else if (WordIs(words[at], "COUNT") && left > 0) {
      const auto count = types::ParseInteger(words[++at]);
      if (!count) {
        call.Error(types::kNotAnInteger);
        return std::nullopt;
      }
      read.count = std::to_string(std::max<int64_t>(*count, 0));
    } else if (WordIs(words[at], "GROUP") && left > 1 && in_group) {
      read.group = words[++at];
      read.consumer = words[++at];
    } else if (WordIs(words[at], "CLAIM") && left > 0 && in_group) {
      read.claim_idle_ms = words[++at];
      if (const auto ms = types::ParseInteger(words[at]); !ms || *ms < 0) {
        call.Error(ms ? "ERR min-idle-time must be a positive integer"
                      : "ERR min-idle-time is not an integer or out of range");
        return std::nullopt;
      }
    } else if (WordIs(words[at], "NOACK") && in_group) {
      read.acknowledges = true;
    } else {
      break;
    }
  }
  call.SyntaxError();
  return std::nullopt;
}

std::optional<wire::ClientRequest> RequestOfStream(uint32_t database, const StreamRead& read,
                                                   size_t index) {
  const std::string& key = read.keys[index];
  const std::string id = read.ids[index] == ">" ? ">" + read.claim_idle_ms : read.ids[index];
  // Nothing is newer than the newest now.
  if (id == "$") return std::nullopt;
  if (read.group.empty())
    return RespSteps::Way::Command(database, key, {"XREAD", key, id, read.count});
  return RespSteps::Way::Command(database, key,
                                 {"XREADGROUP", key, read.group, read.consumer, id, read.count,
                                  read.acknowledges ? "NOACK" : "ACK"});
}

// Fails if the group cannot read the stream, and changes nothing.
wire::ClientRequest CheckOfStream(uint32_t database, const StreamRead& read, size_t index) {
  const std::string& key = read.keys[index];
  const std::string_view id = read.ids[index] == ">" ? "-" : std::string_view(read.ids[index]);
  return RespSteps::Way::Command(database, key, {"XPENDING", key, read.group, id, "+", "0"});
}

bool HasFailed(const wire::ClientReply& reply) {
  const auto first = types::ReplyReader(reply.result).Next();
  return reply.error || (first && first->kind == types::ReplyKind::kError);
}

bool ShowsStream(const wire::ClientReply& reply) {
  const auto first = types::ReplyReader(reply.result).Next();
  return first && first->kind != types::ReplyKind::kNoArray && !HasFailed(reply);
}

// `found` has a reply for each stream, which is empty if the stream was not read.
void ShowStreams(RespSteps::Way* way, const StreamRead& read,
                 const std::vector<wire::ClientReply>& found) {
  bool has_taken = false;
  for (size_t i = 0; i < found.size(); ++i)
    has_taken |= read.ids[i] == ">" && ShowsStream(found[i]);
  // An error in place of the entries that a group has taken would lose them.
  if (!has_taken) {
    for (const wire::ClientReply& reply : found) {
      if (reply.error && reply.error->code == Code::kUnknownOutcome) return way->Answer(reply);
    }
    if (way->Failed(found)) return;
  }
  for (size_t i = 0; i < found.size() && read.follow_up.on_unreported; ++i) {
    if (HasFailed(found[i])) read.follow_up.on_unreported(i, found[i]);
  }
  const auto streams = static_cast<size_t>(std::ranges::count_if(found, ShowsStream));
  way->Finish([&](RespWriter* writer) {
    if (streams == 0) return writer->NoArray();
    const bool is_map = writer->version() == RespVersion::k3;
    is_map ? writer->Map(streams) : writer->Array(streams);
    for (size_t i = 0; i < found.size(); ++i) {
      if (!ShowsStream(found[i])) continue;
      if (!is_map) writer->Array(2);
      writer->Bulk(read.keys[i]);
      RespWriteReply(found[i].result, writer);
    }
  });
}

RespSteps ReadAlone(RespSteps::Way way, StreamRead read) {
  std::vector<wire::ClientReply> found;
  size_t bytes = 0;
  const auto request_at = [&](size_t index) {
    return RequestOfStream(way.database(), read, index);
  };
  for (RespReads reads(&way.front(), read.keys.size(), request_at); !reads.done();) {
    wire::ClientReply reply = co_await reads.Next();
    bytes += reply.result.size();
    found.push_back(std::move(reply));
    if (bytes > kRecordBytesMax) {
      way.Error(types::ReplyTooLarge(kRecordBytesMax));
      co_return;
    }
  }
  ShowStreams(&way, read, found);
}

// A large reply leaves streams to the next call. Calls begin with different streams, so that busy
// ones cannot keep the others waiting.
size_t FirstStreamOf(const StreamRead& read, MonotonicTime now) {
  const size_t count = read.keys.size();
  // The order matters if a stream is named twice.
  if (std::set<std::string_view>(read.keys.begin(), read.keys.end()).size() < count) return 0;
  return Hash64({}, static_cast<uint64_t>(now.time_since_epoch().count())) % count;
}

RespSteps ReadInGroup(RespSteps::Way way, StreamRead read) {
  const size_t count = read.keys.size();
  // As in Redis, a wrong key, group or ID fails the command before it takes any entry.
  const auto check_at = [&](size_t index) { return CheckOfStream(way.database(), read, index); };
  std::optional<size_t> suspect;
  for (RespReads checks(&way.front(), count > 1 ? count : 0, check_at);
       !checks.done() && !suspect;) {
    const wire::ClientReply reply = co_await checks.Next();
    if (HasFailed(reply)) suspect = checks.taken() - 1;
  }
  std::vector<wire::ClientReply> found(count);
  const size_t first = FirstStreamOf(read, way.front().now().monotonic);
  if (!suspect) suspect = read.follow_up.first;
  // A program may run several times, so it remembers no failure. It reports a stream that keeps
  // failing whenever that one comes first.
  if (!suspect && count > 1 && !read.follow_up.on_unreported) suspect = first;
  if (suspect) {
    // The check may have read a stale replica, so the key's leader decides.
    wire::ClientRequest request = *RequestOfStream(way.database(), read, *suspect);
    auto replies = co_await way.Ask(std::move(request));
    if (way.Failed(replies)) co_return;
    found[*suspect] = std::move(replies[0]);
  }
  const auto request_at = [&](size_t turn) {
    const size_t index = (first + turn) % count;
    return index == suspect ? std::nullopt : RequestOfStream(way.database(), read, index);
  };
  size_t bytes = suspect ? found[*suspect].result.size() : 0;
  for (RespReads reads(&way.front(), count, request_at); !reads.done();) {
    const size_t index = (first + reads.taken()) % count;
    wire::ClientReply reply = co_await reads.Next();
    bytes += reply.result.size();
    if (index != suspect) found[index] = std::move(reply);
    if (bytes > kValueBytesMax) reads.BeginNoMore();
  }
  ShowStreams(&way, read, found);
}

// Applies what the consumer's last call could not report. False: an error was answered.
bool FollowUpOnFailures(const RespCall& call, StreamRead* read) {
  StreamFailures* const failures = &call.clients.stream_failures();
  const uint32_t database = call.client.database;
  for (size_t i = 0; i < read->keys.size(); ++i) {
    const auto failure = failures->Take({database, read->keys[i], read->group, read->consumer});
    if (failure == StreamFailures::Kind::kUnknownOutcome) {
      call.Error(fmt::format(
          "EDDYUNKNOWN this call read nothing, but an earlier one may have taken entries of stream "
          "{} without returning them: read them with the ID 0, or with XRANGE after NOACK",
          Quoted(read->keys[i])));
      return false;
    }
    if (failure) read->follow_up.first = i;
  }
  if (read->keys.size() == 1) return true;
  read->follow_up.on_unreported = [failures, database, keys = read->keys, group = read->group,
                                   consumer = read->consumer](size_t stream,
                                                              const wire::ClientReply& reply) {
    failures->Add({database, keys[stream], group, consumer}, reply);
  };
  return true;
}

auto StepsFor(const StreamRead& read) { return read.group.empty() ? ReadAlone : ReadInGroup; }

}  // namespace

void RespTryXRead(const RespCall& call) {
  if (const auto read = ReadStreamRead(call)) RunSteps(call, StepsFor(*read), *read);
}

static void RespRunXRead(const RespCall& call) {
  auto read = ReadStreamRead(call);
  if (!read) return;
  if (!read->group.empty() && !call.client.is_forwarded && !FollowUpOnFailures(call, &*read))
    return;
  if (read->wait_max && !read->group.empty() && read->keys.size() > 1) {
    for (size_t i = 0; i < read->keys.size(); ++i) {
      read->follow_up.checks.push_back(CheckOfStream(call.client.database, *read, i));
    }
  }
  if (read->wait_max) return RespWaitFor(call, read->keys, *read->wait_max, read->follow_up);
  RunAtomically(call, StepsFor(*read), *read);
}

std::span<const RespCommand> RespStreamCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"XREAD", -4, kReadOnly | kBlocks, kNoKeys, RespRunXRead, "stream", "5.0.0",
       "Returns the entries after given ids, optionally blocking."},
      {"XREADGROUP", -7, kWrite | kShows | kBlocks, kNoKeys, RespRunXRead, "stream", "5.0.0",
       "Delivers entries to a consumer of a group, optionally blocking."},
  });
  return kCommands;
}

}  // namespace eddy::server
