// bench: how fast a running cluster is, and what an operation costs its servers.
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "tools/ctl/cluster_access.h"
#include "tools/ctl/command.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/file_limit.h"
#include "tools/load/bench_report.h"
#include "tools/load/load_run.h"
#include "tools/load/process_cpu.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Lists that are empty were not given.
struct BenchOptions {
  std::vector<std::string> doors;
  std::vector<std::string> operations;
  std::vector<std::string> workloads;
  std::optional<std::string> mix;
  std::string distribution;
  std::vector<uint64_t> rates;
  std::vector<size_t> value_bytes;
  std::vector<uint32_t> connections;
  std::vector<uint32_t> depths;
  std::string bucket = "redis";
  uint64_t keys = 100'000;
  Duration warm_up = std::chrono::milliseconds(500);
  std::optional<Duration> duration;
  uint64_t seed = 1;
  bool fill = true;
  std::vector<pid_t> pids;
  std::string html;  // a file's name

  // A table of plain gets and sets, rather than one load that is looked at for longer.
  bool is_matrix() const { return workloads.empty() && !mix && rates.empty(); }
};

constexpr Door kDoors[] = {Door::kNative, Door::kResp, Door::kFloor, Door::kRedis,
                           Door::kStandalone};

Door DoorOf(const std::string& name) {
  return *std::ranges::find(kDoors, std::string_view(name), [](Door door) { return NameOf(door); });
}

// What was not given.
void Settle(BenchOptions* bench) {
  const bool is_matrix = bench->is_matrix();
  if (bench->workloads.empty() && !bench->mix && bench->operations.empty()) {
    bench->operations = {"set", "get"};
  }
  if (bench->value_bytes.empty()) {
    bench->value_bytes = is_matrix ? std::vector<size_t>{100, 1024} : std::vector<size_t>{1000};
  }
  if (bench->connections.empty()) {
    bench->connections = is_matrix ? std::vector<uint32_t>{1, 16, 64} : std::vector<uint32_t>{16};
  }
  if (bench->depths.empty()) {
    bench->depths = is_matrix              ? std::vector<uint32_t>{1, 16}
                    : bench->rates.empty() ? std::vector<uint32_t>{1}
                                           : std::vector<uint32_t>{64};
  }
  if (bench->rates.empty()) bench->rates = {0};
  if (!bench->duration) bench->duration = std::chrono::seconds(is_matrix ? 2 : 10);
}

// The loads that were named. kInvalidArgument, when they contradict each other.
Result<std::vector<LoadMix>> MixesOf(const BenchOptions& bench) {
  const int ways = !bench.operations.empty() + !bench.workloads.empty() + bench.mix.has_value();
  if (ways > 1) {
    return Fail(Code::kInvalidArgument,
                "--op, --workload and --mix each choose the operations: give only one of them");
  }
  std::vector<LoadMix> mixes;
  for (const std::string& operation : bench.operations) {
    mixes.emplace_back(operation, operation == "set" ? LoadKind::kUpdate : LoadKind::kRead);
  }
  for (const std::string& letter : bench.workloads) mixes.push_back(*LoadMix::Ycsb(letter));
  if (bench.mix) {
    auto mix = LoadMix::Parse(*bench.mix);
    if (!mix) return Fail(mix.error().code, "--mix: " + mix.error().text);
    mixes.push_back(std::move(*mix));
  }
  if (!bench.distribution.empty()) {
    for (LoadMix& mix : mixes) mix.set_distribution(*KeyDistributionOf(bench.distribution));
  }
  return mixes;
}

// The doors that a load goes through: those that were given, which all must be able to; else both
// in a table, and one for a load that is looked at by itself.
Result<std::vector<Door>> DoorsOf(const BenchOptions& bench, bool is_matrix, const LoadMix& mix) {
  std::vector<Door> doors;
  for (const std::string& name : bench.doors) {
    doors.push_back(DoorOf(name));
    if (const Status can = mix.CheckDoor(doors.back()); !can) return std::unexpected(can.error());
  }
  if (!doors.empty()) return doors;
  if (is_matrix) return std::vector{Door::kNative, Door::kResp};
  return std::vector{mix.CheckDoor(Door::kNative) ? Door::kNative : Door::kResp};
}

