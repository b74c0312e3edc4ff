// SLOWLOG and LATENCY, which are about this node.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_times.h"

namespace eddy::server {

namespace {

// The commands that LATENCY HISTOGRAM means: all, or those named, with the subcommands of each.
std::vector<const RespCommand*> MeantCommands(std::span<const std::string_view> names) {
  std::vector<const RespCommand*> meant;
  for (const RespCommand& command : RespCommands()) {
    const std::string_view first = command.name.substr(0, command.name.find('|'));
    const bool is_meant = names.empty() || std::ranges::any_of(names, [&](std::string_view name) {
                            return WordIs(name, command.name) || WordIs(name, first);
                          });
    if (is_meant && command.handler != nullptr) meant.push_back(&command);
  }
  return meant;
}

void WriteFigures(const RespTimes::Figures& figures, RespWriter* writer) {
  writer->Map(2);
  writer->Bulk("calls");
  writer->Integer(static_cast<int64_t>(figures.calls));
  writer->Bulk("histogram_usec");
  writer->Map(static_cast<size_t>(
      std::ranges::count_if(figures.by_power, [](uint64_t calls) { return calls > 0; })));
  uint64_t within = 0;
  for (size_t power = 0; power < figures.by_power.size(); ++power) {
    if (figures.by_power[power] == 0) continue;
    within += figures.by_power[power];
    writer->Integer(int64_t{1} << std::min<size_t>(power, 62));
    writer->Integer(static_cast<int64_t>(within));
  }
}

void RespRunSlowLogGet(const RespCall& call) {
  int64_t count = 10;
  if (call.arguments.size() > 3) return call.WrongArity();
  if (call.arguments.size() == 3) {
    const auto given = types::ParseInteger(call.arguments[2]);
    if (!given || *given < -1) {
      return call.Error("ERR count should be greater than or equal to -1");
    }
    count = *given;
  }
  const auto& slow = call.clients.times().slow();
  const size_t shown = count < 0 ? slow.size() : std::min(slow.size(), static_cast<size_t>(count));
  RespWriter writer = call.pipeline.Answer();
  writer.Array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const RespTimes::SlowCommand& each = slow[i];
    writer.Array(6);
    writer.Integer(static_cast<int64_t>(each.id));
    writer.Integer(each.at.time_since_epoch().count() / 1000);
    writer.Integer(each.took.count());
    const std::vector<std::string> words = each.Words();
    writer.Array(words.size());
    for (const std::string& word : words) writer.Bulk(word);
    writer.Bulk(each.peer_address);
    writer.Bulk(each.client_name);
  }
}

void RespRunSlowLogLen(const RespCall& call) {
  call.pipeline.Answer().Integer(static_cast<int64_t>(call.clients.times().slow().size()));
}

void RespRunSlowLogReset(const RespCall& call) {
  call.clients.times().ForgetSlow();
  call.Ok();
}

void RespRunLatencyLatest(const RespCall& call) {
  const auto& events = call.clients.times().events();
  RespWriter writer = call.pipeline.Answer();
  writer.Array(events.size());
  for (const auto& [name, each] : events) {
    writer.Array(4);
    writer.Bulk(name);
    writer.Integer(each.samples.back().first);
    writer.Integer(each.samples.back().second);
    writer.Integer(each.worst_ms);
  }
}

void RespRunLatencyHistory(const RespCall& call) {
  const auto& events = call.clients.times().events();
  const auto found = events.find(call.arguments[2]);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(found == events.end() ? 0 : found->second.samples.size());
  if (found == events.end()) return;
  for (const auto& [second, ms] : found->second.samples) {
    writer.Array(2);
    writer.Integer(second);
    writer.Integer(ms);
  }
}

void RespRunLatencyReset(const RespCall& call) {
  auto& events = call.clients.times().events();
  const auto names = call.arguments.subspan(2);
  const size_t forgotten = std::erase_if(events, [&](const auto& each) {
    return names.empty() || std::ranges::find(names, each.first) != names.end();
  });
  call.pipeline.Answer().Integer(static_cast<int64_t>(forgotten));
}

void RespRunLatencyDoctor(const RespCall& call) {
  const RespTimes& times = call.clients.times();
  const auto& events = call.clients.times().events();
  std::string text;
  if (times.latency_ms_min == 0) {
    text =
        "Latency monitoring is off: 'CONFIG SET latency-monitor-threshold 100' records commands "
        "that take 100 ms or longer. 'eddyctl slow' shows the slowest operations of all nodes in "
        "any case.\n";
  } else if (events.empty()) {
    text =
        fmt::format("No command of this node has taken {} ms or longer.\n", times.latency_ms_min);
  }
  for (const auto& [name, each] : events) {
    int64_t sum = 0;
    for (const auto& [second, ms] : each.samples) sum += ms;
    text += fmt::format("{}: slow in {} seconds, {} ms on average, {} ms at worst.\n", name,
                        each.samples.size(), sum / static_cast<int64_t>(each.samples.size()),
                        each.worst_ms);
  }
  if (!events.empty()) {
    text +=
        "'eddyctl slow' shows where the time went, and 'eddyctl doctor' what is wrong with disks "
        "and network.\n";
  }
  call.pipeline.Answer().Verbatim(text);
}

void RespRunLatencyHistogram(const RespCall& call) {
  const RespTimes& times = call.clients.times();
  std::vector<const RespCommand*> called = MeantCommands(call.arguments.subspan(2));
  std::erase_if(called,
                [&](const RespCommand* command) { return times.FiguresOf(*command) == nullptr; });
  RespWriter writer = call.pipeline.Answer();
  writer.Map(called.size());
  for (const RespCommand* command : called) {
    writer.Bulk(command->LowerName());
    WriteFigures(*times.FiguresOf(*command), &writer);
  }
}

}  // namespace

