#include "server/insight/keys/transaction_json.h"

#include <array>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "model/types/reply.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/key_command.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using types::KeyStep;

std::unexpected<Error> Wrong(std::string_view list, std::string_view what) {
  return Fail(Code::kInvalidArgument, fmt::format("nothing done: in \"{}\": {}", list, what));
}

// `name`, or `name`_base64 where the bytes are no text; nullopt: neither is there, or is a string.
std::optional<std::string> BytesOf(const Json& object, const std::string& name) {
  if (const auto text = object.find(name); text != object.end() && text->is_string()) {
    return text->get<std::string>();
  }
  const auto encoded = object.find(name + "_base64");
  if (encoded == object.end() || !encoded->is_string()) return std::nullopt;
  return DecodeBase64(encoded->get<std::string>(), Base64::kStandard);
}

void SetBytesOf(const std::string& name, std::string_view bytes, Json* object) {
  if (IsText(bytes)) {
    (*object)[name] = std::string(bytes);
  } else {
    (*object)[name + "_base64"] = EncodeBase64(bytes, Base64::kStandard);
  }
}

Result<std::vector<std::string>> CheckWords(const Json& entry) {
  constexpr std::string_view kWants =
      "give a \"version\" (the ETag of a read), a \"value\", or \"exists\": true or false";
  std::vector<std::string> words = {"EDDY.CHECK"};
  if (const auto version = entry.find("version"); version != entry.end()) {
    // Null is how a failed check reports an absent key.
    if (!version->is_string() && !version->is_null()) return Wrong("checks", kWants);
    words.push_back(version->is_null() ? "!*" : "=" + version->get<std::string>());
  } else if (const auto exists = entry.find("exists"); exists != entry.end()) {
    if (!exists->is_boolean()) return Wrong("checks", kWants);
    words.emplace_back(exists->get<bool>() ? "=*" : "!*");
  } else if (const auto value = BytesOf(entry, "value")) {
    words.push_back("$" + *value);
  } else {
    return Wrong("checks", kWants);
  }
  return words;
}

Result<std::vector<std::string>> WriteWords(const Json& entry) {
  if (const auto command = entry.find("command"); command != entry.end()) {
    auto words = WordsFromJson(*command);
    return words ? words : Wrong("writes", words.error().text);
  }
  if (const auto gone = entry.find("delete"); gone != entry.end() && *gone == true) {
    return std::vector<std::string>{"DEL"};
  }
  auto value = BytesOf(entry, "value");
  if (!value) {
    return Wrong("writes",
                 "give a \"value\" (a string), \"delete\": true, or a \"command\" with its words");
  }
  std::vector<std::string> words = {"SET", *std::move(value)};
  if (const auto ttl = entry.find("ttl_ms"); ttl != entry.end()) {
    if (!ttl->is_number_unsigned() || *ttl == 0) {
      return Wrong("writes", "\"ttl_ms\" is a whole number of milliseconds, more than 0");
    }
    words.insert(words.end(), {"PX", std::to_string(ttl->get<uint64_t>())});
  }
  return words;
}

Result<std::vector<std::string>> WordsFor(std::string_view list, const Json& entry) {
  if (list == "checks") return CheckWords(entry);
  if (list == "writes") return WriteWords(entry);
  return std::vector<std::string>{"EDDY.SHOW"};
}

Json KeyOf(const KeyStep& step) {
  Json object;
  SetBytesOf("bucket", step.bucket, &object);
  SetBytesOf("key", std::string(OwnerOfKey(step.key)), &object);
  if (const auto row = RowKey::Parse(step.key)) SetBytesOf("sort", row->sort, &object);
  return object;
}

Json ShownJson(const KeyStep& step, std::string_view reply) {
  Json shown = KeyOf(step);
  types::ReplyReader reader(reply);
  reader.Next();
  const auto version = reader.Next();
  const auto value = reader.Next();
  const bool there = value && value->kind == types::ReplyKind::kBulk;
  if (!there) {
    shown["value"] = nullptr;
    return shown;
  }
  SetBytesOf("value", value->text, &shown);
  shown["version"] = std::string(version->text);
  return shown;
}

}  // namespace

