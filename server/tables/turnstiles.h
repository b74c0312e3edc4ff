// Lets tasks pass one at a time for each name, in the order of their arrival. Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "server/tables/table_context.h"

namespace eddy::server {

class Turnstiles {
  struct Lines;

 public:
  // The next task passes when this is destroyed, also by a cancellation.
  class Turn {
   public:
    Turn(std::weak_ptr<Lines> lines, std::string name)
        : lines_(std::move(lines)), name_(std::move(name)) {}
    Turn(Turn&& other) noexcept = default;
    Turn& operator=(Turn&&) = delete;
    ~Turn();

   private:
    std::weak_ptr<Lines> lines_;
    std::string name_;
  };

  explicit Turnstiles(const TableContext* context)
      : lines_(std::make_shared<Lines>(Lines{.context = context})) {}

  Future<Turn> Enter(const std::string& name);
  bool IsTaken(std::string_view name) const { return lines_->waiting.contains(name); }

 private:
  struct Lines {
    const TableContext* context = nullptr;
    // A name is listed while somebody has its turn.
    std::map<std::string, std::deque<std::function<void(Turn)>>, std::less<>> waiting = {};
    std::deque<std::string> ended = {};  // turns that are being passed on
  };

  std::shared_ptr<Lines> lines_;
};

}  // namespace eddy::server
