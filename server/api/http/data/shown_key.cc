#include "server/api/http/data/shown_key.h"

#include <utility>

#include "model/types/elements.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/key_version.h"
#include "server/insight/keys/metadata_json.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"
#include "wire/equal_siblings.h"
#include "wire/outline.h"

namespace eddy::server {

namespace {

// An object of ordered_json copies its members whenever it grows.
void ReserveMembers(nlohmann::ordered_json* object, size_t more) {
  if (object->is_null()) *object = nlohmann::ordered_json::object();
  object->get_ref<nlohmann::ordered_json::object_t&>().reserve(object->size() + more);
}

// Without `document`, it has no value.
nlohmann::ordered_json ShownSiblingObject(const wire::ShownSibling& sibling, WallTime expires_at,
                                          ReplyDocument* document) {
  constexpr size_t kMembersMax = 8;
  nlohmann::ordered_json object;
  ReserveMembers(&object, kMembersMax);
  object["dot"] = lattice::DotToText(sibling.dot);
  object["written_ms"] = sibling.timestamp.wall().time_since_epoch().count();
  object["bytes"] = sibling.left_out_bytes.value_or(sibling.value.size());
  if (expires_at != lattice::Sibling::kNever) {
    object["expires_at_ms"] = expires_at.time_since_epoch().count();
  }
  if (!sibling.metadata.empty()) insight::SetMetadata(sibling.metadata, &object);
  if (document != nullptr && !sibling.left_out_bytes) document->SetValue(sibling.value, &object);
  return object;
}

}  // namespace

void SetShownKey(const wire::ClientReply& reply, const ShownForm& form, WallTime now,
                 ReplyDocument* document, nlohmann::ordered_json* object) {
  constexpr size_t kMembersMax = 6;
  ReserveMembers(object, kMembersMax);
  (*object)["context"] = wire::ContextTokenToText(reply.context);
  if (std::string version = ShownVersionOf(reply, now); !version.empty()) {
    (*object)["version"] = std::move(version);
  }
  auto& siblings = (*object)["siblings"] = nlohmann::ordered_json::array();
  if (!form.with_values) document = nullptr;
  if (form.all || reply.siblings.size() == 1) {
    for (const wire::ShownSibling& sibling : reply.siblings) {
      siblings.push_back(ShownSiblingObject(sibling, sibling.expires_at, document));
    }
  } else {
    for (const wire::DistinctValue& value : wire::DistinctValues(reply.siblings)) {
      siblings.push_back(
          ShownSiblingObject(reply.siblings[value.index], value.expires_at, document));
    }
  }
  if (!form.with_values || !ShowsCollection(reply)) return;
  if (const auto collection = ShownCollection(reply, now)) {
    siblings.front()["type"] = types::NameOf(collection->type);
    siblings.front()["value"] = insight::ToJson(*collection);
  } else {
    siblings.clear();
  }
}

std::string ShownVersionOf(const wire::ClientReply& reply, WallTime now) {
  if (reply.is_outline) return wire::Outline::Decode(reply.result).version;
  const auto record =
      reply.result.empty() ? std::nullopt : std::optional(storage::DecodeRecord(reply.result));
  return insight::ShownVersion(reply, record && *record ? &**record : nullptr, now);
}

size_t ShownBytesOf(const wire::ClientReply& reply) {
  size_t bytes = reply.result.size();
  for (const wire::ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  return bytes;
}

bool ShowsCollection(const wire::ClientReply& reply) {
  return !reply.result.empty() && !reply.siblings.empty() &&
         reply.siblings.front().left_out_bytes.has_value();
}

std::optional<types::Collection> ShownCollection(const wire::ClientReply& reply, WallTime now) {
  const auto record = storage::DecodeRecord(reply.result);
  if (!record) return std::nullopt;
  const types::Elements key(*record, reply.ReadTimeOr(now));
  if (key.type() == types::Type::kNone || key.type() == types::Type::kString) return std::nullopt;
  return types::CollectionOf(key);
}

}  // namespace eddy::server
