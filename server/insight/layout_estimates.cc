#include "server/insight/layout_estimates.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "ring/machine.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

Json WithEstimates(Json plan, std::optional<uint64_t> bytes_of_replica) {
  for (const char* when : {"before", "after"}) {
    const std::string replicas = fmt::format("replicas_{}", when);
    uint64_t whole = 0;
    for (const Json& member : plan.at("members")) whole += member.at(replicas).get<uint64_t>();
    for (Json& member : plan.at("members")) {
      const uint64_t permille =
          whole == 0 ? 0 : (member.at(replicas).get<uint64_t>() * 1000 + whole / 2) / whole;
      member[fmt::format("percent_{}", when)] = static_cast<double>(permille) / 10;
    }
  }
  uint64_t most = 0;  // that one node receives
  std::optional<uint64_t> wan_bytes;
  std::map<std::string, uint64_t> received;
  for (Json& move : plan.at("moves")) {
    move["bytes"] = nullptr;
    if (!bytes_of_replica) continue;
    const uint64_t bytes = move.at("partitions").get<uint64_t>() * *bytes_of_replica +
                           move.value("database_bytes", uint64_t{0});
    move["bytes"] = bytes;
    if (move.contains("wan")) wan_bytes = wan_bytes.value_or(0) + bytes;
    most = std::max(most, received[move.at("to").get<std::string>()] += bytes);
  }
  if (wan_bytes) plan["wan_bytes"] = *wan_bytes;
  plan["seconds_least"] = nullptr;
  const uint64_t rate = plan.at("bytes_per_second").get<uint64_t>();
  if (bytes_of_replica && rate > 0) plan["seconds_least"] = (most + rate - 1) / rate;
  return plan;
}

std::vector<std::string> SayMoves(const Json& plan) {
  if (plan.at("moves").empty()) {
    const auto counts = plan.value("moving_n", std::vector<unsigned>());
    if (counts.empty()) return {"No data moves."};
    return {fmt::format("Only buckets with n = {} move data.", fmt::join(counts, " or "))};
  }
  std::vector<std::string> lines;
  const Json& seconds = plan.at("seconds_least");
  if (seconds.is_number() && seconds.get<uint64_t>() > 0) {
    lines.push_back(
        fmt::format("This takes at least {}, at {} a second per node (bytes_per_second), and "
                    "longer if it is throttled to protect clients.",
                    FormatSeconds(seconds.get<uint64_t>()),
                    FormatBytes(plan.at("bytes_per_second").get<uint64_t>())));
  }
  if (plan.contains("wan_bytes")) {
    lines.push_back(SayWanTransfer(plan.at("wan_bytes").get<uint64_t>()));
  }
  return lines;
}

std::map<std::string, uint64_t> BytesReceivedIn(const Json& plan) {
  std::map<std::string, uint64_t> received;
  for (const Json& move : plan.at("moves")) {
    const Json& bytes = move.at("bytes");
    received[move.at("to").get<std::string>()] += bytes.is_number() ? bytes.get<uint64_t>() : 0;
  }
  return received;
}

std::vector<std::string> LeavingIn(const Json& plan) {
  std::vector<std::string> leaving;
  for (const Json& member : plan.at("members")) {
    if (member.at("change") == "leaves" || member.at("change") == "removed") {
      leaving.push_back(member.at("name").get<std::string>());
    }
  }
  return leaving;
}

std::string SayShorterRecovery(const std::vector<std::string>& leaving) {
  return fmt::format(
      "This shortens the window of point-in-time recovery, because the history on {} does not "
      "move. Make a backup first, which keeps the present window.",
      Listed(leaving));
}

std::optional<std::string> SayShortage(const std::string& machine, uint64_t bytes, bool is_full,
                                       std::optional<uint64_t> free_bytes) {
  if (is_full) return fmt::format("{} has to receive data, and its disk is full.", machine);
  if (!free_bytes || bytes <= *free_bytes / 2) return std::nullopt;
  return fmt::format(
      "{} receives about {}, and has only {} free for that, its reserve and compactions.", machine,
      FormatBytes(bytes), FormatBytes(*free_bytes));
}

void WarnOfSmallNewNodes(nlohmann::ordered_json* plan) {
  std::map<std::string, uint64_t> received;  // by machine, whose cores share a disk
  for (const auto& [name, bytes] : BytesReceivedIn(*plan))
    received[std::string(ring::MachineOf(name))] += bytes;
  const auto free_bytes = plan->value("free_bytes_of_new_nodes", std::map<std::string, uint64_t>());
  for (const auto& [machine, bytes] : received) {
    if (!free_bytes.contains(machine)) continue;
    if (auto warning = SayShortage(machine, bytes, /*is_full=*/false, free_bytes.at(machine)))
      plan->at("warnings").push_back(*std::move(warning));
  }
}

std::string SayWanTransfer(uint64_t bytes) {
  constexpr uint64_t kGigabitBytes = 125'000'000;
  const auto seconds = [&](uint64_t rate) { return FormatSeconds((bytes + rate - 1) / rate); };
  return fmt::format(
      "About {} of this crosses between regions: {} at 1 Gbit/s, or {} at 100 Mbit/s.",
      FormatBytes(bytes), seconds(kGigabitBytes), seconds(kGigabitBytes / 10));
}

}  // namespace eddy::insight
