// Orders the items of one page of an index. An entry only says which item to read. The item goes
// where its present index key puts it, so one that has moved since the listing still shows. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/dynamodb/tables/row_range.h"

namespace eddy::server {

// Keys are those of entries, without their stamps.
class IndexPage {
 public:
  struct Placed {
    std::string key;
    std::string item;
    size_t rank = 0;  // how many of the items that were taken before precede it
  };

  // `range`: what the page may cover. It ends with the item that reaches `bytes_max`.
  IndexPage(RowRange range, size_t bytes_max) : range_(std::move(range)), bytes_max_(bytes_max) {}

  // Holds the item until the listing reaches its key. Ignores one outside the range.
  void Add(std::string key, std::string item);
  // The first item that is held, unless it comes after `reached`. Empty: the listing has ended.
  std::optional<Placed> Take(std::string_view reached);
  bool Precedes(std::string_view key, std::string_view other) const;
  size_t held_bytes() const { return held_bytes_; }

 private:
  struct Order {
    bool operator()(const std::string& a, const std::string& b) const {
      return descends ? b < a : a < b;
    }
    bool descends;
  };

  std::string BoundOf(std::string_view key) const;

  const RowRange range_;
  const size_t bytes_max_;
  const Order order_{range_.descends};
  std::map<std::string, Placed, Order> held_{order_};  // by bound
  size_t held_bytes_ = 0;
  std::vector<std::string> taken_;  // bounds, in order
};

}  // namespace eddy::server
