// Lets tasks pass one at a time for each name, in the order of their arrival. Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/dynamodb/tables/table_context.h"

namespace eddy::server {

struct TableTransaction;

class Turnstiles {
  struct Queues;

 public:
  // The next task passes when this is destroyed, also by a cancellation.
  class Turn {
   public:
    Turn(std::weak_ptr<Queues> queues, std::string name)
        : queues_(std::move(queues)), name_(std::move(name)) {}
    Turn(Turn&& other) noexcept = default;
    Turn& operator=(Turn&&) = delete;
    ~Turn();

   private:
    std::weak_ptr<Queues> queues_;
    std::string name_;
  };

  explicit Turnstiles(const TableContext* context)
      : queues_(std::make_shared<Queues>(Queues{.context = context})) {}

  Future<Turn> Enter(const std::string& name, std::weak_ptr<TableTransaction> transaction = {});
  // The first of those that wait, in order. None of them resumes before the present turn ends.
  std::vector<std::shared_ptr<TableTransaction>> WaitingTransactions(std::string_view name) const;
  bool IsTaken(std::string_view name) const { return queues_->waiting.contains(name); }

 private:
  struct Waiter {
    std::function<void(Turn)> resume;
    std::weak_ptr<TableTransaction> transaction;
  };
  struct Queues {
    const TableContext* context = nullptr;
    // A name is listed while somebody has its turn.
    std::map<std::string, std::deque<Waiter>, std::less<>> waiting = {};
    std::deque<std::string> ended = {};  // turns that are being passed on
  };

  std::shared_ptr<Queues> queues_;
};

}  // namespace eddy::server
