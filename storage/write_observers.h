// Who hears of a store's writes as they are staged: the change log, and the service of tables. An
// observer must not call the store. On the store's thread.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "storage/buffered_rows.h"
#include "storage/features/change_log.h"
#include "storage/features/event_marks.h"
#include "storage/verb.h"

namespace eddy::storage {

class WriteObservers {
 public:
  using RowObserver = std::function<void(std::string_view key, std::string_view record)>;
  using EventObserver =
      std::function<void(std::string_view key, const WaitingEvents* events, bool is_leader)>;

  struct TableRowChange {
    std::string_view before;
    std::string_view after;
    bool is_before_unknown = false;  // the stored row cannot be read
    bool is_reported = true;         // false for a promise or a removal
  };

  // `changes` may be null, and must outlive this object.
  explicit WriteObservers(ChangeLog* changes) : changes_(changes) {}

  void ReportTableRowsTo(RowObserver observer) { table_rows_ = std::move(observer); }
  void ReportEventsTo(EventObserver observer) { events_ = std::move(observer); }

  void NoteChange(std::string_view key) const {
    if (changes_ != nullptr) changes_->Note(key);
  }
  // Before the verb changes a row of a table. Also stages the row's mark in `rows` if its first
  // event comes or its last one goes (storage/features/event_marks.h).
  void NoteTableRow(const StoreVerb& verb, const TableRowChange& change, BufferedRows* rows) const;

 private:
  ChangeLog* const changes_;
  RowObserver table_rows_;  // null: nobody asks
  EventObserver events_;    // likewise
};

}  // namespace eddy::storage
