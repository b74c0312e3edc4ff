#include "server/insight/keys/key_loads.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "base/text/base64.h"

namespace eddy::insight {

KeyLoads MergeKeyLoads(const std::vector<nlohmann::ordered_json>& answers) {
  KeyLoads loads;
  std::map<std::tuple<std::string, std::string, uint64_t>, KeyLoad> by_key;
  for (const auto& said : answers) {
    // A node that has just begun has not seen what a second brings.
    const double seconds = std::max(said.at("seconds").get<double>(), 1.0);
    loads.requests += said.at("requests").get<double>() / seconds;
    for (const auto& each : said.at("keys")) {
      const auto bytes = [&](const char* name) {
        return DecodeBase64(each.at(name).get<std::string>(), Base64::kStandard).value_or("");
      };
      KeyLoad& load = by_key[{bytes("bucket_base64"), bytes("key_base64"),
                              each.at("key_bytes").get<uint64_t>()}];
      load.reads += each.at("reads").get<double>() / seconds;
      load.writes += each.at("writes").get<double>() / seconds;
      load.bytes = std::max(load.bytes, each.at("bytes").get<uint64_t>());
    }
  }
  for (auto& [name, load] : by_key) {
    std::tie(load.bucket, load.key, load.key_bytes) = name;
    loads.keys.push_back(std::move(load));
  }
  std::ranges::stable_sort(loads.keys, std::greater(), &KeyLoad::requests);
  return loads;
}

}  // namespace eddy::insight
