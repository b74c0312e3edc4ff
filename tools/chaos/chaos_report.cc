#include "tools/chaos/chaos_report.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/histogram.h"
#include "base/text/figures.h"
#include "base/version.h"
#include "tools/chaos/chaos_page.h"
#include "tools/report_page.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using Outcome = ChaosOperation::Outcome;

double SecondsIn(Duration at) {
  // Milliseconds are enough for a reader, and for a file that one looks into.
  return std::chrono::duration<double>(std::chrono::floor<std::chrono::milliseconds>(at)).count();
}

double Milliseconds(uint64_t us) { return static_cast<double>(us / 10) / 100; }

// What clients got in each second of the faults.
Json SeriesOf(const ChaosOutcome& outcome) {
  struct Second {
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t not_done = 0;
    uint64_t unknown = 0;
    Histogram latency_us;
  };
  std::vector<Second> seconds(static_cast<size_t>(outcome.faults_ended / std::chrono::seconds(1)) +
                              1);
  for (const ChaosOperation& operation : outcome.history.operations) {
    const auto at = static_cast<size_t>(operation.ended / std::chrono::seconds(1));
    if (operation.final || at >= seconds.size()) continue;
    Second& second = seconds[at];
    if (operation.outcome == Outcome::kUnknown) ++second.unknown;
    if (operation.outcome == Outcome::kNotDone) ++second.not_done;
    if (operation.outcome != Outcome::kDone) continue;
    ++(operation.kind == ChaosKind::kGet ? second.reads : second.writes);
    second.latency_us.Add(static_cast<uint64_t>((operation.ended - operation.began).count()));
  }
  Json series = Json::array();
  for (const Second& second : seconds) {
    series.push_back({{"reads", second.reads},
                      {"writes", second.writes},
                      {"not_done", second.not_done},
                      {"unknown", second.unknown},
                      {"p50_ms", Milliseconds(second.latency_us.Quantile(5000))},
                      {"p99_ms", Milliseconds(second.latency_us.Quantile(9900))}});
  }
  return series;
}

Json ChaosLoadsJson(const ChaosVerdict& verdict) {
  Json loads = Json::array();
  for (const auto& [load, figures] : verdict.loads) {
    loads.push_back({{"name", std::string(ChaosLoadName(load))},
                     {"safe", figures.safe},
                     {"available", figures.available ? Json(*figures.available) : Json()},
                     {"probes", figures.probes},
                     {"served", figures.served}});
  }
  return loads;
}

const char* ChaosVerdictWord(const ChaosReport& report) {
  if (ChaosBroken(report)) return "BROKEN";
  return ChaosKept(report) ? "KEPT" : "INCONCLUSIVE";
}

}  // namespace

bool ChaosBroken(const ChaosReport& report) {
  return !report.verdict.kept() || !report.outcome.crashes.empty() || !report.outcome.converged_in;
}

bool ChaosKept(const ChaosReport& report) {
  return !ChaosBroken(report) && report.verdict.unjudged.empty();
}

std::string ChaosVerdictLine(const ChaosReport& report) {
  const ChaosVerdict& verdict = report.verdict;
  std::string line = fmt::format(
      "{}: seed {}, {} writes acknowledged, {} lost, {} unknown, {}", ChaosVerdictWord(report),
      report.options.seed, FormatCount(verdict.writes_acknowledged), FormatCount(verdict.lost),
      FormatCount(verdict.writes_unknown),
      report.outcome.converged_in
          ? fmt::format("converged in {:.1f} s", SecondsIn(*report.outcome.converged_in))
          : std::string("NOT CONVERGED"));
  if (!report.outcome.crashes.empty()) {
    line += fmt::format(", {} processes ended by themselves", report.outcome.crashes.size());
  }
  for (const auto& [promise, count] : verdict.broken) {
    line += fmt::format(", the check \"{}\" failed {}", promise,
                        count == 1 ? "once" : FormatCount(count) + " times");
  }
  if (!verdict.unjudged.empty()) {
    line += fmt::format(
        "; availability could not be judged, because {}: use a quieter machine, or a lower --rate",
        verdict.overload);
  }
  return line;
}

Json ChaosReportJson(const ChaosReport& report) {
  const ChaosVerdict& verdict = report.verdict;
  const ChaosOutcome& outcome = report.outcome;
  Json bands = Json::array();
  for (const ChaosBand& band : outcome.bands) {
    bands.push_back({{"kind", band.kind},
                     {"what", band.what},
                     {"network", band.network},
                     {"began", SecondsIn(band.began)},
                     {"ended", SecondsIn(band.ended)}});
  }
  Json violations = Json::array();
  for (const ChaosViolation& violation : verdict.violations) {
    violations.push_back({{"promise", violation.promise},
                          {"text", violation.text},
                          {"operations", violation.operations}});
  }
  return {
      {"kept", ChaosKept(report)},
      {"result", ChaosVerdictWord(report)},
      {"verdict", ChaosVerdictLine(report)},
      {"version", FullVersion()},
      {"seed", report.options.seed},
      {"nodes", report.options.nodes},
      {"regions", report.options.regions},
      {"machines", report.machines},
      {"seconds", SecondsIn(outcome.faults_ended)},
      {"total_seconds", SecondsIn(report.took)},
      {"operations", verdict.operations},
      {"reads", verdict.reads},
      {"writes_acknowledged", verdict.writes_acknowledged},
      {"writes_unknown", verdict.writes_unknown},
      {"not_done", verdict.not_done},
      {"final_reads", verdict.final_reads},
      {"transactions", verdict.transactions},
      {"queue_commands", verdict.queue_commands},
      {"table_requests", outcome.history.tables.requests},
      {"lost", verdict.lost},
      {"disks_lost", outcome.history.disk_losses.size()},
      {"converged_in_seconds",
       outcome.converged_in ? Json(SecondsIn(*outcome.converged_in)) : Json()},
      {"workloads", ChaosLoadsJson(verdict)},
      {"broken", verdict.broken},
      {"violations", std::move(violations)},
      {"unjudged", verdict.unjudged},
      {"crashes", outcome.crashes},
      {"notes", outcome.notes},
      {"faults", std::move(bands)},
      {"each_second", SeriesOf(outcome)},
  };
}

std::string ChaosReportHtml(const Json& json) { return ReportPage(kChaosPage, json); }

}  // namespace eddy::tools