// The lines of the table. Those of one door and size of values stand together, since keys are
// written once for them. An error says what contradicts what, before anything is done.
Result<std::vector<BenchCell>> Plan(BenchOptions* bench) {
  const bool is_matrix = bench->is_matrix();
  Settle(bench);
  if (*bench->duration <= Duration{}) {
    return Fail(Code::kInvalidArgument, "--duration must be at least 1ms");
  }
  const auto mixes = MixesOf(*bench);
  if (!mixes) return std::unexpected(mixes.error());
  std::vector<BenchCell> cells;
  for (const Door door : kDoors) {
    for (const size_t value_bytes : bench->value_bytes) {
      for (const LoadMix& mix : *mixes) {
        const auto doors = DoorsOf(*bench, is_matrix, mix);
        if (!doors) return std::unexpected(doors.error());
        if (std::ranges::find(*doors, door) == doors->end()) continue;
        for (const uint64_t rate : bench->rates) {
          for (const uint32_t connections : bench->connections) {
            for (const uint32_t depth : bench->depths) {
              if (uint64_t{connections} * depth > kLoadOutstandingMax) {
                return Fail(Code::kInvalidArgument,
                            fmt::format("{} connections of depth {} are more than {} requests in "
                                        "flight: lower --connections or --depth",
                                        connections, depth, FormatCount(kLoadOutstandingMax)));
              }
              cells.push_back({door, mix, value_bytes, connections, depth, rate});
            }
          }
        }
      }
    }
  }
  return cells;
}

// The given addresses. A node that has not joined a cluster serves RESP only at its Redis port.
Result<std::vector<LoadTarget>> TargetsOf(const GlobalOptions& global, Door door) {
  const auto addresses = AddressesOf(global);
  if (!addresses) return std::unexpected(addresses.error());
  std::vector<LoadTarget> targets;
  for (const client::Address& address : *addresses) {
    targets.push_back({.host = address.host, .port = address.port, .tls_name = address.tls_name});
  }
  if (door != Door::kResp && (door != Door::kNative || global.user.empty())) return targets;
  // This also logs in once at each node, which limits how many new passwords it checks at a time.
  GlobalOptions patient = global;
  patient.member_timeout = global.timeout;
  const auto answers = AskStatusOfAll(patient, *addresses);
  if (const auto refusal = RefusalAmong(answers)) return std::unexpected(*refusal);
  if (door == Door::kNative) return targets;
  for (size_t i = 0; i < targets.size(); i++) {
    if (!answers[i]) return std::unexpected(answers[i].error());
    const auto node = global.access->Connect(global, (*addresses)[i]);
    if (!node) return std::unexpected(node.error());
    if (const Digest cluster = (*node)->hello().layout; cluster != Digest()) {
      targets[i].preamble = wire::EncodePortSwitch({wire::PortSwitch::Protocol::kRedis, cluster});
      continue;
    }
    for (const wire::MemberStatus& member : answers[i]->members) {
      if (member.id == answers[i]->node) targets[i].port = member.doors.resp;
    }
  }
  return targets;
}

LoadOptions LoadOptionsOf(const GlobalOptions& global, const BenchOptions& bench,
                          const BenchCell& cell, const std::vector<LoadTarget>& targets) {
  LoadOptions options;
  options.door = cell.door;
  options.targets = targets;
  options.access = {.cluster = global.cluster,
                    .user = global.user,
                    .password = global.password,
                    .tls = global.tls.get()};
  options.bucket = bench.bucket;
  options.connections = cell.connections;
  options.window = cell.depth;
  options.mix = cell.mix;
  options.rate = cell.rate;
  options.keys = bench.keys;
  options.value_bytes = cell.value_bytes;
  options.seed = bench.seed;
  options.warm_up = bench.warm_up;
  options.duration = *bench.duration;
  options.timeout = global.timeout;
  return options;
}

