#include "server/api/dynamodb/tables/index_page.h"

#include <algorithm>
#include <iterator>

#include "model/tables/value.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::server {

std::string IndexPage::BoundOf(std::string_view key) const {
  return storage::OrderedBoundOf(ring::TokenOf(range_.bucket, key).value, range_.bucket, key);
}

bool IndexPage::Precedes(std::string_view key, std::string_view other) const {
  return order_(BoundOf(key), BoundOf(other));
}

void IndexPage::Add(std::string key, std::string item) {
  std::string bound = BoundOf(key);
  if (bound < range_.from || bound >= range_.end) return;
  held_bytes_ += tables::Value(item).StoredBytes();
  held_.emplace(std::move(bound), Placed{std::move(key), std::move(item)});
  // An item is not needed if those before it fill the page.
  while (held_bytes_ > bytes_max_) {
    const auto last = std::prev(held_.end());
    const size_t others = held_bytes_ - tables::Value(last->second.item).StoredBytes();
    if (others < bytes_max_) break;
    held_bytes_ = others;
    held_.erase(last);
  }
}

std::optional<IndexPage::Placed> IndexPage::Take(std::string_view reached) {
  if (held_.empty()) return std::nullopt;
  if (!reached.empty() && order_(BoundOf(reached), held_.begin()->first)) return std::nullopt;
  auto first = held_.extract(held_.begin());
  held_bytes_ -= tables::Value(first.mapped().item).StoredBytes();
  const auto place = std::ranges::upper_bound(taken_, first.key(), order_);
  first.mapped().rank = static_cast<size_t>(place - taken_.begin());
  taken_.insert(place, std::move(first.key()));
  return std::move(first.mapped());
}

}  // namespace eddy::server
