#include "server/insight/transfers.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "base/text/table.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

constexpr uint64_t kBarWidth = 20;

std::string Bar(uint64_t done, uint64_t total) {
  const uint64_t filled = total == 0 ? kBarWidth : done * kBarWidth / total;
  return fmt::format("[{:#<{}}{:->{}}]", "", filled, "", kBarWidth - filled);
}

Json OrNull(const std::optional<uint64_t>& number) {
  return number ? Json(*number) : Json(nullptr);
}

std::optional<uint64_t> BytesOfPartition(const Json& said, size_t partition) {
  const auto sizes = said.find("partition_bytes");
  if (sizes == said.end() || partition >= sizes->size() || sizes->at(partition).is_null()) {
    return std::nullopt;
  }
  return sizes->at(partition).get<uint64_t>();
}

// By how much the receiver's missing partitions are smaller than their largest replicas.
std::optional<uint64_t> BytesLeftOf(const Json& receiver,
                                    const std::vector<std::pair<std::string, Json>>& answers) {
  if (!receiver.contains("missing_partitions")) return std::nullopt;
  uint64_t left = 0;
  for (const Json& missing : receiver.at("missing_partitions")) {
    const auto partition = missing.get<size_t>();
    std::optional<uint64_t> whole;
    for (const auto& [name, said] : answers) {
      if (&said != &receiver) whole = std::max(whole, BytesOfPartition(said, partition));
    }
    if (!whole) return std::nullopt;
    left += *whole - std::min(*whole, BytesOfPartition(receiver, partition).value_or(0));
  }
  return left;
}

Json ReceiverOf(const std::string& name, const Json& said, std::optional<uint64_t> bytes_left) {
  TransferProgress progress{.partitions = said.at("partitions").get<uint64_t>(),
                            .copied = said.at("copied").get<uint64_t>(),
                            .elapsed_ms = said.at("elapsed_ms").get<uint64_t>(),
                            .bytes_left = bytes_left};
  for (const Json& source : said.at("sources")) {
    progress.bytes += source.at("bytes").get<uint64_t>();
  }
  const TransferEstimate estimate = EstimateTransfer(progress);
  return {{"to", name},
          {"layout", said.at("layout")},
          {"partitions", progress.partitions},
          {"copied", progress.copied},
          {"checked", said.at("checked")},
          {"bytes", progress.bytes},
          {"bytes_left", OrNull(estimate.bytes_left)},
          {"bytes_per_second", estimate.bytes_per_second},
          {"seconds_left", OrNull(estimate.seconds_left)},
          {"elapsed_ms", progress.elapsed_ms},
          {"limit_bytes_per_second", said.at("bytes_per_second")},
          {"background_percent", said.at("background_percent")},
          {"sources", said.at("sources")}};
}

bool WaitsForAbsentMember(const Json& moves) {
  const auto is_held = [](const Json& partition) { return !partition.at("absent").empty(); };
  return !moves.is_null() && std::ranges::any_of(moves.at("partitions"), is_held);
}

bool IsFullIn(const Json& moves, const std::string& member) {
  return !moves.is_null() && moves.value("full", std::set<std::string>()).contains(member);
}

std::string DescribeReceiver(const Json& receiver, const Json& moves) {
  const auto partitions = receiver.at("partitions").get<uint64_t>();
  const auto copied = receiver.at("copied").get<uint64_t>();
  const auto bytes = receiver.at("bytes").get<uint64_t>();
  const Json& bytes_left = receiver.at("bytes_left");
  const uint64_t left = bytes_left.is_number() ? bytes_left.get<uint64_t>() : 0;
  const auto name = receiver.at("to").get<std::string>();
  // A full node fetches records that it cannot store, so its bytes show no progress.
  const bool is_full = IsFullIn(moves, name);
  std::string line =
      fmt::format("{} {} {} of {} partitions, {} fetched", name,
                  left > 0 && !is_full ? Bar(bytes, bytes + left) : Bar(copied, partitions), copied,
                  partitions, FormatBytes(bytes));
  if (copied == partitions) {
    return line + (WaitsForAbsentMember(moves) ? "" : "; copied, now being verified");
  }
  if (is_full) return line + "; waits for disk space";
  if (bytes_left.is_number()) {
    line += fmt::format(", about {} left", FormatBytes(left));
  }
  line +=
      fmt::format("; {} a second", FormatBytes(receiver.at("bytes_per_second").get<uint64_t>()));
  const Json& seconds_left = receiver.at("seconds_left");
  if (seconds_left.is_number()) {
    line += fmt::format(", about {} left", FormatSeconds(seconds_left.get<uint64_t>()));
  }
  const auto percent = receiver.at("background_percent").get<unsigned>();
  if (percent < 100) line += fmt::format("; throttled to {}% to protect clients", percent);
  return line;
}

}  // namespace

TransferEstimate EstimateTransfer(const TransferProgress& progress) {
  TransferEstimate estimate;
  if (progress.elapsed_ms > 0) {
    estimate.bytes_per_second = progress.bytes * 1000 / progress.elapsed_ms;
  }
  if (progress.copied >= progress.partitions) {
    estimate.bytes_left = estimate.seconds_left = 0;
  } else if (progress.bytes_left) {
    estimate.bytes_left = progress.bytes_left;
    const uint64_t rate = estimate.bytes_per_second;
    if (rate > 0) estimate.seconds_left = (*progress.bytes_left + rate - 1) / rate;
  } else if (progress.copied > 0) {
    const uint64_t left = progress.partitions - progress.copied;
    estimate.bytes_left = progress.bytes / progress.copied * left;
    estimate.seconds_left = (progress.elapsed_ms * left / progress.copied + 999) / 1000;
  }
  return estimate;
}

