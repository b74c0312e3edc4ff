// chaos: breaks a cluster of its own on purpose, and judges what became of its promises.
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "tools/chaos/chaos_docker.h"
#include "tools/chaos/chaos_processes.h"
#include "tools/chaos/chaos_report.h"
#include "tools/ctl/cluster/neighbour.h"
#include "tools/ctl/command.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/terminal_text.h"

namespace eddy::tools {

namespace {

namespace fs = std::filesystem;

constexpr uint32_t kSecondsMax = 3600;
constexpr uint32_t kRateMax = 2000;
constexpr auto kTellEvery = std::chrono::seconds(5);  // where a terminal is not watching

struct ChaosFlags {
  ChaosOptions options;
  uint32_t seconds = 300;
  std::string eddyd;
  bool docker = false;
  std::string compose = "docker";
  std::string report = ".";
  bool keep = false;
};

bool WriteFile(const fs::path& path, const std::string& text) {
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  return !file.fail();
}

// Progress on one line of a terminal; elsewhere a line now and then.
class Teller {
 public:
  explicit Teller(const Output& output) : output_(output) {}

  void Tell(const std::string& line) {
    if (output_.quiet()) return;
    if (output_.err_is_terminal()) {
      fmt::print(stderr, "\r\033[K{}", TerminalText(line.substr(0, 118)));
      std::fflush(stderr);
      open_ = true;
      return;
    }
    const auto now = std::chrono::steady_clock::now();
    if (now < next_) return;
    next_ = now + kTellEvery;
    output_.Note(line);
  }
  void End() {
    if (open_) fmt::print(stderr, "\r\033[K");
    open_ = false;
  }

 private:
  const Output& output_;
  std::chrono::steady_clock::time_point next_;
  bool open_ = false;
};

Result<std::unique_ptr<ChaosMachines>> MachinesOf(const ChaosFlags& flags,
                                                  const std::string& directory) {
  if (flags.docker) {
    return ChaosDocker::Open({.compose_directory = flags.compose, .directory = directory});
  }
  std::string eddyd = flags.eddyd.empty() ? NeighbourEddyd() : flags.eddyd;
  if (access(eddyd.c_str(), X_OK) != 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("cannot find the program {}: pass its path with --eddyd", eddyd));
  }
  // Another eddyd may be too old for the standalone port.
  // The workloads compare an eventual database with those that they give a log.
  const Variables settings = {{"EDDY_BOOTSTRAP_DATABASES", "eventual"},
                              {"EDDY_BOOTSTRAP_FAILOVER", "any"}};
  return std::make_unique<ChaosProcesses>(std::move(eddyd), directory, flags.eddyd.empty(),
                                          kChaosCluster, settings);
}

// The report's files, and what is said of them.
ExitCode Tell(const Output& output, const ChaosFlags& flags, const ChaosReport& report) {
  const auto json = ChaosReportJson(report);
  const fs::path base(flags.report);
  if (!WriteFile(base / "report.json", json.dump(1) + "\n") ||
      !WriteFile(base / "report.html", ChaosReportHtml(json))) {
    return output.Fail(
        {Code::kIo, fmt::format("the report cannot be written to {}", flags.report)});
  }
  for (const std::string& crash : report.outcome.crashes) output.Note(crash);
  for (const ChaosViolation& violation : report.verdict.violations) {
    output.Note(fmt::format("the check \"{}\" failed: {}", violation.promise, violation.text));
  }
  for (const std::string& outage : report.verdict.unjudged) output.Note("not judged: " + outage);
  output.Note(fmt::format("The run took {} s.", report.took / std::chrono::seconds(1)));
  output.Note(fmt::format("Report: {} and report.json", (base / "report.html").string()));
  if (output.json()) {
    output.Json(json);
  } else {
    output.Line(ChaosVerdictLine(report));
  }
  if (ChaosBroken(report)) return ExitCode::kBroken;
  return ChaosKept(report) ? ExitCode::kOk : ExitCode::kInconclusive;
}

std::string SayChaosDuration(const ChaosOptions& options) {
  const std::chrono::seconds lasting = LastingFaultsTime(options);
  std::string text = fmt::format("This takes {} s, plus the start and the final checks",
                                 (lasting + options.seconds).count());
  if (lasting.count() > 0) {
    text += fmt::format(": {} s for a baseline and lasting faults, and {} s of random faults",
                        lasting.count(), options.seconds.count());
  }
  return text + ".";
}

ExitCode Chaos(const GlobalOptions& global, ChaosFlags flags) {
  const Output& output = global.output;
  ChaosOptions& options = flags.options;
  options.seconds = std::chrono::seconds(flags.seconds);
  if (options.regions > 1) options.nodes = options.regions * uint32_t{kChaosRegionNodes};
  std::error_code failed;
  fs::create_directories(flags.report, failed);
  if (failed) {
    return output.Fail(
        {Code::kIo, fmt::format("cannot create {}: {}", flags.report, failed.message())});
  }
  const auto directory = MakeTemporaryDirectory("eddy-chaos");
  if (!directory) return output.Fail(directory.error());
  CatchInterrupt();
  auto machines = MachinesOf(flags, *directory);
  if (!machines) {
    fs::remove_all(*directory, failed);
    return output.Fail(machines.error());
  }

  output.Note(SayChaosDuration(options));
  const auto began = std::chrono::steady_clock::now();
  Teller teller(output);
  ChaosReport report{.options = options,
                     .machines = flags.docker ? "containers" : "processes",
                     .outcome = {},
                     .verdict = {}};
  auto outcome =
      RunChaos(options, machines->get(), [&](const std::string& line) { teller.Tell(line); });
  if (outcome) {
    report.outcome = *std::move(outcome);
    teller.Tell("checking the history");
    report.verdict = JudgeChaos(report.outcome.history, report.outcome.converged_in.has_value());
  }
  const bool keep = flags.keep || !outcome || !ChaosKept(report);
  if (keep) {
    if (Status ok = (*machines)->Collect(); !ok) output.Note(ok.error().text);
  }
  teller.Tell("removing the cluster");
  if (Status ok = (*machines)->Remove(); !ok) output.Note(ok.error().text);
  teller.End();
  report.took = std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - began);
  if (keep) {
    output.Note(fmt::format("Data and logs of the nodes: {}", *directory));
  } else {
    fs::remove_all(*directory, failed);
  }
  return outcome ? Tell(output, flags, report) : output.Fail(outcome.error(), ExitCode::kFailed);
}

}  // namespace

