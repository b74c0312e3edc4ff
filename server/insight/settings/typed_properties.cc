#include "server/insight/settings/typed_properties.h"

#include <fmt/format.h>

#include "base/text/figures.h"
#include "base/text/size_text.h"
#include "wire/named_quorum.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

Result<Json> WithProperties(Json properties, const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("'{}' is not KEY=VALUE, such as r=1 or conflict=lww", word));
    }
    const std::string key = word.substr(0, equals);
    const std::string text = word.substr(equals + 1);
    if (text.empty()) {
      properties.erase(key);
      continue;
    }
    const bool is_nested = text.find_first_of("[{") != std::string::npos;
    const Json value = is_nested ? Json() : Json::parse(text, nullptr, false);
    properties[key] = value.is_number() || value.is_boolean() ? value : Json(text);
    if (key == "bytes_max" && !value.is_number()) {
      if (const auto bytes = ParseTypedSize(text)) properties[key] = SizeForNodes(*bytes);
    }
  }
  return properties;
}

std::vector<std::string> ReplaceQuorumNames(uint8_t n, Json* properties) {
  std::vector<std::string> notes;
  for (const char* property : kQuorumProperties) {
    if (!properties->contains(property) || !properties->at(property).is_string()) continue;
    const auto name = properties->at(property).get<std::string>();
    const auto size = wire::ParseQuorumSize(name);
    if (!size) continue;  // settings.change says what is wrong with it
    const uint8_t number = wire::ResolveQuorumSize(*size, n);
    (*properties)[property] = number;
    if (!wire::IsNamedQuorum(*size)) continue;
    notes.push_back(
        fmt::format("{0}={1} is stored as {0}={2}, for n={3}: set it again if you change n.",
                    property, name, number, n));
  }
  return notes;
}

std::vector<std::string> SayLaterLosses(const Json& before, const Json& after) {
  constexpr uint64_t kSmallLimitBytes = uint64_t{1} << 20;
  std::vector<std::string> notes;
  const auto new_number = [&](const char* key) {
    const Json value = after.value(key, Json());
    const bool is_new = value.is_number_unsigned() && value != before.value(key, Json());
    return is_new ? value.get<uint64_t>() : 0;
  };
  if (const uint64_t limit = new_number("bytes_max"); limit > 0 && limit < kSmallLimitBytes) {
    notes.push_back(
        fmt::format("bytes_max has no unit, so keys are evicted above {}.", FormatBytes(limit)));
  }
  if (const uint64_t ttl_ms = new_number("ttl_ms"); ttl_ms > 0) {
    notes.push_back(fmt::format("Values that are written from now on expire after {}.",
                                ttl_ms < 10'000 ? fmt::format("{} ms", FormatCount(ttl_ms))
                                                : FormatSeconds(ttl_ms / 1000)));
  }
  return notes;
}

}  // namespace eddy::insight
