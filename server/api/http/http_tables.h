// Tables on the HTTP port: DynamoDB's API (server/api/dynamodb/api.h), reads under /kv/, and
// metrics. Loop thread only.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/api/dynamodb/api.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

// Also for a call of STS, which tools send to the same endpoint.
bool IsDynamoDbRequest(const HttpRequest& request);
// In the form that SDKs show: the request's Host is unknown (421), or its Origin not listed (403).
HttpReply RefuseDynamoDbRequest(const HttpRequest& request, int status);

class HttpTables {
 public:
  explicit HttpTables(dynamodb::Api::Parts parts) : parts_(parts), api_(parts) {}

  // `login`: as in dynamodb::Request. `done` is called at most once, perhaps from inside.
  using Done = std::move_only_function<void(const HttpReply&)>;
  void Handle(const HttpRequest& request, Result<std::string> login, std::string_view from,
              Done done);

  // The table that a path under /kv/ or /changes/ names. Null: it names a bucket.
  TableRef TableIn(std::string_view path) const;
  const Catalogue& catalogue() const;
  // Answers a request under /kv/ (server/api/http/http_items.h), as Handle does.
  void Read(const HttpRequest& request, const insight::Table& table, std::string user,
            std::string_view from, Done done);

  // Families for the end of /metrics.
  std::string Metrics(bool with_names) const;
  // Whether it names one of the cluster's access keys, so that Handle checks its signature.
  bool IsSigned(const HttpRequest& request) const;

 private:
  const dynamodb::Api::Parts parts_;
  dynamodb::Api api_;
};

}  // namespace eddy::server