void AddChaosCommand(Verb app) {
  const Verb verb = app.Add(
      "chaos",
      "Start a test cluster, inject faults, and check that the consistency guarantees hold");
  const auto flags = std::make_shared<ChaosFlags>();
  verb.Take("--seconds", &flags->seconds,
            "Seconds of random faults; from 60 on, a baseline and lasting faults add 65 [300]")
      .Within(1, kSecondsMax)
      .Value("COUNT");
  verb.Take("--seed", &flags->options.seed, "Random seed for faults and clients [1]")
      .Value("NUMBER");
  const Option nodes = verb.Take("--nodes", &flags->options.nodes, "Initial number of nodes [5]")
                           .Within(3, static_cast<uint32_t>(kChaosNodesMax))
                           .Value("COUNT");
  verb.Take("--clients", &flags->options.clients, "Number of clients [32]")
      .Within(4, 256U)
      .Value("COUNT");
  verb.Take("--rate", &flags->options.rate, "Operations a second, for all clients together [600]")
      .Within(1, kRateMax)
      .Value("COUNT");
  const Option eddyd =
      verb.Take("--eddyd", &flags->eddyd, "Path of eddyd [the one next to this eddyctl]")
          .Value("FILE");
  const Option docker =
      verb.Flag("--docker", &flags->docker,
                "Run the nodes as containers of the image eddy, in a separate Compose project")
          .Excludes(eddyd);
  const Option regions =
      verb.Take(
              "--regions", &flags->options.regions,
              "Number of regions, with three nodes each; whole regions are cut off and killed too")
          .Within(2, uint32_t{kChaosRegions.size()})
          .Excludes(nodes)
          .Excludes(docker)
          .Value("COUNT");
  verb.Take("--round-trip", &flags->options.round_trip_ms,
            "Delay between regions, there and back [80]")
      .Within(0, kChaosRoundTripMillisecondsMax)
      .Needs(regions)
      .Value("MILLISECONDS");
  verb.Take("--compose", &flags->compose,
            "Directory of the source tree's compose.yml and chaos.yml [docker]")
      .Needs(docker)
      .Value("DIRECTORY");
  verb.Take("--report", &flags->report, "Directory for report.json and report.html [.]")
      .Value("DIRECTORY");
  verb.Flag("--keep", &flags->keep, "Keep the nodes' data and logs even if all checks pass");
  verb.Does([flags](const GlobalOptions& global) { return Chaos(global, *flags); });
}

}  // namespace eddy::tools