// Seconds as they pass, where somebody watches: a line each for a load that is measured by itself,
// one line over and over where many follow each other.
class SecondLines {
 public:
  SecondLines(const Output& output, bool stay)
      : shown_(output.err_is_terminal() && !output.quiet()), stay_(stay) {}
  ~SecondLines() {
    if (!stay_ && second_ > 0 && shown_) fmt::print(stderr, "\r\033[K");
  }
  SecondLines(const SecondLines&) = delete;
  SecondLines& operator=(const SecondLines&) = delete;

  void Add(const std::vector<LoadSecond>& seconds) {
    for (const LoadSecond& second : seconds) {
      second_++;
      if (!shown_) continue;
      const std::string line = BenchSecondLine(second_, second);
      fmt::print(stderr, "{}{}{}", stay_ ? "" : "\r\033[K", line, stay_ ? "\n" : "");
      std::fflush(stderr);
    }
  }

 private:
  const bool shown_;
  const bool stay_;
  size_t second_ = 0;
};

Result<BenchRow> Measure(const Output& output, const BenchCell& cell, const LoadOptions& options,
                         const std::vector<pid_t>& pids, bool alone) {
  SecondLines lines(output, alone);
  Result<Duration> before{Duration{}};
  Result<Duration> after{Duration{}};
  LoadEvents events;
  std::chrono::system_clock::time_point began;
  events.measuring = [&] {
    began = std::chrono::system_clock::now();
    before = ProcessCpu(pids);
  };
  events.measured = [&] { after = ProcessCpu(pids); };
  events.seconds = [&](const std::vector<LoadSecond>& seconds) { lines.Add(seconds); };
  events.stop = Interrupted;
  auto load = RunLoad(options, events);
  if (!load) return std::unexpected(load.error());
  if (!before) return std::unexpected(before.error());
  if (load->operations == 0 && !Interrupted()) {
    std::string text = "nothing was answered";
    for (const auto& [error_class, errors] : load->errors) {
      text += fmt::format("; {}, {} times, the first: {}", NameOf(error_class),
                          FormatCount(errors.count), errors.example);
    }
    if (cell.rate > 0) {
      text += fmt::format("; {} scheduled requests were never sent", FormatCount(load->unsent));
    }
    return Fail(Code::kUnavailable,
                text + (load->unsent > 0 ? ": ask for a lower --rate, or see eddyctl status"
                                         : ": see eddyctl status, or raise --timeout"));
  }
  BenchRow row{.cell = cell,
               .load = std::move(*load),
               .server_us = std::nullopt,
               .began_at_ms =
                   std::chrono::floor<std::chrono::milliseconds>(began.time_since_epoch()).count()};
  if (!after) {
    // A server that ends is what some come to see.
    output.Note("CPU per operation is not known: " + after.error().text);
  } else if (!pids.empty() && row.load.operations > 0) {
    row.server_us =
        static_cast<double>((*after - *before).count()) / static_cast<double>(row.load.operations);
  }
  return row;
}

// Every key once, so that reads find what they ask for and updates replace.
Status Fill(const GlobalOptions& global, const BenchOptions& bench, BenchCell cell,
            const std::vector<LoadTarget>& targets) {
  cell.connections = 16;
  cell.depth = 16;
  LoadOptions options = LoadOptionsOf(global, bench, cell, targets);
  options.fill = true;
  LoadEvents events;
  events.stop = Interrupted;
  const auto filled = RunLoad(options, events);
  if (!filled) return std::unexpected(filled.error());
  if (filled->errors.empty()) return {};
  return Fail(Code::kUnavailable,
              fmt::format("{} of {} keys could not be written: {}", filled->error_count(),
                          bench.keys, filled->errors.begin()->second.example));
}

