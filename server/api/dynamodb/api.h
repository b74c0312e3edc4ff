// DynamoDB's API on the tables of one process (docs/develop/tables.md). It knows no socket. A
// request is authenticated, allowed, parsed, checked and run, in this order. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "server/api/dynamodb/request.h"

namespace eddy::server {
class Authority;
class Front;
class TableService;
}  // namespace eddy::server

namespace eddy::dynamodb {

// Whether ACL rules may name it: "dynamodb", or "dynamodb|getitem" and the like.
bool IsCommandName(std::string_view name);

class Api {
 public:
  // All outlive the API.
  struct Parts {
    server::TableService* tables = nullptr;
    server::Front* front = nullptr;          // for the time, and the age of requests
    server::Authority* authority = nullptr;  // null: everybody may do everything
  };

  explicit Api(Parts parts);
  // Cancels the requests that still run.
  ~Api();

  // `done` is called once, perhaps from inside. A request runs to its end even if its client has
  // left, so that a write removes the index entries that it has replaced.
  using Done = std::move_only_function<void(Reply)>;
  void Handle(const Request& request, Done done);

  // Of the requests since the start; it leaves out what has not happened.
  using Count = std::function<void(std::string_view operation, std::string_view outcome, uint64_t)>;
  void ForEachCount(const Count& count) const;

 private:
  class State;
  const std::unique_ptr<State> state_;
};

}  // namespace eddy::dynamodb
