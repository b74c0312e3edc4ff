// Tables under Eddy's own routes, which only read them (docs/develop/tables.md). Pure functions.
//
//   GET /kv/table:NAME/PARTITION/SORT   an item; it becomes a GetItem
//   GET /kv/table:NAME/PARTITION        a range, by from, to, reverse, after and limit: a Query
//   GET /changes/table:NAME             events with items (server/api/http/http_changes.h)
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "server/api/dynamodb/request.h"
#include "server/api/http/http_message.h"
#include "server/insight/settings/table_definition.h"
#include "wire/client_message.h"

namespace eddy::server {

// Of the paths above; nullopt for any other.
std::optional<std::string> TableNameIn(std::string_view path);

// A request of DynamoDB's API.
struct ItemsCall {
  std::string_view operation;
  std::string body;
};
// The call for a path under /kv/, or the refusal of what is wrong with it.
std::expected<ItemsCall, HttpReply> ReadItemsCall(const HttpRequest& request,
                                                  const insight::Table& table);
// With the statuses and errors of the other routes under /kv/.
HttpReply ItemsReply(dynamodb::Reply reply);

// The JSON of a change: the item's key, and the item or null. `reply`: to a read of the key.
std::string ItemEventData(const insight::Table& table, std::string_view key,
                          const wire::ClientReply& reply);

}  // namespace eddy::server
