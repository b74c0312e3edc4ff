#include "server/admin/admin_keys.h"

#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/base64.h"
#include "ring/token.h"
#include "server/admin/crowded_slot.h"
#include "server/config/cluster_buckets.h"
#include "server/metrics/full_keys.h"
#include "server/metrics/key_samples.h"
#include "server/metrics/key_tracer.h"
#include "storage/records/key.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

std::string InBase64(const std::string& bytes) { return EncodeBase64(bytes, Base64::kStandard); }

Json TimeOfStep(std::optional<Duration> time) { return time ? Json(time->count()) : Json(); }

// Numbers beyond 2^53 are no numbers to every reader of JSON.
std::string OpName(uint64_t op) { return fmt::format("{:x}", op); }

Json ToJson(const cluster::Cluster& cluster, const TracedRequest& request, MonotonicTime now) {
  Json steps = Json::array();
  for (const TraceStep& step : request.steps) {
    steps.push_back(
        {{"node", step.node.IsNone() ? "" : NameOfMember(cluster, step.node)},
         {"what", step.what},
         {"hint_for", step.hint_for.IsNone() ? "" : NameOfMember(cluster, step.hint_for)},
         {"op", step.op == 0 ? "" : OpName(step.op)},
         {"at_us", (step.at - request.at).count()},
         {"taken_us", TimeOfStep(step.taken)},
         {"us", TimeOfStep(step.took)},
         {"waited_for_disk", step.from_disk},
         {"error", step.error}});
  }
  Json shown = {{"what", request.what}, {"ago_us", (now - request.at).count()}};
  if (request.ticket) {
    shown["command"] = ShownCommand(request.command);
    shown["door"] = request.door;
  } else {
    shown["from"] = NameOfMember(cluster, request.from);
    shown["op"] = OpName(request.from_op);
  }
  if (!request.request.IsNone()) {
    shown["request"] = IdToHex(request.request.client, request.request.sequence);
  }
  shown["queued_us"] = request.queued.count();
  shown["us"] = TimeOfStep(request.took);
  shown["ending"] = request.ending;
  shown["steps"] = std::move(steps);
  return shown;
}

Json FullKeysJson(const ProcessSubject& process) {
  Json keys = Json::array();
  if (process.full_keys == nullptr) return keys;
  for (const FullKeys::Key& full : process.full_keys->keys()) {
    const auto key = storage::DecodeKey(full.encoded);
    if (!key) continue;
    keys.push_back(
        {{"bucket_base64", InBase64(std::string(key->bucket))},
         {"key_base64", InBase64(std::string(key->key.substr(0, KeySamples::kKeyShown)))},
         {"key_bytes", key->key.size()}});
  }
  return keys;
}

}  // namespace

AdminAnswer ShowKeyLoads(const ProcessSubject& process, const Json& arguments) {
  constexpr uint64_t kUsual = 100;
  constexpr uint64_t kMost = 1000;
  const auto most = NumberWithin(arguments, "most", 1, kMost);
  if (!most) return std::unexpected(most.error());
  if (process.keys == nullptr) return Fail(Code::kUnsupported, "this node has no clients");
  const KeyLoads loads = process.keys->Loads(process.now.monotonic, most->value_or(kUsual));
  Json keys = Json::array();
  const insight::HiddenNames names = HiddenNamesOf(process.cluster.settings());
  for (const KeyLoad& load : loads.keys) {
    keys.push_back({{"bucket_base64", InBase64(load.bucket)},
                    {"key_base64", InBase64(load.key)},
                    {"key_bytes", load.key_bytes},
                    {"reads", load.reads},
                    {"writes", load.writes},
                    {"bytes", load.bytes}});
    NameItem(names, load.bucket, load.key, &keys.back());
  }
  Json answer = {{"seconds", std::chrono::duration<double>(loads.over).count()},
                 {"requests", loads.requests},
                 {"keys", std::move(keys)},
                 {"full_keys", FullKeysJson(process)}};
  if (arguments.value("crowded", Json()) == true) {
    answer["crowded"] = ShowCrowdedSlot(process.node, &process.engine);
  }
  return answer;
}

AdminAnswer ShowStaleness(const ProcessSubject& process, const nlohmann::ordered_json& /*none*/) {
  const auto share = [](uint32_t of_whole) {
    return static_cast<double>(of_whole) / node::Staleness::kWhole;
  };
  Json buckets = Json::array();
  for (const auto& [name, bucket] : process.node.staleness().buckets()) {
    Json predicted = Json::array();
    for (uint8_t r = 1; r <= bucket.owners(); ++r) {
      for (size_t i = 0; i < node::Staleness::kMoments.size(); ++i) {
        const auto stale = bucket.Predicted(r, i);
        if (!stale) continue;
        predicted.push_back(
            {{"r", r},
             {"after_ms", node::Staleness::kMoments[i] / std::chrono::milliseconds(1)},
             {"share", share(*stale)}});
      }
    }
    const auto observed = bucket.Observed();
    buckets.push_back({{"bucket_base64", InBase64(name)},
                       {"writes", bucket.writes()},
                       {"predicted", std::move(predicted)},
                       {"reads", bucket.reads()},
                       {"observed", observed ? Json(share(*observed)) : Json()},
                       {"behind_ms", bucket.behind_max() / std::chrono::milliseconds(1)}});
    if (process.reads == nullptr || !process.reads->choices().contains(name)) continue;
    const node::ReadChoice::Choice& choice = process.reads->choices().at(name);
    buckets.back()["chosen"] = {
        {"node", process.config.name}, {"r", choice.r}, {"why", choice.why}};
  }
  return Json{{"buckets", std::move(buckets)}};
}

AdminAnswer TraceKey(const ProcessSubject& process, const Json& arguments) {
  constexpr size_t kNameBytesMax = 64;
  const auto bytes = [&](const char* name) -> std::optional<std::string> {
    const auto found = arguments.find(name);
    if (found == arguments.end() || !found->is_string()) return std::nullopt;
    return DecodeBase64(found->get<std::string>(), Base64::kStandard);
  };
  const auto bucket = bytes("bucket_base64");
  const auto key = bytes("key_base64");
  const auto id = arguments.find("id");
  const bool is_named = id != arguments.end() && id->is_string() &&
                        !id->get<std::string>().empty() &&
                        id->get<std::string>().size() <= kNameBytesMax;
  if (!bucket || !key || !is_named) {
    return Fail(Code::kInvalidArgument,
                "id must be a text of 1 to 64 bytes, and bucket_base64 and key_base64 bytes in "
                "Base64");
  }
  if (Status ok = CheckKey(*bucket, *key); !ok) return std::unexpected(ok.error());
  if (process.tracer == nullptr) return Fail(Code::kUnsupported, "this node has no clients");
  const auto end = NumberWithin(arguments, "end", 0, 1);
  if (!end) return std::unexpected(end.error());
  if (*end == 1U) {
    process.tracer->End(id->get<std::string>());
    return Json{{"ended", true}};
  }
  const auto trace = process.tracer->Find(
      id->get<std::string>(),
      storage::EncodeKey(
          {.token = ring::TokenOf(*bucket, *key).value, .bucket = *bucket, .key = *key}),
      process.now.monotonic);
  if (!trace) return std::unexpected(trace.error());
  if (*trace == nullptr) return Json{{"begun", true}};
  Json requests = Json::array();
  for (const TracedRequest& request : (*trace)->requests()) {
    requests.push_back(ToJson(process.cluster, request, process.now.monotonic));
  }
  return Json{{"requests", std::move(requests)}};
}

}  // namespace eddy::server