// Measures all cells and hands over their rows, until Ctrl-C.
Status MeasureAll(const GlobalOptions& global, const BenchOptions& bench,
                  const std::vector<BenchCell>& cells,
                  const std::function<void(BenchRow row)>& take) {
  std::vector<LoadTarget> targets;
  const BenchCell* before = nullptr;
  for (const BenchCell& cell : cells) {
    if (before == nullptr || before->door != cell.door) {
      auto of_door = TargetsOf(global, cell.door);
      if (!of_door) return std::unexpected(of_door.error());
      targets = std::move(*of_door);
    }
    const bool filled =
        before != nullptr && before->door == cell.door && before->value_bytes == cell.value_bytes;
    if (bench.fill && !filled) {
      if (const Status done = Fill(global, bench, cell, targets); !done) return done;
    }
    before = &cell;
    auto row = Measure(global.output, cell, LoadOptionsOf(global, bench, cell, targets), bench.pids,
                       cells.size() == 1);
    if (!row) return std::unexpected(row.error());
    take(std::move(*row));
    if (Interrupted()) break;
  }
  return {};
}

// The file of --html, or none where the name is empty.
class BenchPageFile {
 public:
  explicit BenchPageFile(std::string name) : name_(std::move(name)) {}
  // A file that is only there because of Check() goes.
  ~BenchPageFile() {
    if (made_) std::remove(name_.c_str());
  }
  BenchPageFile(const BenchPageFile&) = delete;
  BenchPageFile& operator=(const BenchPageFile&) = delete;

  // That it can be written, so that nobody waits for measurements that have nowhere to go. What
  // stands in the file stays.
  Status Check() {
    if (name_.empty()) return {};
    const bool was_there = access(name_.c_str(), F_OK) == 0;
    if (!std::ofstream(name_, std::ios::binary | std::ios::app)) return FailErrno();
    made_ = !was_there;
    return {};
  }

  Status Write(const Json& rows) {
    made_ = false;
    std::ofstream file(name_, std::ios::binary);
    file << BenchPage(rows);
    file.close();
    return file.fail() ? FailErrno() : Status{};
  }

 private:
  Status FailErrno() const {
    return Fail(Code::kIo, fmt::format("--html: cannot write {}: {}", name_, std::strerror(errno)));
  }

  const std::string name_;
  bool made_ = false;
};

ExitCode Bench(const GlobalOptions& global, BenchOptions bench) {
  const Output& output = global.output;
  const auto cells = Plan(&bench);
  if (!cells) return output.Fail(cells.error());
  BenchPageFile page(bench.html);
  if (const Status can = page.Check(); !can) return output.Fail(can.error());
  RaiseFileLimit();
  CatchInterrupt();
  if (bench.pids.empty()) bench.pids = FindNodes(".eddy");
  if (bench.pids.empty()) {
    output.Note("CPU per operation is not shown: name the servers' processes with --pids");
  }
  const BenchTable table(*cells);
  bool shown = false;
  Json rows = Json::array();
  const Status done = MeasureAll(global, bench, *cells, [&](const BenchRow& row) {
    rows.push_back(BenchRowJson(row));
    if (output.json()) return;
    if (!std::exchange(shown, true)) output.Line(table.Header());
    output.Line(table.Line(row));
    std::fflush(stdout);
    for (const std::string& note : BenchTable::Notes(row)) output.Note("  " + note);
  });
  // What was measured before something went wrong is not lost.
  if (!bench.html.empty() && !rows.empty()) {
    if (const Status wrote = page.Write(rows); !wrote) return output.Fail(wrote.error());
    output.Note("Page: " + bench.html);
  }
  if (output.json() && (done || !rows.empty())) output.Json({{"rows", std::move(rows)}});
  if (Interrupted()) return ExitCode::kInterrupted;
  return done ? ExitCode::kOk : output.Fail(done.error());
}

// An option with several values, separated by commas.
template <class T>
Option TakeList(Verb verb, const std::string& name, std::vector<T>* list,
                const std::string& description) {
  return verb.Take(name, list, description).List().Value("LIST");
}

std::string WhyNoRate(const std::string& text) {
  uint64_t rate = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, rate);
  if (error != std::errc() || end != last || rate > kLoadRateMax) {
    return fmt::format("{} is not a rate: give requests a second, up to {}", Quoted(text),
                       kLoadRateMax);
  }
  if (rate > 0) return {};
  return "at a rate of 0 nothing is sent: give requests a second, or leave --rate out for a closed "
         "loop";
}

}  // namespace

