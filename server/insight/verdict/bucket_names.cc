#include "server/insight/verdict/bucket_names.h"

#include <algorithm>
#include <cctype>
#include <string_view>
#include <tuple>

#include <fmt/format.h>

#include "base/text/figures.h"

namespace eddy::insight {

std::string SayBuckets(std::vector<std::string> names, size_t count) {
  constexpr size_t kBucketNamesShownMax = 5;
  if (names.empty()) return fmt::format("{} bucket{}", count, count == 1 ? "" : "s");
  const bool has_defaults = std::erase(names, "") > 0;
  // The numbered Redis databases exist whether they are used or not, so they come last.
  std::ranges::sort(names, {}, [](const std::string& name) {
    const bool is_database = name.starts_with("redis:");
    return std::tuple(is_database, is_database ? name.size() : 0, std::string_view(name));
  });
  const size_t named = names.size();
  names.resize(std::min(named, kBucketNamesShownMax));
  for (std::string& name : names) name = Quoted(name);
  if (named > names.size()) names.push_back(fmt::format("{} more", named - names.size()));
  if (named > 0) names.front().insert(0, named == 1 ? "bucket " : "buckets ");
  if (has_defaults) names.emplace_back("all buckets without properties of their own");
  return Listed(names);
}

std::string AsSentence(std::string text) {
  text.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(text.front())));
  return text + ".";
}

}  // namespace eddy::insight
