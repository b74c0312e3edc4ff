// What the members decide together beside the layouts, and all of them go by: names with values, as
// the properties of buckets. Each version follows from the one before by one order, and every
// member holds all of it, so whoever looks something up asks nobody; a change takes a vote
// (node/cluster/voting.h). What names and values mean is for those who use them. A value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "base/time.h"

namespace eddy::cluster {

struct SettingsChange {
  std::string name;
  std::optional<std::string> value;  // nullopt: it goes
  // Of the settings in which the value was changed last, as whoever wants this has seen it; 0:
  // there was none.
  uint64_t seen = 0;

  friend bool operator==(const SettingsChange&, const SettingsChange&) = default;
};

// Changes that are made together or not at all.
struct SettingsOrder {
  // Whether data moves for it: see Settings::kReplicasBeforeName.
  bool moves_data() const;
  // Whether it takes back the last such order: see Settings::kReplicasFromName.
  bool cancels_move() const;

  std::string id;  // no other order's
  std::string by;  // who wants it, and from where: for people
  WallTime at;
  std::vector<SettingsChange> changes;

  friend bool operator==(const SettingsOrder&, const SettingsOrder&) = default;
};

void AppendOrder(std::string* out, const SettingsOrder& order);
SettingsOrder ReadOrder(ByteReader* reader);

class Settings {
 public:
  struct Value {
    std::string text;
    uint64_t version = 0;  // in which it was changed last

    friend bool operator==(const Value&, const Value&) = default;
  };
  // An order that has made a version.
  struct Made {
    uint64_t version = 0;
    SettingsOrder order;

    friend bool operator==(const Made&, const Made&) = default;
  };

  // Every member holds them whole, and each change sends and writes them whole: with ten thousand
  // users some 2 MiB.
  static constexpr size_t kBytesMax = size_t{4} << 20;
  // Of the first format, and the only one that the versions of Eddy before the next one read.
  static constexpr size_t kFirstBytesMax = size_t{1} << 20;
  static constexpr uint8_t kFormatFirst = 1;
  static constexpr uint8_t kFormat = 2;
  // The value that is there once a bucket's number of replicas has changed: what it was before. By
  // changing it an order says that data moves: it counts from the next layout on, which the members
  // make for its sake.
  static constexpr std::string_view kReplicasBeforeName = "replicas_before";
  // Set together with that value by an order that restores all numbers to what it said: the first
  // layout of the cancelled change. Such an order need not wait until the data has moved.
  static constexpr std::string_view kReplicasFromName = "replicas_from";
  // The value that is there once a table has been created
  // (server/insight/settings/table_definition.h).
  // From then on members tell each other which version they have stored.
  static constexpr std::string_view kTableIdsName = "table_ids";
  // Of values in which tools keep their state, and which they update often. The history keeps only
  // the last update of each, so that it still shows what people have changed.
  static constexpr std::string_view kRecordPrefix = "record/";
  static constexpr size_t kMadeMax = 100;
  // Of the orders that are remembered, and never less than the last one.
  static constexpr size_t kMadeBytesMax = size_t{256} << 10;

  uint64_t version() const { return version_; }  // 0: nothing was ever decided
  const std::map<std::string, Value, std::less<>>& values() const { return values_; }
  const Value* Find(std::string_view name) const;
  // The last orders, oldest first.
  const std::deque<Made>& made() const { return made_; }
  bool HasMade(std::string_view order) const;

  // kConflict: somebody has changed one of these values since.
  Status Check(const SettingsOrder& order) const;
  // The next version, while this is the version of the newest layout. As Check; kTooLarge.
  Result<Settings> With(SettingsOrder order, uint64_t newest_layout = 0) const;

  // The layout from which on the present numbers of replicas count, and before which those did that
  // kReplicasBeforeName has. 0: they never changed.
  uint64_t replicas_since() const { return replicas_since_; }
  // In the layouts before this one the present numbers count too. 0: no change was cancelled.
  uint64_t replicas_from() const;
  // What makes an order the cancellation of the last change.
  SettingsChange CancelOfMove() const;

  // Which a reader must know: the least that they can be written in.
  uint8_t format() const;
  std::string Encode() const;
  static Result<Settings> Decode(std::string_view bytes);
  // Whether these bytes, which a member has proposed, are settings and not a layout.
  static bool AreMeantBy(std::string_view bytes);

  friend bool operator==(const Settings&, const Settings&) = default;

 private:
  uint64_t version_ = 0;
  std::map<std::string, Value, std::less<>> values_;
  std::deque<Made> made_;
  uint64_t replicas_since_ = 0;
};

}  // namespace eddy::cluster
