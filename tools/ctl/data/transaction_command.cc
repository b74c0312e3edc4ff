// txn: reads and writes several keys at one moment, or does nothing.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "server/insight/keys/transaction_json.h"
#include "tools/backup/export/json_lines.h"
#include "tools/ctl/command.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct TransactionOptions {
  std::string bucket = "default";
  std::vector<std::string> values;    // KEY=VALUE, that must be there
  std::vector<std::string> versions;  // KEY=VERSION, likewise
  std::vector<std::string> gets;
  std::vector<std::string> puts;  // KEY=VALUE
  std::vector<std::string> deletes;
  std::string file;
};

std::string NoPair(const std::string& text) {
  return text.find('=') == std::string::npos || text.starts_with('=') ? "expected KEY=VALUE" : "";
}

// KEY=VALUE as an entry of a list.
Json EntryOf(const std::string& pair, std::string_view name) {
  const size_t equals = pair.find('=');
  Json entry;
  SetBytes("key", pair.substr(0, equals), &entry);
  SetBytes(name, pair.substr(equals + 1), &entry);
  return entry;
}

Json JsonOf(const TransactionOptions& options) {
  Json json;
  SetBytes("bucket", options.bucket, &json);
  for (const std::string& pair : options.values) json["checks"].push_back(EntryOf(pair, "value"));
  for (const std::string& pair : options.versions) {
    Json entry = EntryOf(pair, "version");
    if (entry.value("version", "") == "none") {
      entry.erase("version");
      entry["exists"] = false;
    }
    json["checks"].push_back(std::move(entry));
  }
  for (const std::string& key : options.gets) {
    Json entry;
    SetBytes("key", key, &entry);
    json["reads"].push_back(std::move(entry));
  }
  for (const std::string& pair : options.puts) json["writes"].push_back(EntryOf(pair, "value"));
  for (const std::string& key : options.deletes) {
    Json entry;
    SetBytes("key", key, &entry);
    entry["delete"] = true;
    json["writes"].push_back(std::move(entry));
  }
  return json;
}

Result<Json> ReadJson(const std::string& name) {
  const bool standard = name == "-";
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(
      standard ? nullptr : std::fopen(name.c_str(), "rb"),
      [](std::FILE* file) { return file == nullptr ? 0 : std::fclose(file); });
  if (!standard && opened == nullptr) {
    return Fail(Code::kIo, fmt::format("cannot open {}: {}", name, std::strerror(errno)));
  }
  std::string text;
  char buffer[64 * 1024];
  std::FILE* const file = standard ? stdin : opened.get();
  while (const size_t count = std::fread(buffer, 1, sizeof(buffer), file)) {
    text.append(buffer, count);
    if (text.size() > wire::kWordsBytesMax) {
      return Fail(Code::kTooLarge,
                  fmt::format("a transaction may have at most {} bytes", wire::kWordsBytesMax));
    }
  }
  auto json = ParseJsonInput(text, DocumentJsonLimits(wire::kWordsBytesMax));
  if (!json) return Fail(json.error().code, fmt::format("{}: {}", name, json.error().text));
  return json;
}

void ShowResult(const Output& output, const Json& result) {
  for (const Json& read : result.value("reads", Json::array())) {
    const std::string key = read.value("key", read.value("key_base64", ""));
    const Json value = read.value("value", read.value("value_base64", Json()));
    output.Line(value.is_null() ? key + " is not there"
                                : fmt::format("{}={}", key, value.get<std::string>()));
  }
  for (const Json& each : result.value("answers", Json::array())) {
    output.Line(fmt::format("{}: {}", each.value("key", each.value("key_base64", "")),
                            ToText(each.at("answer"))));
  }
}

ExitCode RunTransaction(const GlobalOptions& global, const TransactionOptions& options) {
  const Output& output = global.output;
  Result<Json> json = options.file.empty() ? JsonOf(options) : ReadJson(options.file);
  if (!json) return output.Fail(json.error());
  if (options.file.empty() && json->size() == 1) {
    return output.Fail(ExitCode::kUsage, CodeName(Code::kInvalidArgument),
                       "nothing to do: give --get, --put or --del, or a transaction with --file");
  }
  const auto steps = insight::StepsFromJson(*json);
  if (!steps) return output.Fail(steps.error());
  auto client = OpenClient(global, Routing::kGivenNodes);
  if (!client) return output.Fail(client.error());
  wire::ClientRequest request = insight::RequestOfSteps(*steps);
  request.deadline = global.timeout;
  Json result;
  const insight::TransactionResult ended =
      insight::ResultOfSteps(*steps, (*client)->Execute(std::move(request)), &result);
  if (ended.error) return output.Fail(*ended.error);
  if (ended.refused) {
    const Json& failed = result.at("failed");
    const Json& version = failed.at("version");
    const std::string key = failed.value("key", failed.value("key_base64", ""));
    return output.Fail(Error{
        Code::kConflict,
        version.is_null()
            ? fmt::format("nothing was written: there is no key {}", Quoted(key))
            : fmt::format("nothing was written: the condition on key {} failed; its version is {}",
                          Quoted(key), version.get<std::string>())});
  }
  if (output.json()) {
    output.Json(result);
  } else {
    ShowResult(output, result);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTransactionCommand(Verb app) {
  const Verb txn = app.Add("txn", "Read and write several keys of linearizable buckets atomically");
  const auto options = std::make_shared<TransactionOptions>();
  txn.Take("--bucket", &options->bucket, "The bucket of the keys [default]").Value("NAME");
  txn.Take("--if", &options->values, "Only if the key has this value; may be repeated")
      .Value("KEY=VALUE")
      .Check(NoPair);
  txn.Take("--if-version", &options->versions,
           "Only if the key has this version (see get --show-version); none: only if the key does "
           "not exist")
      .Value("KEY=VERSION")
      .Check(NoPair);
  txn.Take("--get", &options->gets, "Read this key; may be repeated").Value("KEY");
  txn.Take("--put", &options->puts, "Store a value; may be repeated")
      .Value("KEY=VALUE")
      .Check(NoPair);
  txn.Take("--del", &options->deletes, "Delete this key; may be repeated").Value("KEY");
  txn.Take(
         "--file", &options->file,
         "Read the transaction from a JSON file, in the format of POST /txn; - for standard input")
      .Value("FILE");
  txn.Does([options](const GlobalOptions& global) { return RunTransaction(global, *options); });
}

}  // namespace eddy::tools
