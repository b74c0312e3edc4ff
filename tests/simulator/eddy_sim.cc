// eddy-sim: lives through simulated clusters, one a seed, and says whether every promise was kept.
// The same seed gives the same run on every machine; --trace tells its story, and --minimize makes
// it shorter.

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "tests/simulator/availability/availability_plan.h"
#include "tests/simulator/bugs/mutants.h"
#include "tests/simulator/checkers/rule_tally.h"
#include "tests/simulator/cluster.h"
#include "tests/simulator/hunt.h"
#include "tests/simulator/minimize.h"
#include "tests/simulator/redis/connection_plan.h"
#include "tests/simulator/regions/region_schedules.h"
#include "tests/simulator/rewind/rewind_plan.h"
#include "tests/simulator/scenario_runner/scenario_run.h"
#include "tests/simulator/tables/table_plan.h"

namespace eddy::sim {
namespace {

// How eddy-sim ends.
constexpr int kKept = 0;    // every promise of every seed
constexpr int kBroken = 1;  // one was broken; the output says how to see it again
constexpr int kUsage = 2;   // the command line is wrong

struct Options {
  std::optional<uint64_t> seed;
  std::string seeds;
  uint64_t seconds = 20;
  std::optional<uint32_t> nodes;
  std::optional<uint32_t> rate;
  std::string plant;
  std::vector<std::string> without;
  std::vector<std::string> only;
  std::string focus;
  std::string schedule;
  bool restarts_behind_cut = false;
  bool linearizable = false;
  bool log = false;
  bool admission = false;
  bool connections = false;
  bool availability = false;
  bool sickness = false;
  bool carts = false;
  bool regions = false;
  bool rewind = false;
  bool has_operator = false;
  bool thin_writes = false;
  bool thin_reads = false;
  bool drawn_states = false;
  bool tables = false;
  bool streams = false;
  bool rows = false;
  std::vector<std::string> scenarios;
  uint64_t minutes = 0;
  std::string hunt;
  unsigned jobs = 0;  // 0: one a core
  bool mutants = false;
  uint64_t seeds_max = 5'000;
  std::string record;
  bool keep_going = false;
  bool minimize = false;
  bool trace = false;
  bool json = false;

  uint64_t first = 1;
  uint64_t last = 2'000;
};

std::string HashText(uint64_t hash) { return fmt::format("{:016x}", hash); }

PlantedBug PlantedOf(const Options& options) {
  const auto found = std::ranges::find(kPlantedBugNames, options.plant);
  return found == kPlantedBugNames.end()
             ? PlantedBug::kNone
             : static_cast<PlantedBug>(found - kPlantedBugNames.begin());
}

Trace::Listener ListenerOf(const Options& options) {
  if (!options.trace) return {};
  return [](std::string_view line) { fmt::print("{}\n", line); };
}

RunOptions RunOptionsOf(const Options& options, uint64_t seed) {
  RunOptions run;
  run.plan =
      PlanOptions{.seed = seed, .nodes = options.nodes, .operations_per_second = options.rate};
  run.length = std::chrono::seconds(options.seconds);
  for (size_t kind = 0; kind < kFaults; ++kind) {
    run.plan.without[kind] =
        std::ranges::find(options.without, kFaultNames[kind]) != options.without.end() ||
        (!options.only.empty() && std::ranges::count(options.only, kFaultNames[kind]) == 0);
  }
  run.plan.focus = options.focus;
  run.plan.schedule = options.schedule;
  run.plan.restarts_behind_cut = options.restarts_behind_cut;
  run.plan.linearizable = options.linearizable;
  run.bug = PlantedOf(options);
  run.plan.regions = options.regions || IsOfRegions(run.bug);
  run.plan.streams = options.streams;
  run.plan.rows = options.rows || IsOfRows(run.bug);
  run.plan.tables = options.tables || options.streams || options.rows || IsOfTables(run.bug);
  run.plan.log = options.log || IsOfLogs(run.bug);
  run.plan.admission = options.admission || IsOfAdmission(run.bug);
  run.plan.connections = options.connections;
  run.plan.availability = options.availability || IsOfAvailability(run.bug);
  run.plan.sickness = options.sickness;
  run.plan.carts = options.carts || IsOfCarts(run.bug);
  if (options.thin_writes) run.plan.aim = Aim::kThinWrites;
  if (options.thin_reads) run.plan.aim = Aim::kThinReads;
  if (options.drawn_states) run.plan.aim = Aim::kDrawnStates;
  run.plan.has_operator =
      options.has_operator || run.plan.aim != Aim::kNone || IsOfOperators(run.bug);
  run.plan.rewind = options.rewind;
  run.listener = ListenerOf(options);
  return run;
}

// The sums of many runs, in whole numbers: they are the same in whatever order the runs end.
struct Totals {
  uint64_t runs = 0;
  Report sum;

