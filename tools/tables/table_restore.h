// The tables of a restore. A table that the cluster lacks is created under a new id, so its items
// go to another hidden bucket than they came from. Index entries and streams are not restored: in a
// table that has any, the nodes write each item like a client's. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/command.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

// Empty if DynamoDB's API takes the name.
std::string WrongWithTableName(const std::string& name);

struct TableScope {
  std::string table = {};   // not empty: only this one
  std::string as = {};      // its name in the cluster, if that is another
  std::string bucket = {};  // not empty: only the tables with this parent
};

class TableRestore {
 public:
  struct Refusal {
    std::string table;  // as the backup names it
    std::string why;
    bool needs_other_name = false;
  };

  // Borrows `global`. kInvalidArgument if the backup lacks the table that is named.
  [[nodiscard]] static Result<TableRestore> Choose(const GlobalOptions& global,
                                                   const SettingValues& backup,
                                                   const TableScope& scope);
  // As the backup defines them, by their names in the cluster.
  const TablesByName& tables() const { return tables_; }

  // Moves those that cannot be restored from tables() to refused().
  void Plan(const SettingValues& cluster, const SettingsPlan& settings);
  void RefuseAll(const std::string& why);
  const std::vector<Refusal>& refused() const { return refused_; }
  // Whether this hidden bucket of the backup holds the items of a table that was chosen.
  bool IsChosen(std::string_view saved) const { return chosen_.contains(saved); }
  // How the cluster's tables will differ from the backup's, one sentence each.
  const std::vector<std::string>& warnings() const { return warnings_; }
  // Whether a table that the cluster has already has indexes that lack the restored items until
  // they are rebuilt.
  // The names of those that the cluster lacks.
  const std::set<std::string>& missing() const { return missing_; }
  // As RestoreOptions::imported_tables.
  const std::set<std::string, std::less<>>& imported() const { return imported_; }

  [[nodiscard]] Status CreateMissing();
  // Where the rows of one of the backup's hidden buckets go. Null: nowhere, or to a table that
  // CreateMissing has yet to create.
  const std::string* BucketFor(std::string_view saved) const;
  // Has the nodes rebuild the indexes that may lack entries, after a loss.
  [[nodiscard]] Status BeginRebuilds();
  // Ends when those are complete; otherwise as WaitForIndexes.
  [[nodiscard]] Status AwaitRebuilds() const;
  std::vector<std::string> Names() const;

 private:
  explicit TableRestore(const GlobalOptions& global) : global_(&global) {}

  // `there`: null if the table is to be created.
  void NoteDifferences(const std::string& name, const insight::Table* there);

  const GlobalOptions* global_;
  TablesByName tables_;
  // Restored items carry stamps of the backup's index ids, so no new index may have one of those.
  uint64_t id_min_ = 0;
  std::vector<Refusal> refused_;
  std::set<std::string, std::less<>> chosen_;
  std::vector<std::string> warnings_;
  std::set<std::string> missing_;
  std::set<std::string, std::less<>> imported_;
  std::vector<std::string> rebuilt_;
  std::map<std::string, std::string, std::less<>> buckets_;
};

}  // namespace eddy::tools
