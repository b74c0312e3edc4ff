#include "tests/simulator/tables/stream_history.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>

#include <fmt/core.h>

#include "tests/simulator/tables/table_items.h"

namespace eddy::sim {

namespace {

using RecordKind = tables::StreamRecord::Kind;

ItemState StateOfImage(const std::string& image) { return StateOf(tables::Value(image)); }

class StreamJudge {
 public:
  StreamJudge(const ItemInStream& stream, const std::vector<ItemOperation>& history)
      : stream_(stream) {
    for (const ItemOperation& operation : history) {
      if (operation.Changes()) writes_.emplace(operation.number, &operation);
    }
  }

  std::string CheckRecords() const {
    std::set<uint64_t> shown;
    for (const tables::StreamRecord& record : stream_.records) {
      const ItemState after = StateOfImage(record.new_image);
      if (after.writer != 0 && !writes_.contains(after.writer)) {
        return fmt::format("no-ghost: a record shows {}, which was refused", Describe(after));
      }
      if (after.writer != 0 && !shown.insert(after.writer).second) {
        return fmt::format("exact: two records show {}", Describe(after));
      }
      if (std::string wrong = CheckKind(record); !wrong.empty()) return wrong;
    }
    for (const auto& [number, write] : writes_) {
      if (write->kind == ItemOperation::Kind::kDelete || shown.contains(number)) continue;
      if (IsPromised(*write)) return fmt::format("exact: no record shows {}", Describe(*write));
    }
    return {};
  }

  // Goes back from the end for as long as each record leads to the next.
  std::string CheckReplay() const {
    const auto& records = stream_.records;
    const auto is_promised = [this](const tables::StreamRecord& record) {
      const ItemOperation* const write = WriteOfRecord(record);
      return write != nullptr && IsPromised(*write);
    };
    auto record = records.rbegin();
    if (!stream_.now) record = std::find_if(record, records.rend(), is_promised);
    std::optional<ItemState> state;  // before the last record that was passed; nullopt: unknown
    if (stream_.now) state = StateOfImage(*stream_.now);
    bool meets_snapshot = !stream_.snapshot;
    for (;; ++record) {
      meets_snapshot = meets_snapshot || !state || *state == StateOfImage(*stream_.snapshot);
      if (record == records.rend() || (state && *state != StateOfImage(record->new_image))) break;
      state = StateBefore(*record);
    }
    if (meets_snapshot && std::none_of(record, records.rend(), is_promised)) return {};
    return fmt::format("replay: no record leads to {}", Describe(state.value_or(ItemState())));
  }

 private:
  bool IsPromised(const ItemOperation& write) const {
    return write.outcome == ItemOperation::Outcome::kDone && write.began >= stream_.complete_from &&
           write.ended <= stream_.complete_until;
  }

  const ItemOperation* WriteOfRecord(const tables::StreamRecord& record) const {
    const auto write = writes_.find(StateOfImage(record.new_image).writer);
    return write == writes_.end() ? nullptr : write->second;
  }

  std::optional<ItemState> StateBefore(const tables::StreamRecord& record) const {
    if (HasOldImage(stream_.view) || record.kind == RecordKind::kInsert) {
      return StateOfImage(record.old_image);
    }
    const ItemOperation* const write = WriteOfRecord(record);
    return write == nullptr ? std::nullopt : write->found;
  }

  std::string CheckKind(const tables::StreamRecord& record) const {
    const bool has_old = HasOldImage(stream_.view) && record.kind != RecordKind::kInsert;
    if (record.new_image.empty() != (record.kind == RecordKind::kRemove) ||
        record.old_image.empty() == has_old ||
        (record.is_expiry && record.kind != RecordKind::kRemove)) {
      return "exact: a record's kind does not fit its images";
    }
    if (record.kind != RecordKind::kRemove || !has_old) return {};
    const ItemState before = StateOfImage(record.old_image);
    const auto may_have_deleted = [&](const auto& each) {
      const ItemOperation& write = *each.second;
      return write.kind == ItemOperation::Kind::kDelete && write.found.value_or(before) == before;
    };
    if (record.is_expiry ? before.life == ItemState::Life::kExpired
                         : std::ranges::any_of(writes_, may_have_deleted)) {
      return {};
    }
    return fmt::format("no-ghost: a record says that {} deleted {}",
                       record.is_expiry ? "TTL" : "a client", Describe(before));
  }

  const ItemInStream& stream_;
  std::map<uint64_t, const ItemOperation*> writes_;  // by number
};

}  // namespace

std::string CheckItemInStream(const ItemInStream& stream,
                              const std::vector<ItemOperation>& history) {
  const StreamJudge judge(stream, history);
  const std::string wrong = judge.CheckRecords();
  return wrong.empty() ? judge.CheckReplay() : wrong;
}

}  // namespace eddy::sim