Json MergeTransfers(const std::vector<std::pair<std::string, Json>>& answers) {
  Json merged = {{"moving", false},
                 {"receivers", Json::array()},
                 {"handing_over", Json::array()},
                 {"silent", Json::array()},
                 {"moves", nullptr}};
  std::pair<uint64_t, uint64_t> furthest;  // the layout and the switches of `moves`
  std::set<std::string> leaving;
  for (const auto& [name, said] : answers) {
    if (said.is_null()) {
      merged["silent"].push_back(name);
      continue;
    }
    leaving.merge(said.value("leaving", std::set<std::string>()));
    if (const Json moves = said.value("moves", Json()); !moves.is_null()) {
      const std::pair reached(said.at("layout").get<uint64_t>(),
                              moves.at("switched").get<uint64_t>());
      if (reached > furthest) merged["moves"] = moves;
      furthest = std::max(furthest, reached);
    }
    const bool is_filling = !said.at("elapsed_ms").is_null();
    if (is_filling) {
      merged["receivers"].push_back(ReceiverOf(name, said, BytesLeftOf(said, answers)));
    }
    // Who is being filled looks through what it holds only afterwards.
    if (!is_filling && !said.at("handed_over").get<bool>() &&
        said.value("holds_data_of_others", true)) {
      auto full = said.value("full", std::set<std::string>());
      full.erase(name);
      merged["handing_over"].push_back({{"node", name},
                                        {"partitions", said.at("partitions_to_hand_over")},
                                        {"full_receivers", full}});
    }
  }
  merged["leaving"] = leaving;
  merged["moving"] = !merged.at("receivers").empty() || !merged.at("handing_over").empty() ||
                     !merged.at("moves").is_null();
  return merged;
}

std::vector<std::string> DescribeMoves(const Json& moves) {
  const auto switched = moves.at("switched").get<size_t>();
  size_t all = switched;
  std::map<std::string, size_t> absent;
  std::map<std::string, size_t> copying;
  std::map<std::string, size_t> unreleased;
  for (const Json& partition : moves.at("partitions")) {
    const bool has_switched = partition.at("switched").get<bool>();
    if (!has_switched) ++all;
    const bool is_held = !partition.at("absent").empty();
    for (const Json& name : partition.at(is_held ? "absent" : "copying")) {
      ++(has_switched ? unreleased : is_held ? absent : copying)[name.get<std::string>()];
    }
  }
  if (all == 0) return {};
  const auto waiting = [](size_t count) {
    return count == 1 ? "1 partition waits" : fmt::format("{} partitions wait", count);
  };
  std::vector<std::string> lines = {
      fmt::format("Switched to their new replicas: {} of {} moving partitions.", switched, all)};
  for (const auto& [name, count] : copying) {
    lines.push_back(fmt::format("{} for the copy on {}{}.", waiting(count), name,
                                IsFullIn(moves, name) ? ", whose disk is full" : ""));
  }
  for (const auto& [name, count] : absent) {
    lines.push_back(
        fmt::format("{} for {}, which does not answer; 'eddyctl doctor' says what to do.",
                    waiting(count), name));
  }
  for (const auto& [name, count] : unreleased) {
    lines.push_back(fmt::format(
        "Of the switched ones, {} for {}, which does not answer, before old copies are deleted.",
        waiting(count), name));
  }
  return lines;
}

std::vector<std::string> DescribeTransfers(const Json& transfers) {
  std::vector<std::string> lines;
  std::vector<std::vector<std::string>> rows = {
      {"from", "to", "comparisons", "records", "fetched"}};
  for (const Json& receiver : transfers.at("receivers")) {
    for (const Json& source : receiver.at("sources")) {
      rows.push_back({source.at("from").get<std::string>(), receiver.at("to").get<std::string>(),
                      fmt::format("{} of {}", source.at("copied").get<uint64_t>(),
                                  source.at("comparisons").get<uint64_t>()),
                      FormatCount(source.at("records").get<uint64_t>()),
                      FormatBytes(source.at("bytes").get<uint64_t>())});
    }
  }
  if (rows.size() > 1) lines = FormatTable(rows);
  const Json moves = transfers.value("moves", Json());
  for (const Json& receiver : transfers.at("receivers")) {
    lines.push_back(DescribeReceiver(receiver, moves));
  }
  if (!moves.is_null()) {
    for (std::string& line : DescribeMoves(moves)) lines.push_back(std::move(line));
  }
  for (const Json& giver : transfers.at("handing_over")) {
    const auto partitions = giver.at("partitions").get<uint64_t>();
    lines.push_back(
        fmt::format("{} is handing over data that it no longer owns: {} partition{} left to scan",
                    giver.at("node").get<std::string>(), partitions, partitions == 1 ? "" : "s"));
    if (const auto full = giver.value("full_receivers", std::vector<std::string>()); !full.empty())
      lines.back() += fmt::format(", which may wait for disk space on {}", Listed(full));
  }
  for (const Json& leaver : transfers.value("leaving", Json::array())) {
    lines.push_back(leaver.get<std::string>());
  }
  for (const Json& silent : transfers.at("silent")) {
    lines.push_back(fmt::format("{} does not answer", silent.get<std::string>()));
  }
  if (!transfers.at("moving").get<bool>()) lines.emplace_back("No data is moving.");
  return lines;
}

}  // namespace eddy::insight
