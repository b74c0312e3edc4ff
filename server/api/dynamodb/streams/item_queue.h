// Items in which events have been seen, each once, in the order of their arrival. It drops what it
// has no room for, because replicas report an item again for as long as it has events. Pure.
//
//   report = (key(bytes) row_bytes(varint) is_overdue(1 byte))*
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace eddy::server {

struct MarkedItem {
  std::string key;
  size_t row_bytes = 0;
  bool is_overdue = false;  // its events have waited for a second or more
};

class ItemQueue {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;

  ItemQueue() = default;
  ItemQueue(const ItemQueue&) = delete;
  ItemQueue& operator=(const ItemQueue&) = delete;

  bool empty() const { return order_.empty(); }
  size_t size() const { return order_.size(); }
  void Push(MarkedItem item);
  // Requires an item.
  MarkedItem Pop();

  void PushReport(std::string_view report);
  // Removes as many items as one report takes.
  std::string PopReport();

 private:
  struct Facts {
    size_t row_bytes = 0;
    bool is_overdue = false;
  };
  using Items = std::map<std::string, Facts, std::less<>>;

  Items items_;
  std::deque<Items::iterator> order_;
  size_t bytes_ = 0;
};

}  // namespace eddy::server
