#include "server/api/changes/change_question.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/text/base64.h"
#include "server/api/json_input.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

constexpr std::chrono::milliseconds kQuestionWaitMax = std::chrono::minutes(1);

Result<std::string> BytesIn(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end()) return std::string();
  auto bytes = found->is_string() ? DecodeBase64(found->get<std::string>(), Base64::kStandard)
                                  : std::nullopt;
  if (!bytes) {
    return Fail(Code::kInvalidArgument, std::string(name) + " must be bytes in padded Base64");
  }
  return *std::move(bytes);
}

uint64_t NumberIn(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
}

bool FlagIn(const Json& object, const char* name) {
  const auto found = object.find(name);
  // A query string carries it as text.
  return found != object.end() && (*found == true || *found == "true");
}

Result<storage::ChangesWanted> WantedIn(const Json& object) {
  auto bucket = BytesIn(object, "bucket_base64");
  auto key = BytesIn(object, "key_base64");
  auto prefix = BytesIn(object, "prefix_base64");
  for (const auto* each : {&bucket, &key, &prefix}) {
    if (!*each) return std::unexpected(each->error());
  }
  return storage::ChangesWanted{.bucket = *std::move(bucket),
                                .key = *std::move(key),
                                .prefix = *std::move(prefix),
                                .rows = FlagIn(object, "rows")};
}

}  // namespace

wire::AdminRequest ChangeQuestionToAdmin(const ChangeQuestion& question) {
  const storage::ChangesWanted& wanted = question.wanted;
  Json json = {{"bucket_base64", EncodeBase64(wanted.bucket, Base64::kStandard)},
               {"wait_ms", question.wait.count()}};
  if (!wanted.key.empty()) json["key_base64"] = EncodeBase64(wanted.key, Base64::kStandard);
  if (!wanted.prefix.empty()) {
    json["prefix_base64"] = EncodeBase64(wanted.prefix, Base64::kStandard);
  }
  if (wanted.rows) json["rows"] = true;
  if (question.after) {
    json["life"] = question.after->life;
    json["number"] = question.after->number;
  }
  return {.id = {}, .call = std::string(kChangesQuestion), .arguments = json.dump()};
}

Result<ChangeQuestion> ChangeQuestionFromAdmin(const wire::AdminRequest& request) {
  const auto parsed = ParseJsonInput(request.arguments);
  if (!parsed) return std::unexpected(parsed.error());
  const Json& json = *parsed;
  if (!json.is_object()) return Fail(Code::kInvalidArgument, "the arguments are not a JSON object");
  auto wanted = WantedIn(json);
  if (!wanted) return std::unexpected(wanted.error());
  ChangeQuestion question{.wanted = *std::move(wanted), .after = {}, .wait = {}};
  if (json.contains("life")) {
    question.after =
        storage::ChangePlace{.life = NumberIn(json, "life"), .number = NumberIn(json, "number")};
  }
  question.wait =
      std::min(kQuestionWaitMax,
               std::chrono::milliseconds(std::min<uint64_t>(NumberIn(json, "wait_ms"), 1'000'000)));
  return question;
}

wire::AdminReply ChangeAnswerToAdmin(const ChangeAnswer& answer) {
  const storage::ChangeLog::Page& page = answer.page;
  Json json = {{"life", page.next.life},
               {"number", page.next.number},
               {"lost", page.lost},
               {"more", page.more}};
  if (answer.equal_ago) json["equal_ago_ms"] = answer.equal_ago->count();
  wire::AdminReply reply{.id = {}, .error = {}, .result = json.dump(), .data = {}};
  for (const std::string& key : page.keys) AppendBytes(&reply.data, key);
  return reply;
}

Result<ChangeAnswer> ChangeAnswerFromAdmin(const wire::AdminReply& reply) {
  if (reply.error) return std::unexpected(*reply.error);
  const Json json = Json::parse(reply.result, nullptr, false);
  ChangeAnswer answer;
  storage::ChangeLog::Page& page = answer.page;
  ByteReader reader(reply.data);
  while (!reader.rest().empty() && reader.ok()) page.keys.emplace_back(reader.Bytes());
  if (!json.is_object() || !reader.ok()) {
    return Fail(Code::kCorruption, "this node cannot read a member's list of changes");
  }
  page.next = {.life = NumberIn(json, "life"), .number = NumberIn(json, "number")};
  page.lost = FlagIn(json, "lost");
  page.more = FlagIn(json, "more");
  if (json.contains("equal_ago_ms")) {
    constexpr uint64_t kLongAgo = uint64_t{1} << 40;
    answer.equal_ago =
        std::chrono::milliseconds(std::min(kLongAgo, NumberIn(json, "equal_ago_ms")));
  }
  return answer;
}

Result<storage::ChangesWanted> ChangesWantedIn(const wire::AdminRequest& request) {
  const auto parsed = ParseJsonInput(request.arguments);
  if (!parsed) return std::unexpected(parsed.error());
  const Json& json = *parsed;
  if (!json.is_object()) return Fail(Code::kInvalidArgument, "the arguments are not a JSON object");
  return WantedIn(json);
}

}  // namespace eddy::server