std::span<const RespCommand> RespSlowLogCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"CONFIG|SET", -4, kDoor | kAdmin, kNoKeys, RespRunConfigSet, "server", "2.0.0",
       "Sets the size limit and keyspace events on all nodes, or SLOWLOG and LATENCY on this one."},
      {"LATENCY", -2, kNoFlags, kNoKeys, nullptr, "server", "2.8.13",
       "Inspects command latency on this node."},
      {"LATENCY|DOCTOR", 2, kDoor | kAdmin, kNoKeys, RespRunLatencyDoctor, "server", "2.8.13",
       "Returns a latency report as text."},
      {"LATENCY|HISTOGRAM", -2, kDoor | kAdmin, kNoKeys, RespRunLatencyHistogram, "server", "7.0.0",
       "Returns latency histograms of commands."},
      {"LATENCY|HISTORY", 3, kDoor | kAdmin, kNoKeys, RespRunLatencyHistory, "server", "2.8.13",
       "Returns the latency samples of an event."},
      {"LATENCY|LATEST", 2, kDoor | kAdmin, kNoKeys, RespRunLatencyLatest, "server", "2.8.13",
       "Returns the latest latency sample of each event."},
      {"LATENCY|RESET", -2, kDoor | kAdmin, kNoKeys, RespRunLatencyReset, "server", "2.8.13",
       "Clears latency samples."},
      {"SLOWLOG", -2, kNoFlags, kNoKeys, nullptr, "server", "2.2.12",
       "Inspects the slow log of this node."},
      {"SLOWLOG|GET", -2, kDoor | kAdmin, kNoKeys, RespRunSlowLogGet, "server", "2.2.12",
       "Returns entries of the slow log."},
      {"SLOWLOG|LEN", 2, kDoor | kAdmin, kNoKeys, RespRunSlowLogLen, "server", "2.2.12",
       "Returns the number of entries in the slow log."},
      {"SLOWLOG|RESET", 2, kDoor | kAdmin, kNoKeys, RespRunSlowLogReset, "server", "2.2.12",
       "Clears the slow log."},
  });
  return kCommands;
}

}  // namespace eddy::server
