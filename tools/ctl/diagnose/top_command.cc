// top: what the nodes do now, a second.
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "server/insight/request_times.h"
#include "server/insight/verdict/health.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/command.h"
#include "tools/ctl/diagnose/top_keys.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/load/rates.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using Clock = std::chrono::steady_clock;

struct TopOptions {
  std::chrono::milliseconds interval{1000};
  uint32_t count = 0;  // 0: until Ctrl-C
  bool wide = false;
  TopKeysOptions keys;
};

struct Column {
  const char* title;
  const char* counter;
  bool bytes = false;
};
constexpr Column kColumns[] = {
    {"gets", "gets"},
    {"puts", "puts"},
    {"dels", "deletes"},
    {"edits", "edits"},
    {"failed", "not_done"},
    {"unknown", "unknown_outcomes"},
    {"replica reads", "replica_reads"},
    {"replica writes", "replica_writes"},
    {"repairs", "read_repairs"},
    {"hints in", "hints_kept"},
    {"hints out", "hints_delivered"},
    {"client in", "client_bytes_read", true},
    {"client out", "client_bytes_written", true},
    {"peers in", "peer_bytes_read", true},
};

// How long the node's clients waited: the median, and what 99 of 100 took less than.
struct TimeColumn {
  const char* title;
  const char* operation;
  uint32_t per_myriad;
  const char* name;
};
constexpr TimeColumn kTimeColumns[] = {
    {"get p50", "get", 5'000, "get_p50_us"},
    {"get p99", "get", 9'900, "get_p99_us"},
    {"put p50", "put", 5'000, "put_p50_us"},
    {"put p99", "put", 9'900, "put_p99_us"},
};

// A terminal that is too narrow loses columns in this order.
constexpr std::string_view kLeastNeededFirst[] = {
    "peers in",  "client out", "client in", "replica writes", "replica reads", "in flight",
    "records",   "put p50",    "get p50",   "unknown",        "dels",          "data",
    "hints out", "repairs",    "hints in",  "put p99",        "get p99",       "edits",
    "failed",    "puts",       "gets"};

// What one look saw, by name.
struct Glance {
  Clock::time_point at;
  std::vector<std::string> names;
  std::map<std::string, wire::NodeStatus> nodes;  // of those that answered
  std::map<std::string, insight::RequestTimes> times;
};

Result<Glance> LookNow(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const std::vector<wire::MemberStatus> members = MembersByName(*status);
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : members) addresses.push_back(AddressOf(member));
  auto answers = AskStatusOfAll(global, addresses);
  Glance look{.at = Clock::now(), .names = {}, .nodes = {}, .times = {}};
  std::vector<client::Address> answering;
  std::vector<std::string> who;
  for (size_t i = 0; i < members.size(); ++i) {
    look.names.push_back(members[i].name);
    if (!answers[i]) continue;
    look.nodes.emplace(members[i].name, *std::move(answers[i]));
    answering.push_back(addresses[i]);
    who.push_back(members[i].name);
  }
  const auto said = AskEachJson(global, answering, "requests.show", Json::object());
  for (size_t i = 0; i < who.size(); ++i) {
    if (!said[i]) continue;  // an older version
    try {
      look.times.emplace(who[i], insight::ReadRequestTimes(*said[i]));
    } catch (const Json::exception&) {
      // Shown as unknown.
    }
  }
  return look;
}

std::optional<uint64_t> TookLess(const Glance& before, const Glance& after, const std::string& name,
                                 const TimeColumn& column) {
  const auto then = before.times.find(name);
  const auto now = after.times.find(name);
  if (then == before.times.end() || now == after.times.end()) return std::nullopt;
  return insight::TookLess(then->second, now->second, column.operation, column.per_myriad);
}

std::string Milliseconds(std::optional<uint64_t> us) {
  return us ? fmt::format("{:.1f} ms", static_cast<double>(*us) / 1'000) : "-";
}

// Whose clients wait longest, where that is worth a word.
std::string SaySlowest(const Glance& before, const Glance& after, const TimeColumn& column) {
  constexpr uint64_t kSlowMicroseconds = 10'000;
  constexpr uint64_t kSlowTimes = 4;
  std::vector<std::pair<uint64_t, std::string>> times;
  for (const std::string& name : after.names) {
    if (const auto time = TookLess(before, after, name, column)) times.emplace_back(*time, name);
  }
  if (times.size() < 2) return "";
  std::ranges::sort(times);
  const uint64_t usual = times[(times.size() - 1) / 2].first;
  const auto& [longest, name] = times.back();
  if (longest < kSlowMicroseconds || longest < kSlowTimes * usual) return "";
  return fmt::format(
      "{} is the slowest: its {} p99 is {}, and {} on other nodes; 'eddyctl doctor' says more",
      name, column.operation, Milliseconds(longest), Milliseconds(usual));
}

std::string RateText(const Column& column, std::optional<double> rate) {
  if (!column.bytes || !rate) return FormatRate(rate);
  return FormatBytes(static_cast<uint64_t>(*rate));
}

// Empty if the disk works. A node that cannot write still forwards requests, so it is ready.
std::string_view DiskFaultOf(const wire::NodeStatus& status) {
  if (insight::IsOutOfSpace({.member = {}, .status = status})) return "full";
  return status.store_failed ? "unusable" : "";
}

// Removes columns until the table fits. Returns their number.
size_t FitColumns(size_t width, std::vector<std::vector<std::string>>* rows) {
  size_t removed = 0;
  for (const std::string_view title : kLeastNeededFirst) {
    const auto fits = [&](const std::string& line) { return line.size() <= width; };
    if (std::ranges::all_of(FormatTable(*rows), fits)) break;
    const auto column = std::ranges::find(rows->front(), title) - rows->front().begin();
    for (std::vector<std::string>& row : *rows) row.erase(row.begin() + column);
    ++removed;
  }
  return removed;
}

void Show(const Output& output, const TopOptions& options, const Glance& before,
          const Glance& after) {
  const double seconds = std::chrono::duration<double>(after.at - before.at).count();
  Json nodes = Json::array();
  std::vector<std::vector<std::string>> rows;
  std::vector<std::string> titles = {"node", "state"};
  for (const Column& column : kColumns) titles.emplace_back(column.title);
  for (const TimeColumn& column : kTimeColumns) titles.emplace_back(column.title);
  titles.insert(titles.end(), {"in flight", "records", "data"});
  rows.push_back(std::move(titles));
  for (const std::string& name : after.names) {
    const auto now = after.nodes.find(name);
    if (now == after.nodes.end()) {
      nodes.push_back({{"name", name}, {"state", "unreachable"}});
      std::vector<std::string> row = {name, "unreachable"};
      row.resize(rows.front().size(), "-");
      rows.push_back(std::move(row));
      continue;
    }
    const auto then = before.nodes.find(name);
    const wire::NodeStatus& status = now->second;
    Json object = {{"name", name}, {"state", status.ready ? "ready" : "not ready"}};
    std::vector<std::string> row = {name, status.ready ? "ready" : "not ready"};
    if (const std::string_view fault = DiskFaultOf(status); !fault.empty()) {
      object["disk"] = fault;
      row.back() = fmt::format("disk {}", fault);
    }
    Json rates = Json::object();
    for (const Column& column : kColumns) {
      const auto rate = then == before.nodes.end()
                            ? std::nullopt
                            : RateOf(then->second, status, column.counter, seconds);
      rates[column.counter] = rate ? Json(*rate) : Json();
      row.push_back(RateText(column, rate));
    }
    object["per_second"] = std::move(rates);
    for (const TimeColumn& column : kTimeColumns) {
      const auto time = TookLess(before, after, name, column);
      object[column.name] = time ? Json(*time) : Json();
      row.push_back(Milliseconds(time));
    }
    object["operations_in_flight"] = status.operations_in_flight;
    object["keys_estimate"] = status.keys_estimate;
    object["data_bytes"] = status.data_bytes;
    nodes.push_back(std::move(object));
    row.push_back(FormatCount(status.operations_in_flight));
    row.push_back(FormatCount(status.keys_estimate));
    row.push_back(FormatBytes(status.data_bytes));
    rows.push_back(std::move(row));
  }
  if (output.json()) return output.Json({{"seconds", seconds}, {"nodes", std::move(nodes)}});
  output.ClearScreen();
  output.Paragraph(fmt::format("Rates per second over the last {:.1f} s; Ctrl-C to stop", seconds));
  const std::optional<size_t> width = options.wide ? std::nullopt : Output::Columns();
  const size_t hidden = width ? FitColumns(*width, &rows) : 0;
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  if (hidden > 0) {
    output.Paragraph(fmt::format("--wide shows {} more column{}", hidden, hidden == 1 ? "" : "s"));
  }
  for (const TimeColumn& column : kTimeColumns) {
    if (column.per_myriad != 9'900) continue;
    if (const auto slowest = SaySlowest(before, after, column); !slowest.empty()) {
      output.Paragraph(output.Typed(slowest));
    }
  }
}

// False: interrupted.
bool WaitForRefresh(Clock::time_point until) {
  while (!Interrupted()) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
    if (left.count() <= 0) return true;
    poll(nullptr, 0, static_cast<int>(std::min<int64_t>(left.count(), 1000)));
  }
  return false;
}

ExitCode Top(const GlobalOptions& global, const TopOptions& options) {
  const Output& output = global.output;
  CatchInterrupt();
  auto before = LookNow(global);
  if (!before) return output.Fail(before.error());
  for (uint32_t shown = 0; options.count == 0 || shown < options.count; ++shown) {
    if (!WaitForRefresh(before->at + options.interval)) return ExitCode::kInterrupted;
    auto after = LookNow(global);
    if (!after) return output.Fail(after.error());
    Show(output, options, *before, *after);
    std::fflush(stdout);
    if (std::ferror(stdout) != 0) return ExitCode::kFailed;
    before = std::move(after);
  }
  return ExitCode::kOk;
}

ExitCode TopKeys(const GlobalOptions& global, const TopOptions& options) {
  CatchInterrupt();
  for (uint32_t shown = 1;; ++shown) {
    const Clock::time_point at = Clock::now();
    const ExitCode ended = ShowTopKeys(global, options.keys);
    std::fflush(stdout);
    if (ended != ExitCode::kOk || std::ferror(stdout) != 0) return ended;
    if (shown == options.count) return ExitCode::kOk;
    if (!WaitForRefresh(at + options.interval)) return ExitCode::kInterrupted;
  }
}

}  // namespace

void AddTopCommand(Verb app) {
  const Verb top = app.Add("top", "Show live request rates and latencies of each node");
  const auto options = std::make_shared<TopOptions>();
  const auto read_interval = [options](const std::string& text) -> Status {
    const auto duration = ParseDuration(text);
    if (!duration) return std::unexpected(duration.error());
    if (*duration < std::chrono::milliseconds(100) || *duration > std::chrono::hours(1)) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} is not within 100ms to 1h", Quoted(text)));
    }
    options->interval = *duration;
    return {};
  };
  top.Read("--interval", read_interval, "Time between updates, 100ms to 1h [1s]").Value("DURATION");
  top.Take("--count", &options->count, "Number of updates [until Ctrl-C]")
      .Within(1, 1'000'000U)
      .Value("COUNT");
  const Option keys =
      top.Flag("--keys", &options->keys.keys, "Show the hot keys of the last minute");
  top.Flag("--wide", &options->wide, "Show all columns, even if the terminal is too narrow")
      .Excludes(keys);
  top.Take("--by", &options->keys.by, "Sort the keys by requests or size [requests]")
      .OneOf({"requests", "size"})
      .Needs(keys);
  top.Take("--most", &options->keys.most, "Show at most this many keys [20]")
      .Within(1, 500)
      .Value("COUNT")
      .Needs(keys);
  top.Does([options](const GlobalOptions& global) {
    return options->keys.keys ? TopKeys(global, *options) : Top(global, *options);
  });
}

}  // namespace eddy::tools
