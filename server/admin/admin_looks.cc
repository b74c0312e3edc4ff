#include "server/admin/admin_looks.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/text/base64.h"
#include "model/types/chunks/chunks.h"
#include "model/types/collection.h"
#include "model/types/elements.h"
#include "ring/token.h"
#include "server/admin/admin_calls.h"
#include "server/api/http/http_json.h"
#include "server/api/key_lister.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/vector_clocks.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

constexpr uint64_t kSiblingsLeastMax = 1'000'000;
// Of one record: of some 300 bytes each, they fit an answer together with those of hints.
constexpr size_t kDescribedMax = 10'000;

int64_t Milliseconds(WallTime time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

Json DotOf(ActorId actor, uint64_t counter) {
  return {{"actor", actor.ToHex()}, {"counter", counter}};
}

// Which part of the key a sibling is: `field` is the same for all siblings of one element, and
// `element` its name. Those of a list have none.
void SetField(const lattice::Sibling& sibling, types::Type type, Json* shown) {
  constexpr size_t kNameBytesMax = 100;
  (*shown)["field"] = fmt::format("{:016x}", Hash64(sibling.field));
  const bool is_expiry = sibling.field == "e";
  if (sibling.field.empty() || is_expiry || type == types::Type::kList) return;
  std::string name = sibling.field.substr(1);
  if (insight::IsText(name) && name.size() <= kNameBytesMax) {
    (*shown)["element"] = name;
  } else {
    name.resize(std::min(name.size(), kNameBytesMax));
    (*shown)["element_base64"] = EncodeBase64(name, Base64::kStandard);
  }
}

// Takes what it shows from `budget_bytes`.
void SetShownValue(std::string_view value, size_t* budget_bytes, Json* shown) {
  size_t bytes = std::min({value.size(), kShownValueBytesMax, *budget_bytes});
  *budget_bytes -= bytes;
  if (bytes < value.size()) {
    (*shown)["value_truncated"] = true;
    // Text that ends in half a character would be shown as binary.
    for (int i = 0; i < 3 && bytes > 0 && (static_cast<uint8_t>(value[bytes]) & 0xc0) == 0x80;
         ++i) {
      --bytes;
    }
  }
  SetBytesInJson("value", value.substr(0, bytes), shown);
}

// Of a record that is there, with the values of strings.
Json Describe(const lattice::Record& record, std::string_view encoded, WallTime now) {
  const bool has_parts = types::HasParts(record);
  const types::Elements key(record, now);
  Json context = Json::array();
  for (const lattice::Interval& interval : record.context().intervals()) {
    context.push_back(
        {{"actor", interval.actor.ToHex()}, {"after", interval.after}, {"last", interval.last}});
  }
  Json siblings = Json::array();
  size_t budget_bytes = kShownValuesBytesMax;
  size_t notes = 0;  // which show in the expiries of the values
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (siblings.size() == kDescribedMax) break;
    if (!has_parts && types::IsNoteField(sibling.field)) {
      ++notes;
      continue;
    }
    Json shown = DotOf(sibling.dot.actor, sibling.dot.counter);
    shown["time_ms"] = Milliseconds(sibling.timestamp.wall());
    const WallTime until =
        types::IsString(sibling) ? types::ExpiryOfString(record, &sibling) : sibling.expires_at;
    if (until != lattice::Sibling::kNever) shown["expires_at_ms"] = Milliseconds(until);
    shown["bytes"] = sibling.value.size();
    if (types::IsString(sibling)) SetShownValue(sibling.value, &budget_bytes, &shown);
    if (has_parts) SetField(sibling, key.type(), &shown);
    siblings.push_back(std::move(shown));
  }
  const Digest digest = storage::RecordDigest(encoded);
  const size_t left_out = record.siblings().size() - siblings.size() - notes;
  Json described = {{"digest", IdToHex(digest.high, digest.low)},
                    {"bytes", encoded.size()},
                    {"context", std::move(context)},
                    {"siblings", std::move(siblings)}};
  if (left_out > 0) described["siblings_left_out"] = left_out;
  if (has_parts) {
    described["type"] = types::NameOf(key.type());
    described["elements"] = key.size();
    if (types::ChunkLevels(record.context()) > 0) described["has_chunks"] = true;
  }
  return described;
}

// null where there is no row; an object with the member `error` where it cannot be trusted.
Result<Json> ReadRow(storage::Engine* engine, storage::Space space, const std::string& key,
                     WallTime now) {
  std::string row;
  const auto presence = engine->Get(space, key, storage::Tier::kDisk, &row);
  if (!presence) return std::unexpected(presence.error());
  if (*presence == storage::Presence::kAbsent) return Json();
  if (const auto unsealed = storage::UnsealRecord(key, &row); !unsealed) {
    return Json{{"error", unsealed.error().text}};
  }
  if (space == storage::Space::kHints && storage::IsHintNote(row)) return Json();
  const auto record = storage::DecodeRecord(row);
  if (!record) return Json{{"error", record.error().text}};
  return Describe(*record, row, now);
}

