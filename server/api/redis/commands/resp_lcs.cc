// LCS: what two texts have in common.
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "model/types/structures/common_subsequence.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

struct LcsOptions {
  bool length = false;   // only
  bool indexes = false;  // of each run, in place of the text
  bool with_sizes = false;
  size_t size_min = 0;
};

void WriteRuns(const std::vector<types::CommonRun>& runs, size_t length, bool with_sizes,
               RespWriter* writer) {
  writer->Map(2);
  writer->Bulk("matches");
  writer->Array(runs.size());
  for (const types::CommonRun& run : runs) {
    writer->Array(with_sizes ? 3 : 2);
    for (const size_t at : {run.at_first, run.at_second}) {
      writer->Array(2);
      writer->Integer(static_cast<int64_t>(at));
      writer->Integer(static_cast<int64_t>(at + run.size - 1));
    }
    if (with_sizes) writer->Integer(static_cast<int64_t>(run.size));
  }
  writer->Bulk("len");
  writer->Integer(static_cast<int64_t>(length));
}

RespSteps Compare(RespSteps::Way way, std::string first, std::string second, LcsOptions options) {
  std::vector<wire::ClientRequest> looks;
  looks.push_back(way.Command(first, {"EDDY.DUMP"}));
  looks.push_back(way.Command(second, {"EDDY.DUMP"}));
  const auto found = co_await way.Ask(std::move(looks));
  if (way.Failed(found)) co_return;
  std::vector<std::string> texts;
  for (const wire::ClientReply& reply : found) {
    WholeKey key = WholeKeyIn(reply);
    if (key.type != "string" && key.type != "none") {
      way.Error("ERR The specified keys must contain string values");
      co_return;
    }
    texts.push_back(key.elements.empty() ? std::string() : std::move(key.elements[0]));
  }
  if (texts[0].size() * texts[1].size() > types::kComparedPairsMax) {
    way.Error(
        fmt::format("ERR LCS compares each byte of one string with each of the other, {} "
                    "pairs at most, and these have more: compare parts of them",
                    types::kComparedPairsMax));
    co_return;
  }
  std::vector<types::CommonRun> runs = types::CommonSubsequence(texts[0], texts[1]);
  std::string text;
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    text.append(texts[0], run->at_first, run->size);
  }
  if (options.length) {
    way.Integer(static_cast<int64_t>(text.size()));
  } else if (options.indexes) {
    std::erase_if(runs, [&](const auto& run) { return run.size < options.size_min; });
    way.Finish(
        [&](RespWriter* writer) { WriteRuns(runs, text.size(), options.with_sizes, writer); });
  } else {
    way.Finish([&](RespWriter* writer) { writer->Bulk(text); });
  }
}

void RespRunLcs(const RespCall& call) {
  LcsOptions options;
  for (size_t at = 3; at < call.arguments.size(); ++at) {
    const std::string_view word = call.arguments[at];
    if (WordIs(word, "LEN")) {
      options.length = true;
    } else if (WordIs(word, "IDX")) {
      options.indexes = true;
    } else if (WordIs(word, "WITHMATCHLEN")) {
      options.with_sizes = true;
    } else if (WordIs(word, "MINMATCHLEN") && at + 1 < call.arguments.size()) {
      const auto size = types::ParseInteger(call.arguments[++at]);
      if (!size) return call.Error(types::kNotAnInteger);
      options.size_min = static_cast<size_t>(std::max<int64_t>(*size, 0));
    } else {
      return call.SyntaxError();
    }
  }
  if (options.length && options.indexes) {
    return call.Error("ERR If you want both the length and indexes, please just use IDX.");
  }
  RunAtomically(call, Compare, std::string(call.arguments[1]), std::string(call.arguments[2]),
                options);
}

}  // namespace

std::span<const RespCommand> RespLcsCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"LCS", -3, kReadOnly, kTwoKeys, RespRunLcs, "string", "7.0.0",
       "Returns the longest common subsequence of two strings."},
  });
  return kCommands;
}

}  // namespace eddy::server