  void Add(const Report& report) {
    ++runs;
    sum.trace_hash += report.trace_hash;
    sum.simulated += report.simulated;
    sum.events += report.events;
    sum.messages += report.messages;
    sum.operations += report.operations;
    sum.done += report.done;
    sum.not_done += report.not_done;
    sum.unknown += report.unknown;
    sum.replies_checked += report.replies_checked;
    for (size_t kind = 0; kind < kFaults; ++kind) sum.faults[kind] += report.faults[kind];
    for (const auto& [name, value] : report.counters) sum.counters[name] += value;
  }
};

double SecondsOf(const Report& report) {
  return std::chrono::duration<double>(report.simulated).count();
}

nlohmann::ordered_json JsonOf(const Report& report) {
  nlohmann::ordered_json json;
  json["simulated_seconds"] = SecondsOf(report);
  json["events"] = report.events;
  json["messages"] = report.messages;
  json["operations"] = report.operations;
  json["done"] = report.done;
  json["not_done"] = report.not_done;
  json["unknown"] = report.unknown;
  json["replies_checked"] = report.replies_checked;
  for (size_t kind = 0; kind < kFaults; ++kind) {
    json["faults"][std::string(kFaultNames[kind])] = report.faults[kind];
  }
  json["counters"] = report.counters;
  return json;
}

void PrintSummary(const Report& report) {
  fmt::print("simulated {:.1f} s, {} events, {} messages\n", SecondsOf(report), report.events,
             report.messages);
  fmt::print("operations {}: {} done, {} not done, {} unknown; {} replies checked\n",
             report.operations, report.done, report.not_done, report.unknown,
             report.replies_checked);
  fmt::print("faults");
  uint64_t faults = 0;
  for (size_t kind = 0; kind < kFaults; ++kind) {
    faults += report.faults[kind];
    if (report.faults[kind] > 0) fmt::print(" {} {}", kFaultNames[kind], report.faults[kind]);
  }
  fmt::print("{}\n", faults == 0 ? " none" : "");
}

void PrintCheckedRules(const std::map<std::string, uint64_t>& counters) {
  std::optional<bool> is_of_data;
  for (const RuleShare& share : RuleSharesOf(counters)) {
    if (std::exchange(is_of_data, share.is_of_data) != share.is_of_data) {
      fmt::print("{:<56} {:>7} {:>8} {:>9} {:>8}\n",
                 share.is_of_data ? "rule about lost or revived data" : "other rule", "runs",
                 "checked", "cases", "checked");
    }
    fmt::print("  {:<54} {:>7} {:>6} % {:>9} {:>6} %{}\n", share.rule, share.runs,
               100 * share.checked_runs / share.runs, share.cases,
               100 * share.checked_cases / share.cases, share.IsTooLow() ? "  below half" : "");
  }
}

std::string Reproduction(const RunOptions& run) {
  std::string command =
      fmt::format("eddy-sim --seed {} --seconds {}", run.plan.seed,
                  std::chrono::duration_cast<std::chrono::seconds>(run.length).count());
  if (run.plan.nodes) command += fmt::format(" --nodes {}", *run.plan.nodes);
  if (run.plan.operations_per_second) {
    command += fmt::format(" --rate {}", *run.plan.operations_per_second);
  }
  std::string without;
  for (size_t kind = 0; kind < kFaults; ++kind) {
    if (!run.plan.without[kind]) continue;
    without += fmt::format("{}{}", without.empty() ? "" : ",", kFaultNames[kind]);
  }
  if (!without.empty()) command += " --without " + without;
  if (!run.plan.focus.empty()) command += " --focus " + run.plan.focus;
  if (run.plan.linearizable) command += " --linearizable";
  if (run.plan.log) command += " --log";
  if (run.plan.admission) command += " --admission";
  if (run.plan.connections) command += " --connections";
  if (run.plan.availability) command += " --availability";
  if (run.plan.sickness) command += " --sickness";
  if (run.plan.carts) command += " --carts";
  if (run.plan.has_operator && run.plan.aim == Aim::kNone) command += " --operator";
  if (run.plan.aim == Aim::kThinWrites) command += " --thin-writes";
  if (run.plan.aim == Aim::kThinReads) command += " --thin-reads";
  if (run.plan.aim == Aim::kDrawnStates) command += " --drawn-states";
  if (run.plan.rewind) command += " --rewind";
  if (run.plan.regions) command += " --regions";
  if (run.plan.restarts_behind_cut) command += " --restarts-behind-cut";
  if (!run.plan.schedule.empty()) command += " --schedule " + run.plan.schedule;
  if (run.plan.tables)
    command += run.plan.streams ? " --streams" : run.plan.rows ? " --rows" : " --tables";
  if (run.bug != PlantedBug::kNone) {
    command += fmt::format(" --plant {}", kPlantedBugNames[static_cast<size_t>(run.bug)]);
  }
  return command + " --trace";
}

// What is broken, and how to see it again, in a smaller run if that is asked for.
void PrintBroken(const Options& options, const RunOptions& run, const Report& report) {
  fmt::print("BROKEN in seed {}: {}\nsee it again: {}\n", report.seed, report.violation,
             Reproduction(run));
  if (!options.minimize) return;
  const bool show = isatty(STDERR_FILENO) != 0;
  const Minimized found = Minimize(run, [&](const Minimized& smaller) {
    if (show) {
      fmt::print(stderr, "\r{} runs, {} events left ", smaller.runs, smaller.report.events);
    }
  });
  if (show) fmt::print(stderr, "\n");
  fmt::print("after {} runs, with {} of {} events: {}\nsee it again: {}\n", found.runs,
             found.report.events, report.events, found.report.violation,
             Reproduction(found.options));
}

int RunOne(const Options& options) {
  const uint64_t seed = *options.seed;
  if (!options.json) fmt::print("seed {}\n", seed);
  const Report report = RunWorld(RunOptionsOf(options, seed));
  if (options.json) {
    nlohmann::ordered_json json = {{"seed", seed}, {"nodes", report.nodes}};
    json.update(JsonOf(report));
    json["violation"] = report.violation;
    json["trace_hash"] = HashText(report.trace_hash);
    fmt::print("{}\n", json.dump());
  } else {
    PrintSummary(report);
    if (!report.violation.empty()) PrintBroken(options, RunOptionsOf(options, seed), report);
    fmt::print("trace hash {}\n", HashText(report.trace_hash));
  }
  return report.violation.empty() ? kKept : kBroken;
}

unsigned JobsOf(const Options& options) {
  return options.jobs > 0 ? options.jobs : std::max(1u, std::thread::hardware_concurrency());
}

int RunMany(const Options& options) {
  Totals totals;
  const bool show = !options.json && isatty(STDERR_FILENO) != 0;
  if (!options.json) fmt::print("seeds {} to {}\n", options.first, options.last);
  std::optional<Report> broken;
  // Worlds share nothing, so each core lives through its own.
  const auto over = std::chrono::steady_clock::now() + std::chrono::minutes(options.minutes);
  std::mutex mutex;  // of all that follows
  uint64_t next = options.first;
  const auto work = [&] {
    for (;;) {
      uint64_t seed = 0;
      {
        const std::lock_guard lock(mutex);
        const bool late = options.minutes > 0 && std::chrono::steady_clock::now() >= over;
        if ((broken && !options.keep_going) || late || next > options.last) return;
        seed = next++;
      }
      const Report report = RunWorld(RunOptionsOf(options, seed));
      const std::lock_guard lock(mutex);
      totals.Add(report);
      if (options.keep_going && !report.violation.empty()) {
        fmt::print("seed {}: {}\n", seed, report.violation);
        std::fflush(stdout);
      }
      // The least one counts, whichever was found first.
      if (!report.violation.empty() && (!broken || seed < broken->seed)) broken = report;
      if (show) {
        fmt::print(stderr, "\r{}{} seeds, {:.1f} simulated hours, {} operations ", totals.runs,
                   options.minutes > 0 ? std::string()
                                       : fmt::format(" of {}", options.last - options.first + 1),
                   SecondsOf(totals.sum) / 3600, totals.sum.operations);
      }
    }
  };
  std::vector<std::thread> workers;
  for (unsigned job = 1; job < JobsOf(options); ++job) workers.emplace_back(work);
  work();
  for (std::thread& worker : workers) worker.join();
  if (show) fmt::print(stderr, "\n");
  if (options.json) {
    nlohmann::ordered_json json = {{"first_seed", options.first}, {"runs", totals.runs}};
    json.update(JsonOf(totals.sum));
    json["trace_hash"] = HashText(totals.sum.trace_hash);
    json["violation"] = broken ? broken->violation : "";
    if (broken) json["broken_seed"] = broken->seed;
    fmt::print("{}\n", json.dump());
  } else {
    PrintSummary(totals.sum);
    PrintCheckedRules(totals.sum.counters);
    if (broken) {
      PrintBroken(options, RunOptionsOf(options, broken->seed), *broken);
    } else {
      fmt::print("trace hash {}\n{} seeds, all invariants hold\n", HashText(totals.sum.trace_hash),
                 totals.runs);
    }
  }
  return broken ? kBroken : kKept;
}

// What a broken promise says, cut to a line of the table.
std::string Shortened(const std::string& text) {
  constexpr size_t kShown = 78;
  const std::string line = text.substr(0, text.find('\n'));
  return line.size() <= kShown ? line : line.substr(0, kShown - 3) + "...";
}

bool RecordSeeds(const std::string& path, CatchingSeeds seeds,
                 const std::vector<std::optional<Mutant>>& hunted) {
  for (const auto& mutant : hunted) {
    seeds.erase(mutant->bug);
    if (!mutant->violation.empty()) seeds[mutant->bug] = mutant->seeds;
  }
  if (std::ofstream(path) << FormatCatchingSeeds(seeds) << std::flush) return true;
  fmt::print(stderr, "{}: cannot be written\n", path);
  return false;
}

int RunMutants(const Options& options) {
  std::ifstream recorded(options.record);
  const CatchingSeeds known =
      ParseCatchingSeeds(std::string{std::istreambuf_iterator<char>(recorded), {}});
  std::vector<PlantedBug> bugs;
  for (size_t bug = 1; bug < kPlantedBugNames.size(); ++bug) {
    if (!options.plant.empty() && kPlantedBugNames[bug] != options.plant) continue;
    if (options.plant.empty() && !IsFoundBySeed(static_cast<PlantedBug>(bug))) continue;
    bugs.push_back(static_cast<PlantedBug>(bug));
  }
  fmt::print("{:<20} {:>6}  caught by\n", "planted bug", "seeds");
  std::mutex mutex;  // of all that follows
  std::vector<std::optional<Mutant>> hunted(bugs.size());
  size_t next = 0;
  size_t printed = 0;
  size_t caught = 0;
  const auto work = [&] {
    for (;;) {
      size_t mine = 0;
      {
        const std::lock_guard lock(mutex);
        if (next == bugs.size()) return;
        mine = next++;
      }
      Mutant mutant = HuntMutant(bugs[mine], options.seeds_max, known);
      const std::lock_guard lock(mutex);
      hunted[mine] = std::move(mutant);
      // In the order of the list, whichever was caught first.
      for (; printed < bugs.size() && hunted[printed]; ++printed) {
        const Mutant& found = *hunted[printed];
        const bool escaped = found.violation.empty();
        if (!escaped) ++caught;
        fmt::print("{:<20} {:>6}  {}\n", kPlantedBugNames[static_cast<size_t>(found.bug)],
                   found.seeds, escaped ? "nothing: ESCAPED" : Shortened(found.violation));
        std::fflush(stdout);
      }
    }
  };
  std::vector<std::thread> workers;
  for (unsigned job = 1; job < JobsOf(options); ++job) workers.emplace_back(work);
  work();
  for (std::thread& worker : workers) worker.join();
  fmt::print("{} injected, {} caught\n", bugs.size(), caught);
  if (!options.record.empty() && !RecordSeeds(options.record, known, hunted)) return kUsage;
  return caught == bugs.size() ? kKept : kBroken;
}

int RunScenarios(const Options& options) {
  int result = kKept;
  for (const std::string& file : options.scenarios) {
    std::ifstream input(file);
    const std::string text{std::istreambuf_iterator<char>(input), {}};
    if (!input) {
      fmt::print(stderr, "{}: cannot be read; scenarios are in tests/simulator/scenarios\n", file);
      return kUsage;
    }
    const auto scenario = ParseScenario(file, text);
    if (!scenario) {
      fmt::print(stderr, "{}\n", scenario.error().text);
      return kUsage;
    }
    const ScenarioReport report = RunScenario(*scenario, {.seed = options.seed.value_or(1),
                                                          .bug = PlantedOf(options),
                                                          .listener = ListenerOf(options)});
    if (!report.failure.empty()) {
      fmt::print("{}\n", report.failure);
      result = kBroken;
      continue;
    }
    fmt::print("{}: {} steps, {:.1f} simulated seconds, all as expected\n", file, report.steps,
               std::chrono::duration<double>(report.simulated).count());
  }
  return result;
}

// "A..B", both ends included.
bool ParseSeeds(const std::string& text, Options* options) {
  const size_t dots = text.find("..");
  if (dots == std::string::npos) return false;
  return CLI::detail::lexical_cast(text.substr(0, dots), options->first) &&
         CLI::detail::lexical_cast(text.substr(dots + 2), options->last) &&
         options->first <= options->last;
}

void AddRedisOptions(CLI::App* app, Options* options) {
  std::set<std::string> focuses(kFocuses.begin(), kFocuses.end());
  focuses.emplace(kFocusAny);
  app->add_option("--focus", options->focus,
                  "Give every seed Redis clients and this single kind of fault")
      ->check(CLI::IsMember(focuses));
  app->add_flag("--regions", options->regions,
                "Simulate two or three regions, whose links are slow and get cut");
  app->add_flag("--tables", options->tables, "Give every seed clients of tables and indexes");
  app->add_flag("--streams", options->streams,
                "Like --tables, with streams, in runs of 10 seconds");
  app->add_flag("--rows", options->rows,
                "Rows and indexes in plain buckets; combines with --regions")
      ->excludes("--tables", "--streams");
  app->add_flag("--log", options->log,
                "Give every seed Redis clients of a database with a replicated log");
  app->add_flag("--admission", options->admission,
                "Like --log, with so little memory that requests wait for admission")
      ->excludes("--regions", "--tables", "--streams");
  app->add_flag("--availability", options->availability,
                "Check that clients are served under lasting faults; takes --log, --linearizable "
                "or --tables")
      ->excludes("--regions", "--admission", "--streams", "--focus", "--without");
  app->add_flag("--sickness", options->sickness,
                "Check that a node with packet loss, a delay or a stalling disk slows no other")
      ->excludes("--regions", "--admission", "--streams", "--focus", "--without", "--availability");
  app->add_flag("--linearizable", options->linearizable,
                "Give every seed Redis clients of a linearizable database");
  app->add_flag("--rewind", options->rewind,
                "Restore backups to random ticks, in runs of 5 seconds")
      ->excludes("--regions", "--tables", "--streams", "--log", "--admission", "--availability",
                 "--linearizable", "--focus");
  app->add_flag("--connections", options->connections,
                "Check pipelines, subscribers and client-side caches, in runs of 8 seconds")
      ->excludes("--regions", "--tables", "--streams", "--admission", "--availability", "--rewind");
}

void AddFaultOptions(CLI::App* app, Options* options) {
  app->add_option("--only", options->only, "Leave out all kinds of faults but these: A,B,..")
      ->delimiter(',')
      ->excludes("--availability")
      ->check(CLI::IsMember(std::vector<std::string>(kFaultNames.begin(), kFaultNames.end())));
  app->add_flag("--operator", options->has_operator,
                "Give careless admin commands during faults, and follow doctor's advice")
      ->excludes("--regions", "--tables", "--streams", "--log", "--admission", "--availability",
                 "--linearizable", "--focus", "--rewind", "--only", "--without");
  app->add_flag("--thin-writes", options->thin_writes,
                "Like --operator, with writes on only two nodes, whose loss must be marked");
  app->add_flag("--thin-reads", options->thin_reads,
                "Like --operator, with reads during moves from the replicas that lack a write")
      ->excludes("--thin-writes");
  app->add_flag("--drawn-states", options->drawn_states,
                "Like --operator, with several members down, lost or full after a few orders")
      ->excludes("--thin-writes", "--thin-reads");
  for (CLI::Option* const other : app->get_option("--operator")->get_excludes()) {
    other->excludes("--thin-writes", "--thin-reads", "--drawn-states");
  }
  app->add_flag("--carts", options->carts,
                "Check that every side of a partition takes additions, and that they are kept")
      ->excludes("--regions", "--tables", "--streams", "--log", "--admission", "--availability",
                 "--linearizable", "--focus", "--rewind", "--only", "--without", "--operator",
                 "--sickness", "--connections", "--thin-writes", "--thin-reads", "--drawn-states");
  app->add_flag("--restarts-behind-cut", options->restarts_behind_cut,
                "Restart the node that a split leaves with one neighbour")
      ->needs("--regions");
  app->add_option("--schedule", options->schedule, "Run this fixed sequence of faults")
      ->needs("--regions")
      ->excludes("--tables", "--streams")
      ->check(CLI::IsMember(
          std::vector<std::string>(kRegionSchedules.begin(), kRegionSchedules.end())));
}

void AddOptions(CLI::App& app, Options& options) {
  app.footer(
      "Without --seed it runs many seeds and stops at the first violation.\nExit codes: 0 all "
      "invariants hold, 1 one is violated, 2 the command line is wrong.");
  app.add_option("--seed", options.seed, "Run this seed; prints its trace hash last");
  app.add_option("--seeds", options.seeds,
                 "Run seeds A..B (default 1..2000); prints the sum of their trace hashes")
      ->excludes("--seed");
  app.add_option("--minutes", options.minutes,
                 "Run seeds for this many minutes, starting at the first of --seeds")
      ->excludes("--seed")
      ->check(CLI::Range(uint64_t{1}, uint64_t{100'000}));
  app.add_option("--jobs", options.jobs, "Seeds at a time (default: one per core)")
      ->check(CLI::Range(1u, 1024u));
  app.add_flag("--minimize", options.minimize,
               "Reduce a failing run, and print the command that repeats it");
  app.add_option("--without", options.without, "Kinds of faults to leave out: A,B,..")
      ->delimiter(',')
      ->check(CLI::IsMember(std::vector<std::string>(kFaultNames.begin(), kFaultNames.end())));
  AddRedisOptions(&app, &options);
  AddFaultOptions(&app, &options);
  app.add_option("--scenario", options.scenarios,
                 "Run these files of tests/simulator/scenarios instead "
                 "(docs/internals/simulator.md); takes --seed, --plant and --trace")
      ->excludes("--seeds")
      ->excludes("--minutes");
  app.add_option("--seconds", options.seconds, "Simulated seconds with faults, for each seed")
      ->capture_default_str()
      ->check(CLI::Range(uint64_t{1}, uint64_t{100'000}));
  app.add_option("--nodes", options.nodes, "Cluster size, in place of the seed's")
      ->check(CLI::Range(1u, kNodesMax));
  app.add_option("--rate", options.rate, "Operations per simulated second (default 100)")
      ->check(CLI::Range(1u, 100'000u));
  app.add_flag("--trace", options.trace, "Print one line for each event");
  app.add_flag("--json", options.json, "Print the summary as JSON")->excludes("--trace");
  app.add_flag("--keep-going", options.keep_going, "List every seed that fails, not only the first")
      ->excludes("--json");
  app.add_flag("--mutants", options.mutants,
               "Inject each bug, or the one of --plant, and run seeds until it is caught; exit "
               "code 1 if one escapes")
      ->excludes("--seed")
      ->excludes("--seeds")
      ->excludes("--scenario")
      ->excludes("--minutes")
      ->excludes("--json");
  app.add_option("--seeds-max", options.seeds_max,
                 "With --mutants: maximum number of seeds for each bug")
      ->capture_default_str()
      ->needs("--mutants")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1'000'000}));
  app.add_option("--record", options.record,
                 "With --mutants: try this file's seeds first, and write the catching ones to it")
      ->needs("--mutants");
  app.add_option("--hunt", options.hunt,
                 "Run fresh seeds of all modes, or of the given one, for this much CPU time, such "
                 "as 10m, and list every failure")
      ->excludes("--seed", "--scenario", "--minutes", "--mutants", "--json", "--trace");
  app.add_option("--plant", options.plant, "Inject a bug, to test that a checker detects it")
      ->check(CLI::IsMember(
          std::vector<std::string>(kPlantedBugNames.begin(), kPlantedBugNames.end())));
}

// A bug implies its mode, and a mode the length of its runs.
void ImplyOptions(const CLI::App& app, Options& options) {
  options.rewind |= IsOfRewinds(PlantedOf(options));
  if (options.rewind && app.count("--seconds") == 0) {
    options.seconds = static_cast<uint64_t>(kRewindLength.count());
  }
  options.sickness |= IsOfSickness(PlantedOf(options));
  if (options.sickness && app.count("--seconds") == 0) {
    options.seconds = static_cast<uint64_t>(kSicknessLength.count());
  }
  options.connections |= IsOfConnections(PlantedOf(options));
  if (options.connections && app.count("--seconds") == 0) {
    options.seconds = static_cast<uint64_t>(kConnectionsLength.count());
  }
  options.streams |= IsOfStreams(PlantedOf(options));
  if (options.streams && app.count("--seconds") == 0) {
    options.seconds = static_cast<uint64_t>(kStreamsLength.count());
  }
}

struct WeightedFlags {
  const char* flags;
  uint32_t weight;
};

// Most faults were found in changes of members, so the operator's modes get three quarters.
constexpr auto kHuntedModes = std::to_array<WeightedFlags>({
    {"--thin-writes", 20},
    {"--thin-reads", 15},
    {"--drawn-states", 20},
    {"--operator", 20},
    {"", 7},
    {"--log", 3},
    {"--linearizable", 2},
    {"--regions", 3},
    {"--tables", 2},
    {"--streams", 2},
    {"--rows", 2},
    {"--rows --regions", 1},
    {"--admission", 1},
    {"--connections", 1},
    {"--availability", 1},
    {"--sickness", 1},
    {"--carts", 1},
    {"--rewind", 1},
});

std::vector<HuntedMode> HuntedModesOf(const Options& options) {
  const RunOptions given = RunOptionsOf(options, 1);
  if (Reproduction(given) != Reproduction({})) return {{.name = "as given", .run = given}};
  std::vector<HuntedMode> modes;
  for (const auto& [flags, weight] : kHuntedModes) {
    Options parsed;
    CLI::App app;
    AddOptions(app, parsed);
    app.parse(std::string(flags));
    ImplyOptions(app, parsed);
    modes.push_back({.name = *flags == 0 ? "default" : flags,
                     .weight = weight,
                     .run = RunOptionsOf(parsed, 1)});
  }
  return modes;
}

int RunHunt(const Options& options) {
  const auto budget = ParseDuration(options.hunt);
  if (!budget || *budget <= Duration{}) {
    fmt::print(stderr, "--hunt takes a CPU time such as 30s or 10m, not '{}'\n", options.hunt);
    return kUsage;
  }
  // No mode runs a thousand seeds a second, so a later hunt repeats none.
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const uint64_t first = options.seeds.empty() ? static_cast<uint64_t>(now.count()) : options.first;
  fmt::print("seeds from {}\n", first);
  std::fflush(stdout);
  const auto print_failure = [&](const RunOptions& run, const std::string& violation) {
    fmt::print("BROKEN in seed {}: {}\nsee it again: {}\n", run.plan.seed, violation,
               Reproduction(run));
    std::fflush(stdout);
  };
  const std::vector<HuntedMode> modes = HuntedModesOf(options);
  const std::vector<HuntResult> results = Hunt(modes, {.budget = *budget,
                                                       .first_seed = first,
                                                       .jobs = JobsOf(options),
                                                       .on_failure = print_failure});
  HuntResult total;
  const auto print_row = [](std::string_view name, const HuntResult& result) {
    fmt::print("{:<40} {:>8} {:>12.1f} {:>9}\n", name, result.runs,
               std::chrono::duration<double>(result.cpu_time).count(), result.failures);
  };
  fmt::print("{:<40} {:>8} {:>12} {:>9}\n", "mode", "seeds", "CPU seconds", "failures");
  for (size_t i = 0; i < modes.size(); ++i) {
    print_row(modes[i].name, results[i]);
    total.runs += results[i].runs;
    total.failures += results[i].failures;
    total.cpu_time += results[i].cpu_time;
    for (const auto& [name, value] : results[i].counters) total.counters[name] += value;
  }
  print_row("total", total);
  PrintCheckedRules(total.counters);
  return total.failures == 0 ? kKept : kBroken;
}

int Main(int argc, char** argv) {
  Options options;
  CLI::App app(
      "Simulates whole Eddy clusters with faults, one for each seed, and checks their invariants.");
  AddOptions(app, options);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kKept : kUsage;
  }
  if (!options.seeds.empty() && !ParseSeeds(options.seeds, &options)) {
    fmt::print(stderr, "--seeds takes a range such as 1..1000, not '{}'\n", options.seeds);
    return kUsage;
  }
  ImplyOptions(app, options);
  if (!options.hunt.empty()) return RunHunt(options);
  if (options.mutants) return RunMutants(options);
  if (!options.scenarios.empty()) return RunScenarios(options);
  if (options.minutes > 0 && options.seeds.empty()) options.last = UINT64_MAX;
  return options.seed ? RunOne(options) : RunMany(options);
}

}  // namespace
}  // namespace eddy::sim

int main(int argc, char** argv) { return eddy::sim::Main(argc, argv); }
