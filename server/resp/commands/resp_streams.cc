// Streams. Each command is one on its key (model/types/commands/streams.cc); XREAD and XREADGROUP
// ask several, and may wait for them.
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/words.h"
#include "model/types/reply.h"
#include "server/resp/programs/resp_atomic.h"
#include "server/resp/programs/resp_blocking.h"
#include "server/resp/programs/resp_steps.h"
#include "server/resp/resp_handlers.h"
#include "server/resp/resp_reply.h"

namespace eddy::server {

namespace {

struct StreamRead {
  std::string group = {};  // of XREADGROUP
  std::string consumer = {};
  std::string count = "0";  // all
  bool acknowledges = false;
  std::optional<Duration> wait_max = {};
  std::vector<std::string> keys = {};
  std::vector<std::string> ids = {};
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
    if (in_group && id == "$") {
      call.Error(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history "
          "of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ "
          "ID would just return an empty result set.");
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
        "ERR a consumer group would skip the entries of other regions: use a database from 1 to "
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
  const std::string& id = read.ids[index];
  // Nothing is newer than the newest now.
  if (id == "$") return std::nullopt;
  if (read.group.empty())
    return RespSteps::Way::Command(database, key, {"XREAD", key, id, read.count});
  return RespSteps::Way::Command(database, key,
                                 {"XREADGROUP", key, read.group, read.consumer, id, read.count,
                                  read.acknowledges ? "NOACK" : "ACK"});
}

RespSteps ReadEach(RespSteps::Way way, StreamRead read) {
  const bool in_group = !read.group.empty();
  std::vector<wire::ClientReply> found;
  size_t bytes = 0;
  const auto request_at = [&](size_t index) {
    return RequestOfStream(way.database(), read, index);
  };
  for (RespReads reads(&way.front(), read.keys.size(), request_at); !reads.done();) {
    wire::ClientReply reply = co_await reads.Next();
    bytes += reply.result.size();
    found.push_back(std::move(reply));
    // A group has to get the entries that it has taken. Its next call reads the other streams.
    if (in_group && bytes > kValueBytesMax) reads.BeginNoMore();
    if (!in_group && bytes > kRecordBytesMax) {
      way.Error(types::ReplyTooLarge(kRecordBytesMax));
      co_return;
    }
  }
  if (way.Failed(found)) co_return;
  const auto has_any = [](const wire::ClientReply& reply) {
    const auto first = types::ReplyReader(reply.result).Next();
    return first && first->kind != types::ReplyKind::kNoArray;
  };
  const auto streams = static_cast<size_t>(std::ranges::count_if(found, has_any));
  way.Finish([&](RespWriter* writer) {
    if (streams == 0) return writer->NoArray();
    const bool is_map = writer->version() == RespVersion::k3;
    is_map ? writer->Map(streams) : writer->Array(streams);
    for (size_t i = 0; i < found.size(); ++i) {
      if (!has_any(found[i])) continue;
      if (!is_map) writer->Array(2);
      writer->Bulk(read.keys[i]);
      RespWriteReply(found[i].result, writer);
    }
  });
}

}  // namespace

void RespTryXRead(const RespCall& call) {
  auto read = ReadStreamRead(call);
  if (read) RunSteps(call, ReadEach, *std::move(read));
}

static void RespRunXRead(const RespCall& call) {
  auto read = ReadStreamRead(call);
  if (!read) return;
  if (read->wait_max) return RespWaitFor(call, read->keys, *read->wait_max);
  RunAtomicallyByLog(call, ReadEach, *std::move(read));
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
