// One item's part in a request, through all rounds of asking for entries and writing them.
#pragma once

#include <string>

#include "model/tables/item_command.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/dynamodb/tables/request_scope.h"

namespace eddy::server {

struct ItemPart {
  TableRef table;
  tables::ItemCommand command = {};
  std::string key = {};
  RequestScope scope = {};
  bool has_waited = false;  // for its turn at this node
};

}  // namespace eddy::server
