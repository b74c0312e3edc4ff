// Encodes one collection as an entry of an RDB file, a page at a time, for keys that are too large
// to read whole. The format states the number of elements before the elements, so the pager fails
// if the key changes meanwhile. A stream may still grow at its end.
//
//   while (!done()): run command() on the key, and pass its reply to Take
//
// No I/O and no clock. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/rdb/value.h"
#include "model/types/elements.h"
#include "model/types/reply.h"
#include "model/types/structures/stream_id.h"

namespace eddy::server {

class RdbPager {
 public:
  RdbPager(uint32_t database_index, std::string key, rdb::Writer format);

  const std::string& key() const { return key_; }
  bool done() const { return next_ == nullptr; }
  // As for RespSteps::Way::Command. Borrowed until the next call.
  std::vector<std::string_view> command() const { return {command_.begin(), command_.end()}; }
  // Returns the next bytes of the file. After an error the file is unusable.
  [[nodiscard]] Result<std::string> Take(std::string_view reply, WallTime now);
  // The reply was too large. False: the command cannot ask for less.
  [[nodiscard]] bool AskForLess();

 private:
  // A reply with the values that it holds. The keys and values of a map alternate.
  struct Value {
    types::ReplyValue value;
    std::vector<Value> items;

    // These two give a null value if there is none.
    const Value& At(size_t index) const;
    const Value& Field(std::string_view name) const;
    types::StreamId Id() const;
  };
  struct Consumer {
    int64_t seen_ms = 0;
    std::vector<types::StreamId> pending;
  };
  struct Group {
    std::string name;
    types::StreamId last;
    uint64_t read = UINT64_MAX;
    std::map<std::string, Consumer> consumers;
    std::string pending;  // encoded
    uint64_t pending_count = 0;
  };
  // Of one pass over the elements.
  struct Totals {
    uint64_t elements = 0;
    uint64_t stream_nodes = 0;
  };
  using Step = void (RdbPager::*)(const Value& reply);

  static Value ReadValue(types::ReplyReader* reader);
  void Ask(std::vector<std::string> command, Step next);
  void NoteChange();

  void TakeType(const Value& reply);
  void TakeExpiry(const Value& reply);
  void TakeFingerprint(const Value& reply);
  void TakeLength(const Value& reply);
  void TakeStreamInfo(const Value& reply);
  void BeginWriting();
  void AskPage();
  void TakeListPage(const Value& reply);
  void TakeScanPage(const Value& reply);
  void TakeFieldExpiries(const Value& reply);
  void TakeStreamPage(const Value& reply);
  void EndPage(bool is_last);
  void TakeLastFingerprint(const Value& reply);
  void EndStreamEntries();
  void AskPending();
  void TakePending(const Value& reply);

  const uint32_t database_index_;
  const std::string key_;
  const bool is_for_valkey_;

  std::vector<std::string> command_;
  Step next_ = nullptr;
  // During Take.
  std::string out_;
  Status status_;
  WallTime now_;
  size_t reply_bytes_ = 0;

  types::Type type_ = types::Type::kNone;
  int64_t expires_ms_ = -1;
  std::string fingerprint_;
  uint64_t length_ = 0;

  // A hash or stream takes a pass that only looks, because its header depends on the elements.
  bool writes_ = false;
  Totals looked_;
  Totals passed_;
  std::string cursor_;  // empty at the beginning
  size_t page_elements_ = 1;

  std::vector<std::string> fields_;  // of the page of a hash, and their values in turn
  int64_t first_field_expiry_ms_ = INT64_MAX;

  types::StreamId first_id_;
  types::StreamId passed_id_;
  types::StreamId last_id_;
  types::StreamId deleted_max_;
  uint64_t entries_added_ = 0;
  std::vector<Group> groups_;  // that are still to be written, from the back
};

}  // namespace eddy::server
