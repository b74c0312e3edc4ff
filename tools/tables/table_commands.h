// The commands of eddyctl that concern tables.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

void AddTableCommands(Verb app);         // table ..
void AddTableExportCommand(Verb table);  // table export
void AddTableImportCommand(Verb table);  // table import
void AddTableTailCommand(Verb table);    // table tail
void AddAccessKeyCommands(Verb user);    // user key ..

// Lets a command that looks at one key take an item instead.
struct ItemOptions {
  std::string table;
  std::optional<std::string> sort;
  std::vector<std::string> key;  // set by ResolveKey: the partition key and the sort key as typed
};
// Declares --table, which it returns, and --sort.
Option AddItemOptions(Verb verb, Option bucket, ItemOptions* item);
// With --table, takes `key` for the partition key, and sets `bucket` and `key` to where the nodes
// store the item; otherwise --sort makes `key` the name of a row. Returns the key or the item in
// words.
[[nodiscard]] Result<std::string> ResolveKey(const GlobalOptions& global, ItemOptions* item,
                                             std::string* bucket, std::string* key);
// In DynamoDB's JSON; empty if there is no such item.
[[nodiscard]] Result<std::string> GetTableItem(const GlobalOptions& global,
                                               const std::string& table,
                                               const std::vector<std::string>& key);

}  // namespace eddy::tools
