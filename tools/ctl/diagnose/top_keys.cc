#include "tools/ctl/diagnose/top_keys.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "base/text/table.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "server/insight/keys/hidden_names.h"
#include "server/insight/keys/key_loads.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct SizedKey {
  insight::KeyLoad load;
  std::optional<uint64_t> bytes;  // of the whole key; nullopt: it is gone, or nobody said
};

// What a key takes up now, a large collection with all its parts.
void AskSizes(client::Client* client, std::vector<SizedKey>* keys) {
  for (SizedKey& key : *keys) {
    if (key.load.key.size() < key.load.key_bytes) continue;  // its name is not known
    if (IsOrderedBucket(key.load.bucket)) continue;
    wire::ClientRequest request{.bucket = key.load.bucket, .key = key.load.key};
    const std::string_view words = "MEMORY|USAGE";
    request.action = wire::GetAction{.words = PackWords({&words, 1})};
    client->Submit(std::move(request), [&key](const wire::ClientReply& reply) {
      if (reply.error) return;
      const auto said = types::ReplyReader(reply.result).Next();
      if (said && said->kind == types::ReplyKind::kInteger && said->number >= 0) {
        key.bytes = static_cast<uint64_t>(said->number);
      }
    });
  }
  client->Drain();
}

std::string ShownKey(const insight::KeyLoad& load) {
  return DescribeKey(load.key) +
         (load.key_bytes > load.key.size() ? fmt::format(".. ({} bytes)", load.key_bytes) : "");
}

std::string Rate(double a_second) {
  return a_second < 10 ? fmt::format("{:.1f}", a_second)
                       : FormatCount(static_cast<uint64_t>(a_second));
}

}  // namespace

ExitCode ShowTopKeys(const GlobalOptions& global, const TopKeysOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersOf(*status);
  const size_t looked_at =
      options.by == "size" ? std::max<size_t>(options.most, 200) : options.most;
  const auto said = AskEach<Json>(global, members, "keys.top", {{"most", looked_at}},
                                  [](Json json, size_t) { return json; });
  if (const auto refusal = RefusalAmong(said)) return output.Fail(*refusal);
  std::vector<Json> answers;
  Json silent = Json::array();
  for (size_t i = 0; i < members.size(); ++i) {
    if (said[i]) {
      answers.push_back(*said[i]);
    } else {
      silent.push_back({{"name", members[i].name}, {"error", said[i].error().text}});
    }
  }
  insight::KeyLoads loads;
  try {
    loads = insight::MergeKeyLoads(answers);
  } catch (const Json::exception&) {
    return output.Fail(
        Error{Code::kCorruption, "this version of eddyctl cannot read a node's reply"});
  }
  if (options.by != "size" && loads.keys.size() > options.most) loads.keys.resize(options.most);
  std::vector<SizedKey> keys;
  for (const insight::KeyLoad& load : loads.keys) keys.push_back({load, std::nullopt});
  auto client = OpenClient(global, Routing::kReplicas, 32);
  if (!client) return output.Fail(client.error());
  AskSizes(client->get(), &keys);
  if (options.by == "size") {
    std::ranges::stable_sort(keys, [](const SizedKey& a, const SizedKey& b) {
      return a.bytes.value_or(0) > b.bytes.value_or(0);
    });
    if (keys.size() > options.most) keys.resize(options.most);
  }

  if (output.json()) {
    Json shown = Json::array();
    for (const SizedKey& key : keys) {
      Json object = Json::object();
      SetBytes("bucket", key.load.bucket, &object);
      SetBytes("key", key.load.key, &object);
      object["key_bytes"] = key.load.key_bytes;
      object["share"] = loads.ShareOf(key.load);
      object["reads_per_second"] = key.load.reads;
      object["writes_per_second"] = key.load.writes;
      object["bytes"] = key.bytes ? Json(*key.bytes) : Json();
      object["bytes_at_once"] = key.load.bytes;
      shown.push_back(std::move(object));
    }
    output.Json({{"requests_per_second", loads.requests},
                 {"keys", std::move(shown)},
                 {"silent", std::move(silent)}});
    return ExitCode::kOk;
  }
  const insight::HiddenNames names(AskTables(global, *status).value_or(TablesByName()));
  output.ClearScreen();
  output.Line(
      fmt::format("{} requests a second over the last minute (sampled)", Rate(loads.requests)));
  std::vector<std::vector<std::string>> rows = {
      {"share", "reads/s", "writes/s", "size", "bucket", "key"}};
  for (const SizedKey& key : keys) {
    rows.push_back({fmt::format("{:.1f} %", 100 * loads.ShareOf(key.load)), Rate(key.load.reads),
                    Rate(key.load.writes), key.bytes ? FormatBytes(*key.bytes) : "-",
                    names.Bucket(key.load.bucket),
                    names.Key(key.load.bucket, key.load.key).value_or(ShownKey(key.load))});
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  for (const Json& each : silent) {
    output.Line(fmt::format("{}  {}", each.at("name").get<std::string>(),
                            each.at("error").get<std::string>()));
  }
  return ExitCode::kOk;
}

}  // namespace eddy::tools
