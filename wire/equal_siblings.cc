#include "wire/equal_siblings.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

namespace eddy::wire {

std::vector<DistinctValue> DistinctValues(std::span<const ShownSibling> siblings) {
  std::vector<DistinctValue> values;
  // By bytes and metadata, the place in `values`.
  std::map<std::pair<std::string_view, std::string_view>, size_t> known;
  for (size_t index = 0; index < siblings.size(); ++index) {
    const ShownSibling& sibling = siblings[index];
    const size_t place =
        sibling.left_out_bytes
            ? values.size()
            : known.try_emplace({sibling.value, sibling.metadata.WithoutStamp()}, values.size())
                  .first->second;
    if (place == values.size()) {
      values.push_back({index, sibling.expires_at});
      continue;
    }
    DistinctValue& value = values[place];
    const ShownSibling& other = siblings[value.index];
    if (std::tie(other.timestamp, other.dot) < std::tie(sibling.timestamp, sibling.dot)) {
      value.index = index;
    }
    value.expires_at = std::max(value.expires_at, sibling.expires_at);
  }
  std::ranges::sort(values, {}, &DistinctValue::index);
  return values;
}

void DropEqualSiblings(std::vector<ShownSibling>* siblings) {
  if (siblings->size() < 2) return;
  std::vector<ShownSibling> kept;
  for (const DistinctValue& value : DistinctValues(*siblings)) {
    kept.push_back(std::move((*siblings)[value.index]));
    kept.back().expires_at = value.expires_at;
  }
  *siblings = std::move(kept);
}

}  // namespace eddy::wire
