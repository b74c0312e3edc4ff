#include "server/insight/collection_json.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/base64.h"
#include "base/text.h"
#include "model/types/number.h"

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

}  // namespace

bool IsText(std::string_view bytes) {
  return IsUtf8(bytes) && std::ranges::none_of(bytes, [](char c) {
           return static_cast<unsigned char>(c) < 0x20 && c != '\n' && c != '\r' && c != '\t';
         });
}

Json ToJson(const types::Collection& collection, HashAs hash) {
  using enum types::Type;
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
