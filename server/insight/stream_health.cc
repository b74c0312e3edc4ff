#include "server/insight/stream_health.h"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

uint64_t StreamFigure(const Json& stream, const char* name) {
  const auto found = stream.find(name);
  return found != stream.end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
}

}  // namespace

void StreamHealth::Add(const StreamHealth& other) {
  delay_ms = std::max(delay_ms, other.delay_ms);
  records += other.records;
  bytes += other.bytes;
}

Json ToJson(const StreamsHealth& streams) {
  Json all = Json::array();
  for (const auto& [table, stream] : streams) {
    all.push_back({{"table", table},
                   {"delay_ms", stream.delay_ms},
                   {"records", stream.records},
                   {"bytes", stream.bytes}});
  }
  return all;
}

void AddStreamsOfProcess(const Json& process, StreamsHealth* streams) {
  const auto reported = process.find("streams");
  if (reported == process.end()) return;
  for (const Json& stream : *reported) {
    const auto table = stream.find("table");
    if (table == stream.end() || !table->is_string()) continue;
    (*streams)[table->get<std::string>()].Add({.delay_ms = StreamFigure(stream, "delay_ms"),
                                               .records = StreamFigure(stream, "records"),
                                               .bytes = StreamFigure(stream, "bytes")});
  }
}

std::string SayDelay(uint64_t delay_ms) {
  return delay_ms < 1000 ? fmt::format("{} ms", delay_ms) : FormatSeconds(delay_ms / 1000);
}

std::string SayStream(const StreamHealth& stream) {
  return fmt::format("{}, {} record{}, {}",
                     stream.delay_ms == 0 ? "no delay" : "delay " + SayDelay(stream.delay_ms),
                     FormatCount(stream.records), stream.records == 1 ? "" : "s",
                     FormatBytes(stream.bytes));
}

std::string SayStreams(const StreamsHealth& streams) {
  StreamHealth all;
  std::string delay = "no delay";
  for (const auto& [table, stream] : streams) {
    if (stream.delay_ms > all.delay_ms) {
      delay = fmt::format("longest delay {}, of table {}", SayDelay(stream.delay_ms), table);
    }
    all.Add(stream);
  }
  return fmt::format("{}, with {}; {}", streams.size(), FormatBytes(all.bytes), delay);
}

}  // namespace eddy::insight
