#include "client/library/sqlite.h"

#include <utility>

#include <fmt/format.h>
#include <sqlite3.h>

namespace eddy::library {

void Sqlite::Free::operator()(sqlite3* database) const { sqlite3_close_v2(database); }
void Sqlite::Free::operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }

int64_t Sqlite::Row::Number(int column) const { return sqlite3_column_int64(statement, column); }

std::string Sqlite::Row::Bytes(int column) const {
  const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(statement, column));
  return {bytes, bytes + sqlite3_column_bytes(statement, column)};
}

Sqlite::Sqlite(std::string path) : path_(std::move(path)) {
  // Other names than these may mean something else to SQLite.
  const std::string name = path_.empty()            ? ":memory:"
                           : path_.starts_with('/') ? path_
                                                    : "./" + path_;
  sqlite3* database = nullptr;
  Went(sqlite3_open(name.c_str(), &database));
  database_.reset(database);
  Run("PRAGMA locking_mode = EXCLUSIVE");
}

bool Sqlite::Went(int code) {
  if (code == SQLITE_OK || code == SQLITE_DONE) return true;
  const auto fail = [&](Code ours, std::string_view next) {
    status_ = Fail(ours, fmt::format("{}: {}; {}", path_, sqlite3_errstr(code), next));
    return false;
  };
  switch (code) {
    case SQLITE_BUSY:
      return fail(Code::kBusy, "close it where it is open");
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
      return fail(Code::kCorruption, "give another path, and sync");
    default:
      return fail(Code::kIo,
                  "check that its directory exists, is writable and has free disk space");
  }
}

Status Sqlite::Transact(const std::function<void()>& work) {
  Run("BEGIN EXCLUSIVE");
  if (status_) work();
  Run("COMMIT");
  if (!status_) sqlite3_exec(database_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
  return std::exchange(status_, {});
}

void Sqlite::Run(std::string_view sql, std::initializer_list<Value> values,
                 const std::function<void(Row)>& each) {
  if (!status_) return;
  auto& kept = statements_[sql];
  sqlite3_stmt* statement = kept.get();
  if (statement == nullptr) {
    if (!Went(sqlite3_prepare_v2(database_.get(), sql.data(), static_cast<int>(sql.size()),
                                 &statement, nullptr)))
      return;
    kept.reset(statement);
  }
  for (int place = 1; const Value& value : values) {
    if (const auto* bytes = std::get_if<std::string_view>(&value)) {
      // A null pointer would be NULL.
      Went(sqlite3_bind_blob64(statement, place++, bytes->empty() ? "" : bytes->data(),
                               bytes->size(), SQLITE_STATIC));
    } else {
      Went(sqlite3_bind_int64(statement, place++, std::get<int64_t>(value)));
    }
  }
  int code = SQLITE_DONE;
  while (status_ && (code = sqlite3_step(statement)) == SQLITE_ROW) {
    if (each) each({statement});
  }
  if (status_) Went(code);
  sqlite3_reset(statement);
}

}  // namespace eddy::library