void AddBenchCommand(Verb app) {
  const Verb verb = app.Add(
      "bench",
      "Benchmark a running cluster; each combination of the list options is one result line");
  const auto bench = std::make_shared<BenchOptions>();
  TakeList(verb, "--listener", &bench->doors,
           "Protocols: native, resp [both; with --workload, --mix or --rate: native, or resp for "
           "scans]; standalone: the standalone port, or any Redis server, at --node HOST:PORT; "
           "floor: the eddy-floor baseline at --node; redis: the Redis "
           "Cluster master that has the slot of {key}, where a set counts once WAIT 1 confirms it")
      .OneOf({"native", "resp", "floor", "redis", "standalone"});
  TakeList(verb, "--op", &bench->operations, "Operations: get, set [both]").OneOf({"get", "set"});
  TakeList(
      verb, "--workload", &bench->workloads,
      "YCSB workloads: a 50 % reads, 50 % updates; b 95 % reads, 5 % updates; c reads; d 95 % "
      "reads of the latest keys, 5 % inserts; e 95 % scans, 5 % inserts; f 50 % reads, 50 % "
      "read-modify-writes, which carry the causal context on the native protocol. Keys are stored "
      "in hash order, so a scan is one MGET of 1 to 100 consecutively numbered keys and needs resp")
      .OneOf({"a", "b", "c", "d", "e", "f"});
  verb.Take("--mix", &bench->mix,
            "Custom mix of read, update, insert, scan and rmw, such as read=80,update=15,insert=5")
      .Value("MIX");
  verb.Take("--distribution", &bench->distribution,
            "Key distribution: uniform, zipfian (theta 0.99, scrambled) or latest (zipfian, newest "
            "keys first) [a, b, c, e, f: zipfian; d: latest; otherwise uniform]")
      .OneOf({"uniform", "zipfian", "latest"})
      .Value("NAME");
  TakeList(verb, "--rate", &bench->rates,
           "Open loop: send this many requests a second in total, and measure latency from each "
           "request's scheduled time [closed loop: each reply triggers the next request]")
      .Check(WhyNoRate);
  TakeList(verb, "--value-bytes", &bench->value_bytes,
           "Sizes of values [100,1024; with --workload, --mix or --rate 1000]")
      .Within(0, kValueBytesMax);
  TakeList(verb, "--connections", &bench->connections,
           "Numbers of connections [1,16,64; with --workload, --mix or --rate 16]")
      .Within(1, kLoadConnectionsMax);
  TakeList(verb, "--depth", &bench->depths,
           "Pipeline depth per connection [1,16; with --workload or --mix 1]; with --rate, its "
           "upper limit [64]")
      .Within(1, kLoadWindowMax);
  verb.Take("--bucket", &bench->bucket,
            "Bucket for the native protocol [redis]; it must be last-writer-wins, because only "
            "workload f reads before it writes")
      .Value("NAME");
  verb.Take("--keys", &bench->keys, "How many keys [100000]")
      .Within(1, uint64_t{1'000'000'000})
      .Value("COUNT");
  verb.Flag("--fill,!--no-fill", &bench->fill,
            "Write every key first, once for each value size [--fill]");
  AddDurationOption(
      verb, "--duration",
      "Measuring time for each result line [2s; with --workload, --mix or --rate 10s]",
      [bench](std::chrono::milliseconds given) { bench->duration = given; });
  AddDurationOption(verb, "--warm-up", "Warm-up time before each measurement [500ms]",
                    [bench](std::chrono::milliseconds given) { bench->warm_up = given; });
  verb.Take("--seed", &bench->seed, "Random seed [1]").Value("NUMBER");
  TakeList(verb, "--pids", &bench->pids,
           "Process ids of the servers, to measure their CPU time [those in .eddy/]");
  verb.Take("--html", &bench->html,
            "Also write a self-contained HTML page with latency and throughput charts")
      .Value("FILE");
  verb.Does([bench](const GlobalOptions& global) { return Bench(global, *bench); });
}

}  // namespace eddy::tools