// nullopt: it is not there.
Result<std::optional<std::string>> BytesOf(const Json& arguments, const char* name) {
  const auto found = arguments.find(name);
  if (found == arguments.end()) return std::nullopt;
  if (found->is_string()) {
    if (auto bytes = DecodeBase64(found->get<std::string>(), Base64::kStandard)) return bytes;
  }
  return Fail(Code::kInvalidArgument, fmt::format("{} must be bytes in Base64", name));
}

}  // namespace

AdminAnswer ShowKey(storage::Engine* engine, const LookSubject& subject, const Json& arguments) {
  const auto bucket = BytesOf(arguments, "bucket_base64");
  if (!bucket) return std::unexpected(bucket.error());
  const auto key = BytesOf(arguments, "key_base64");
  if (!key) return std::unexpected(key.error());
  if (!*bucket || !*key) {
    return Fail(Code::kInvalidArgument, "bucket_base64 and key_base64 must be given");
  }
  if (Status ok = CheckKey(**bucket, **key); !ok) return std::unexpected(ok.error());
  const std::string encoded = storage::EncodeKey(
      {.token = ring::TokenOf(**bucket, **key).value, .bucket = **bucket, .key = **key});
  const auto record = ReadRow(engine, storage::Space::kData, encoded, subject.now);
  if (!record) return std::unexpected(record.error());
  Json hints = Json::array();
  for (const NodeId owner : subject.hint_owners) {
    const auto hint = ReadRow(engine, storage::Space::kHints,
                              storage::EncodeHintKey(owner, encoded), subject.now);
    if (!hint) return std::unexpected(hint.error());
    if (!hint->is_null()) hints.push_back({{"owner", owner.ToHex()}, {"record", *hint}});
  }
  Json writers = Json::object();
  for (const auto& [actor, name] : subject.writers) writers[actor.ToHex()] = name;
  Json shown = {{"n", subject.buckets.Find(**bucket).n},
                {"record", *record},
                {"hints", std::move(hints)},
                {"actor", subject.actor.ToHex()},
                {"writers", std::move(writers)}};
  if (!insight::WantsValues(arguments)) insight::RemoveValues(&shown);
  return shown;
}

AdminAnswer PageOfSiblings(storage::Engine* engine, const LookSubject& subject,
                           const Json& arguments) {
  const auto least = NumberWithin(arguments, "least", 1, kSiblingsLeastMax);
  if (!least) return std::unexpected(least.error());
  const auto bucket = BytesOf(arguments, "bucket_base64");
  if (!bucket) return std::unexpected(bucket.error());
  const auto cursor = BytesOf(arguments, "cursor");
  if (!cursor) return std::unexpected(cursor.error());

  Json keys = Json::array();
  std::string next;
  size_t records = 0;
  size_t bytes = 0;
  const auto visit = [&](std::string_view place, std::string_view row) {
    if (records == kLookRecordsMax || bytes >= kLookBytesMax) {
      next = CursorBefore(place, bucket->value_or(""));
      return false;
    }
    ++records;
    bytes += place.size() + row.size();
    const auto key = storage::DecodeKey(place);
    if (!key || (*bucket && key->bucket != **bucket)) return true;
    std::string encoded(row);
    if (!storage::UnsealRecord(place, &encoded)) return true;  // a matter for repair
    const auto record = storage::DecodeRecord(encoded);
    if (!record) return true;
    // Elements, and what was added to a number, are nothing that somebody has to resolve.
    const auto siblings =
        std::ranges::count_if(record->siblings(), [&](const lattice::Sibling& each) {
          return types::IsString(each) && types::ExpiryOfString(*record, &each) > subject.now;
        });
    if (std::cmp_less(siblings, least->value_or(2))) return true;
    keys.push_back({{"bucket_base64", EncodeBase64(key->bucket, Base64::kStandard)},
                    {"key_base64", EncodeBase64(key->key, Base64::kStandard)},
                    {"siblings", siblings},
                    {"bytes", encoded.size()}});
    return true;
  };
  if (Status scanned =
          engine->Scan(storage::Space::kData, cursor->value_or(std::string()), {}, visit);
      !scanned) {
    return std::unexpected(scanned.error());
  }
  Json page = {{"records", records}, {"keys", std::move(keys)}};
  if (!next.empty()) page["cursor"] = EncodeBase64(next, Base64::kStandard);
  return page;
}

wire::AdminReply RunLook(storage::Engine* engine, const LookSubject& subject,
                         const wire::AdminRequest& request) {
  const auto arguments = AdminArgumentsOf(request);
  if (!arguments) return AdminReplyOf(request, std::unexpected(arguments.error()));
  const auto handler = FindAdminHandler<RowsHandler>(request.call);
  CHECK(handler != nullptr);
  return RunAdminCall(request, [&] { return handler(engine, subject, *arguments); });
}

}  // namespace eddy::server
