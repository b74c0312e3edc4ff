// trace: every step of one request, on each node, and how long it took.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/hash.h"
#include "base/ids.h"
#include "base/text/base64.h"
#include "base/text/table.h"
#include "base/text/text.h"
#include "client/client.h"
#include "server/insight/keys/trace.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

struct TraceOptions {
  std::string bucket = "default";
  std::string key;
  ItemOptions item;
  std::string subject;  // the key in words
  std::optional<std::string> put;
  bool next = false;
  bool direct = false;
  wire::QuorumOptions quorum;
  milliseconds wait{1000};  // for those that are late
};

// The notes of the nodes about the key, from the first Ask on.
class Notes {
 public:
  Notes(const GlobalOptions& global, const wire::NodeStatus& status, const TraceOptions& options)
      : global_(global),
        members_(MembersOf(status)),
        arguments_({{"id", fmt::format("{:x}", Clock::now().time_since_epoch().count())},
                    {"bucket_base64", EncodeBase64(options.bucket, Base64::kStandard)},
                    {"key_base64", EncodeBase64(options.key, Base64::kStandard)}}) {}

  // Those who do not answer are not asked again: one that hangs holds up nobody twice.
  insight::TraceNotes Ask() {
    const auto said = AskEach<Json>(global_, members_, "key.trace", arguments_,
                                    [](Json json, size_t) { return json; });
    if (!refusal_) refusal_ = RefusalAmong(said);
    insight::TraceNotes notes;
    std::vector<AskedMember> answering;
    for (size_t i = 0; i < members_.size(); ++i) {
      if (!said[i]) {
        silent_.push_back({{"name", members_[i].name}, {"error", said[i].error().text}});
        continue;
      }
      answering.push_back(members_[i]);
      if (said[i]->contains("requests")) notes[members_[i].name] = *said[i];
    }
    members_ = std::move(answering);
    return notes;
  }
  bool nobody() const { return members_.empty(); }
  const std::optional<Error>& refusal() const { return refusal_; }
  const Json& silent() const { return silent_; }

 private:
  const GlobalOptions& global_;
  std::vector<AskedMember> members_;
  const Json arguments_;
  Json silent_ = Json::array();
  std::optional<Error> refusal_;
};

// Of this program's own, by which its notes are found.
RequestId NewRequestId() {
  const auto now = static_cast<uint64_t>(Clock::now().time_since_epoch().count());
  return {.client = Hash64(fmt::format("trace {}", now)), .sequence = 1};
}

Result<RequestId> Send(const GlobalOptions& global, const TraceOptions& options) {
  auto client = OpenClient(global, options.direct ? Routing::kGivenNodes : Routing::kReplicas);
  if (!client) return std::unexpected(client.error());
  wire::ClientRequest request{
      .id = NewRequestId(), .bucket = options.bucket, .key = options.key, .quorum = options.quorum};
  request.deadline = global.timeout;
  if (options.put) {
    // In the place of what is there.
    auto seen = (*client)->Get(options.bucket, options.key);
    if (!seen) return std::unexpected(seen.error());
    request.action = wire::PutAction{.value = *options.put, .context = std::move(seen->context)};
  } else {
    request.action = wire::GetAction{.all_siblings = true, .values = false};
  }
  const RequestId id = request.id;
  // How it ended is part of the trace.
  (*client)->Execute(std::move(request));
  return id;
}

// Until all that belongs to the request is done, or has been waited for.
Result<Json> Follow(Notes* notes, const TraceOptions& options, const std::string& request) {
  std::optional<Clock::time_point> until;
  if (!options.next) until = Clock::now() + options.wait;
  for (;;) {
    Json requests = insight::PutTogether(notes->Ask(), request);
    if (notes->nobody()) return Fail(Code::kUnavailable, "no member answers any more");
    if (!requests.empty() && !until) until = Clock::now() + options.wait;
    const bool over = until && Clock::now() >= *until;
    if (over || (!requests.empty() && !insight::IsUnderWay(requests))) return requests;
    if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
    std::this_thread::sleep_for(until ? milliseconds(20) : milliseconds(100));
  }
}

