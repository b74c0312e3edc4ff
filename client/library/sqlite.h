// As much of SQLite as a replica needs. Within a transaction nothing is done after the first
// failure, so a caller runs all of its statements and asks once. One thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "base/status.h"

struct sqlite3;
struct sqlite3_stmt;

namespace eddy::library {

class Sqlite {
 public:
  using Value = std::variant<int64_t, std::string_view>;
  // Good within the call that is given it.
  struct Row {
    int64_t Number(int column) const;
    std::string Bytes(int column) const;

    sqlite3_stmt* statement;
  };

  // Empty: in memory. What is wrong with the file the first transaction says. From then on nobody
  // else can have it: kBusy.
  explicit Sqlite(std::string path);

  // All that `work` runs is on disk afterwards, or nothing of it.
  [[nodiscard]] Status Transact(const std::function<void()>& work);
  // One statement, which outlives this, with values for ?1, ?2 and so on.
  void Run(std::string_view sql, std::initializer_list<Value> values = {},
           const std::function<void(Row)>& each = nullptr);

 private:
  struct Free {
    void operator()(sqlite3* database) const;
    void operator()(sqlite3_stmt* statement) const;
  };

  bool Went(int code);

  const std::string path_;
  std::unique_ptr<sqlite3, Free> database_;
  std::map<std::string_view, std::unique_ptr<sqlite3_stmt, Free>> statements_;
  Status status_;
};

}  // namespace eddy::library
