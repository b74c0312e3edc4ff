#include "server/insight/keys/collection_json.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/structures/number.h"
#include "model/types/structures/registers.h"
#include "model/types/structures/stream.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using Element = types::Collection::Element;

Json BytesJson(std::string_view bytes) {
  if (IsText(bytes)) return std::string(bytes);
  return {{"base64", EncodeBase64(bytes, Base64::kStandard)}};
}

Json ScoreJson(double score) {
  // Up to there every whole number is exact.
  constexpr double kWholeMax = 9007199254740992;
  if (!std::isfinite(score)) return types::FormatScore(score);
  const bool whole = std::trunc(score) == score && std::fabs(score) <= kWholeMax;
  if (whole && !(score == 0 && std::signbit(score))) return static_cast<int64_t>(score);
  return score;
}

Json PairJson(const Element& element, types::Type type) {
  Json pair = Json::array({BytesJson(element.name)});
  pair.push_back(type == types::Type::kSortedSet ? ScoreJson(element.score)
                                                 : BytesJson(element.value));
  if (element.expires_at != lattice::Sibling::kNever) {
    pair.push_back(element.expires_at.time_since_epoch().count());
  }
  return pair;
}

Json StreamEntryJson(const types::Stream::Entry& entry) {
  const auto words = UnpackWords(entry.element->value).value_or(std::vector<std::string_view>());
  Json fields = Json::array();
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    fields.push_back(Json::array({BytesJson(words[i]), BytesJson(words[i + 1])}));
  }
  return {{"id", types::TextOf(entry.id)}, {"fields", std::move(fields)}};
}

Json StreamJson(const types::Collection& collection) {
  // types::Stream reads the elements of a key, so they are put into an empty one.
  const lattice::Record empty;
  types::Elements key(empty, types::kScratchTerms);
  for (const Element& each : collection.elements)
    key.Set(types::Type::kStream, each.name, each.value);
  const types::Stream stream(&key);
  Json entries = Json::array();
  for (const types::Stream::Entry& entry : stream.Range({}))
    entries.push_back(StreamEntryJson(entry));
  Json groups = Json::array();
  for (const auto& [name, group] : stream.groups()) {
    groups.push_back({{"name", BytesJson(name)},
                      {"last_delivered_id", types::TextOf(group.last)},
                      {"consumers", group.consumers.size()},
                      {"pending", group.pending.size()}});
  }
  return {{"last_id", types::TextOf(stream.last())},
          {"entries", std::move(entries)},
          {"groups", std::move(groups)}};
}

Json HyperLogLogJson(const types::Collection& collection) {
  types::Registers registers;
  for (const Element& each : collection.elements) registers.Join(each.value);
  return {{"count", registers.Estimate()}};
}

}  // namespace

bool IsText(std::string_view bytes) {
  return IsUtf8(bytes) && std::ranges::none_of(bytes, [](char c) {
           return static_cast<unsigned char>(c) < 0x20 && c != '\n' && c != '\r' && c != '\t';
         });
}

Json ToJson(const types::Collection& collection, HashAs hash) {
  using enum types::Type;
  if (collection.type == kStream && hash == HashAs::kObject) return StreamJson(collection);
  if (collection.type == kHyperLogLog && hash == HashAs::kObject)
    return HyperLogLogJson(collection);
  const auto& elements = collection.elements;
  if (collection.type == kHash && hash == HashAs::kObject &&
      std::ranges::all_of(elements, [](const Element& each) { return IsText(each.name); })) {
    Json object = Json::object();
    // Names are distinct; to look each up among all before it would take for ever.
    Json::object_t::Container& members = object.get_ref<Json::object_t&>();
    for (const Element& each : elements) members.emplace_back(each.name, BytesJson(each.value));
    return object;
  }
  Json list = Json::array();
  for (const Element& each : elements) {
    if (collection.type == kHash || collection.type == kSortedSet || collection.type == kStream) {
      list.push_back(PairJson(each, collection.type));
    } else {
      list.push_back(BytesJson(collection.type == kSet ? each.name : each.value));
    }
  }
  return list;
}

}  // namespace eddy::insight
