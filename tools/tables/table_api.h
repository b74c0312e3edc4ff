// A client of the members' DynamoDB API, with eddyctl's login and TLS options. It has
// one request under way at a time, and moves on to the next member when one fails. One thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "client/address.h"
#include "tools/ctl/command.h"
#include "tools/migrate/http_client.h"
#include "wire/hello.h"

namespace eddy::tools {

class TableApi {
 public:
  // Uses the members in the region of the node that gave `status`, beginning `first` members after
  // that node. Borrows `global`, and connects only when it sends.
  TableApi(const GlobalOptions& global, const wire::NodeStatus& status, size_t first = 0);
  // `addresses`: the HTTP ports of nodes that this process has started, which need no check.
  TableApi(const GlobalOptions& global, std::vector<client::Address> addresses, size_t first)
      : global_(&global), addresses_(std::move(addresses)), next_(first) {}
  [[nodiscard]] static Result<TableApi> Open(const GlobalOptions& global);

  // Requires a request that may be repeated. Its errors are those of Take.
  void Send(std::string_view operation, std::string_view body);
  // The answer's body. Repeats the request for three times GlobalOptions::timeout while the cluster
  // is unavailable. kInvalidArgument: the request is invalid. kConflict: its condition failed.
  // kUnsupported: there is no such table, or the node knows no tables. kDenied.
  [[nodiscard]] Result<std::string> Take();

  [[nodiscard]] Result<nlohmann::ordered_json> Call(std::string_view operation,
                                                    const nlohmann::ordered_json& request);
  // The member `Table` of DescribeTable's answer.
  [[nodiscard]] Result<nlohmann::ordered_json> Describe(const std::string& table);
  [[nodiscard]] Result<std::vector<std::string>> TableNames();
  // Runs a Query or a Scan through all its pages, or until `take` returns false. Items are in
  // DynamoDB's JSON.
  [[nodiscard]] Status ForEachItem(std::string_view operation, nlohmann::ordered_json request,
                                   const std::function<bool(std::string_view item)>& take);

 private:
  Result<std::unique_ptr<HttpClient>> Connect() const;
  void Transmit();
  Result<std::string> Receive();

  const GlobalOptions* global_;
  // One of these two is empty.
  std::vector<wire::MemberStatus> members_;
  std::vector<client::Address> addresses_;
  size_t next_;  // counts round them
  std::unique_ptr<HttpClient> http_;
  Error unreachable_{Code::kUnavailable, {}};  // why a request has found no http_
  // Of the current request.
  std::string operation_;
  std::string body_;
};

// The global indexes and then the local ones, of what TableApi::Describe returns.
std::vector<nlohmann::ordered_json> IndexesOf(const nlohmann::ordered_json& description);

}  // namespace eddy::tools