Result<std::vector<KeyStep>> StepsFromJson(const Json& json) {
  constexpr auto kLists = std::to_array<std::string_view>({"checks", "reads", "writes"});
  constexpr std::string_view kForm =
      "nothing done: a transaction is an object with \"checks\", \"reads\" and \"writes\", each a "
      "list of objects with a \"key\", and a \"bucket\" unless the transaction has one";
  if (!json.is_object()) return Fail(Code::kInvalidArgument, std::string(kForm));
  for (const auto& [name, value] : json.items()) {
    const bool known = name == "bucket" || name == "bucket_base64" ||
                       (std::ranges::find(kLists, name) != kLists.end() && value.is_array());
    if (!known) return Fail(Code::kInvalidArgument, fmt::format("{}; not {}", kForm, Quoted(name)));
  }
  const auto bucket = BytesOf(json, "bucket");
  std::vector<KeyStep> steps;
  for (const std::string_view list : kLists) {
    const auto entries = json.find(std::string(list));
    if (entries == json.end()) continue;
    for (const Json& entry : *entries) {
      if (!entry.is_object()) return Wrong(list, "each entry is an object");
      auto own_bucket = BytesOf(entry, "bucket");
      if (!own_bucket) own_bucket = bucket;
      auto key = BytesOf(entry, "key");
      if (!own_bucket || !key) return Wrong(list, "an entry lacks its \"key\" or \"bucket\"");
      const auto sort = BytesOf(entry, "sort");
      if (!sort && (entry.contains("sort") || entry.contains("sort_base64")))
        return Wrong(list, "a \"sort\" is a string");
      auto name = NameOfRow(*key, sort);
      if (!name) return std::unexpected(name.error());
      key = *std::move(name);
      // Here, because each step gets a copy of the transaction's bucket.
      if (Status ok = CheckKey(*own_bucket, *key); !ok) return std::unexpected(ok.error());
      auto words = WordsFor(list, entry);
      if (!words) return std::unexpected(words.error());
      steps.push_back({*std::move(own_bucket), *std::move(key), *std::move(words)});
    }
  }
  if (steps.empty()) return Fail(Code::kInvalidArgument, std::string(kForm));
  return steps;
}

wire::ClientRequest RequestOfSteps(const std::vector<KeyStep>& steps) {
  wire::ClientRequest request;
  request.bucket = steps.front().bucket;
  request.key = steps.front().key;
  request.action = wire::EditAction{.words = types::PackSteps(steps)};
  return request;
}

TransactionResult ResultOfSteps(const std::vector<KeyStep>& steps, const wire::ClientReply& reply,
                                Json* json) {
  if (reply.error) return {.error = reply.error};
  const auto read = types::ReadStepsReply(reply.result);
  if (!read || read->replies.size() > steps.size()) {
    return {.error =
                Error{Code::kUnsupported, "the node does not support transactions: upgrade it"}};
  }
  (*json)["committed"] = !read->failed;
  if (read->failed) {
    const auto value = types::ReplyReader(read->replies.back()).Next();
    const std::string text(value ? value->text : std::string_view());
    if (!value || value->kind == types::ReplyKind::kError) {
      return {.error = Error{Code::kInvalidArgument,
                             fmt::format("nothing written: {} of key {}: {}",
                                         steps[*read->failed].words.front(),
                                         Quoted(steps[*read->failed].key), text)}};
    }
    Json failed = KeyOf(steps[*read->failed]);
    failed["version"] = text.empty() ? Json(nullptr) : Json(text);
    (*json)["failed"] = std::move(failed);
    return {.refused = true};
  }
  for (size_t i = 0; i < read->replies.size(); ++i) {
    const std::string& command = steps[i].words.front();
    if (command == "EDDY.SHOW") {
      (*json)["reads"].push_back(ShownJson(steps[i], read->replies[i]));
    } else if (command != "EDDY.CHECK" && command != "SET" && command != "DEL") {
      Json result = KeyOf(steps[i]);
      types::ReplyReader reader(read->replies[i]);
      result["answer"] = AnswerJson(&reader);
      (*json)["answers"].push_back(std::move(result));
    }
  }
  return {};
}

}  // namespace eddy::insight
