// wait --safe-to-stop: the step between two nodes of a rolling restart.
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/routing.h"
#include "ring/machine.h"
#include "server/insight/verdict/safe_stop.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/hint_commands.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

struct SafeStopOptions {
  bool safe_to_stop = false;
  std::string node;
  std::optional<std::chrono::milliseconds> wait_max;
};

// Follows the cluster until a machine can be stopped.
class SafeStopWatch {
 public:
  // An empty `machine` means the first node that answers.
  SafeStopWatch(const GlobalOptions& global, std::string_view machine)
      : global_(global), machine_(ring::MachineOf(machine)) {}

  // kUnavailable: not yet, and why.
  Status Look() {
    std::vector<AskedMember> answering;
    if (Status healthy = LookAtMembers(&answering); !healthy) {
      hints_ = nullptr;  // whatever is wrong may leave new hints
      return healthy;
    }
    if (!hints_ || answering.size() != holders_) hints_ = TrackHintDelivery(global_, answering);
    holders_ = answering.size();
    const auto delivery = hints_();
    if (!delivery) return std::unexpected(delivery.error());
    if (!delivery->ended) return Fail(Code::kUnavailable, "hinted handoff has not finished");
    return {};
  }

  const std::string& machine() const { return machine_; }
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  Status LookAtMembers(std::vector<AskedMember>* answering) {
    const auto status = AskStatus(global_);
    if (!status) {
      const bool is_final =
          status.error().code == Code::kDenied || status.error().code == Code::kInvalidArgument;
      return Fail(is_final ? status.error().code : Code::kUnavailable, status.error().text);
    }
    if (machine_.empty()) machine_ = ring::MachineOf(status->name);
    const auto layout = client::LayoutOf(*status);
    if (!layout || !status->ready)
      return Fail(Code::kUnavailable, fmt::format("{} is not ready", status->name));
    const std::vector<wire::MemberStatus> members = MembersByName(*status);
    std::vector<client::Address> addresses;
    for (const wire::MemberStatus& member : members) addresses.push_back(AddressOf(member));
    auto answers = AskStatusOfAll(global_, addresses);
    std::vector<insight::NodeView> views;
    for (size_t i = 0; i < members.size(); ++i) {
      if (answers[i])
        answering->push_back(
            {.id = members[i].id, .name = members[i].name, .address = addresses[i]});
      views.push_back({members[i], std::move(answers[i])});
    }
    if (Status safe = insight::CheckSafeToStop(*layout, views, machine_); !safe) return safe;
    if (const auto rules = AskBucketRules(global_, *status, views)) {
      warnings_ = insight::WarnOfStop(*rules, std::move(views), machine_);
    }
    // A machine that is down already takes no hints, and stopping it changes nothing.
    if (answering->size() < members.size()) answering->clear();
    return {};
  }

  const GlobalOptions& global_;
  std::string machine_;
  std::vector<std::string> warnings_;
  std::function<Result<HowFar>()> hints_;
  size_t holders_ = 0;  // that hints_ asks
};

ExitCode WaitUntilSafeToStop(const GlobalOptions& global, const SafeStopOptions& options) {
  const Output& output = global.output;
  const auto began = std::chrono::steady_clock::now();
  SafeStopWatch watch(global, options.node);
  std::string obstacle;
  const auto waited = WaitFor(output, "checks", [&]() -> Result<HowFar> {
    const Status safe = watch.Look();
    if (safe) return HowFar{.ended = true};
    if (safe.error().code != Code::kUnavailable) return std::unexpected(safe.error());
    if (options.wait_max && std::chrono::steady_clock::now() - began >= *options.wait_max) {
      return Fail(Code::kUnavailable,
                  fmt::format("not safe to stop within --max-wait: {}; 'eddyctl status' shows more",
                              safe.error().text));
    }
    if (obstacle != safe.error().text) output.Note("Waiting: " + safe.error().text);
    obstacle = safe.error().text;
    return HowFar{};
  });
  if (!waited) {
    const Code code = waited.error().code;
    const bool is_unsafe = code == Code::kUnavailable || code == Code::kConflict;
    return is_unsafe ? output.Fail(waited.error(), ExitCode::kUnhealthy)
                     : output.Fail(waited.error());
  }
  if (waited->interrupted) return ExitCode::kInterrupted;
  // No wait would avoid such an outage, so the exit code lets a rolling restart continue.
  const std::vector<std::string>& outages = watch.warnings();
  if (output.json()) {
    nlohmann::ordered_json answer = {
        {"node", watch.machine()}, {"safe_to_stop", outages.empty()}, {"seconds", waited->seconds}};
    if (!outages.empty()) answer["warnings"] = outages;
    output.Json(answer);
  } else if (outages.empty()) {
    output.Line(fmt::format("{} is safe to stop", watch.machine()));
  } else {
    for (const std::string& outage : outages) output.Aside("Warning: " + outage);
    output.Line(fmt::format(
        "The other nodes are ready, but stopping {} causes an outage that waiting cannot avoid.",
        watch.machine()));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddWaitCommand(Verb app) {
  const Verb wait = app.Add("wait", "Wait until a node is safe to stop, as in a rolling restart");
  const auto options = std::make_shared<SafeStopOptions>();
  wait.Flag("--safe-to-stop", &options->safe_to_stop,
            "Until all other nodes are ready and have received the writes that they missed")
      .Required();
  wait.Take("NODE", &options->node, "The node to be stopped [the one that is asked]");
  AddDurationOption(wait, "--max-wait", "Give up after this long, with exit code 8 [never]",
                    [options](std::chrono::milliseconds most) { options->wait_max = most; });
  wait.Does(
      [options](const GlobalOptions& global) { return WaitUntilSafeToStop(global, *options); });
}

}  // namespace eddy::tools