void Print(const Output& output, const TraceOptions& options, const Json& requests) {
  for (const Json& request : requests) {
    const std::string ending = request.at("ending").get<std::string>();
    output.Paragraph(fmt::format(
        "{} of {}, via {}'s {} port: {}", request.at("command").get<std::string>(), options.subject,
        request.at("node").get<std::string>(), request.at("door").get<std::string>(),
        request.at("us").is_null()
            ? "no answer yet"
            : fmt::format("{} after {:.2f} ms", ending, request.at("us").get<double>() / 1000)));
    for (const std::string& line : FormatTable(insight::SayTrace(request))) output.Paragraph(line);
  }
}

ExitCode Trace(const GlobalOptions& global, TraceOptions options) {
  const Output& output = global.output;
  const auto subject = ResolveKey(global, &options.item, &options.bucket, &options.key);
  if (!subject) return output.Fail(subject.error());
  options.subject = *subject;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  CatchInterrupt();
  Notes notes(global, *status, options);
  notes.Ask();
  if (notes.refusal()) return output.Fail(*notes.refusal());
  if (notes.nobody()) {
    return output.Fail(
        Error{Code::kUnavailable,
              "no member can trace: " + notes.silent().front().at("error").get<std::string>()});
  }
  std::string id;
  if (options.next) {
    output.Note("Waiting for the next request for this key; Ctrl-C to stop.");
  } else if (!options.item.table.empty()) {
    const auto read = GetTableItem(global, options.item.table, options.item.key);
    if (!read) output.Aside(read.error().text);
  } else {
    const auto sent = Send(global, options);
    if (!sent) return output.Fail(sent.error());
    id = IdToHex(sent->client, sent->sequence);
  }
  try {
    const auto requests = Follow(&notes, options, id);
    if (Interrupted()) return ExitCode::kInterrupted;
    if (!requests) return output.Fail(requests.error());
    if (output.json()) {
      Json shown = Json::object();
      SetBytes("bucket", options.bucket, &shown);
      SetKeyName(options.key, &shown);
      shown["requests"] = *requests;
      shown["silent"] = notes.silent();
      output.Json(shown);
    } else {
      Print(output, options, *requests);
      for (const Json& each : notes.silent()) {
        output.Line(fmt::format("{} did not report its steps: {}",
                                each.at("name").get<std::string>(),
                                each.at("error").get<std::string>()));
      }
    }
    if (!requests->empty()) return ExitCode::kOk;
    return output.Fail(Error{Code::kUnavailable,
                             "no member that answers has seen the request: 'eddyctl status' shows "
                             "which nodes are down"});
  } catch (const Json::exception&) {
    return output.Fail(
        Error{Code::kCorruption, "this version of eddyctl cannot read a node's reply"});
  }
}

}  // namespace

void AddTraceCommand(Verb app) {
  const Verb trace =
      app.Add("trace", "Trace a request: show each step on every node and its duration");
  const auto options = std::make_shared<TraceOptions>();
  trace.Take("key", &options->key, "The key").Required().Value("KEY");
  const Option table = AddItemOptions(
      trace, trace.Take("--bucket", &options->bucket, "The key's bucket [default]").Value("NAME"),
      &options->item);
  Option put = trace.Take("--put", &options->put, "Trace a write of this value instead of a read");
  put.Value("VALUE").Excludes(table);
  trace.Flag("--next", &options->next, "Trace the next request for this key from any client")
      .Excludes(put);
  AddQuorumOption(trace, "-r", "Replicas that must answer a read [the bucket's r]",
                  &options->quorum.r);
  AddQuorumOption(trace, "-w", "Replicas that must store a write [the bucket's w]",
                  &options->quorum.w);
  AddDirectFlag(trace, &options->direct);
  AddDurationOption(trace, "--wait", "How long to wait for slow nodes [1s]",
                    [options](milliseconds wait) { options->wait = wait; });
  trace.Does([options](const GlobalOptions& global) { return Trace(global, *options); });
}

}  // namespace eddy::tools
