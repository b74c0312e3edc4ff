#include "storage/write_observers.h"

#include <optional>
#include <variant>

namespace eddy::storage {

void WriteObservers::NoteTableRow(const StoreVerb& verb, const TableRowChange& change,
                                  BufferedRows* rows) const {
  const std::string_view key = verb.key;
  if (table_rows_ && change.is_reported) table_rows_(key, change.after);
  const std::optional<WaitingEvents> events = EventsIn(key, change.after);
  const bool had_events = EventsIn(key, change.before).has_value();
  if (!events && !had_events && !change.is_before_unknown) return;
  if (events.has_value() != had_events || change.is_before_unknown) {
    Write mark = MarkWrite(key, events.has_value());
    rows->StageMeta(std::move(mark.key), std::move(mark.value));
  }
  const bool is_leader = std::holds_alternative<EditVerb>(verb.action) || StoresDraft(verb);
  if (events_) events_(key, events ? &*events : nullptr, is_leader);
}

}  // namespace eddy::storage
