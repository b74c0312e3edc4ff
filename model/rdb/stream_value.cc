#include "model/rdb/stream_value.h"

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/random.h"
#include "model/rdb/gathered.h"
#include "model/rdb/packed.h"
#include "model/types/elements.h"
#include "model/types/structures/number.h"
#include "model/types/structures/stream.h"

namespace eddy::rdb {

namespace {

using types::Stream;
using types::StreamId;

constexpr uint8_t kWithCounts = 19;       // how many entries were ever added and read
constexpr uint8_t kWithActiveTimes = 21;  // when a consumer was given something
constexpr uint8_t kWithProducers = 26;    // who has added what under a name of his own
constexpr uint8_t kWithReleased = 27;     // pending entries that XNACK took from their consumer
constexpr size_t kIdBytes = 16;

class StreamReader {
 public:
  StreamReader(uint8_t type, Input* input)
      : type_(type), input_(*input), key_(record_, terms_), stream_(&key_) {}

  Value Read() {
    for (uint64_t left = input_.Length(); left > 0 && input_.ok(); --left) ReadNode();
    ReadCounts();
    for (uint64_t left = input_.Length(); left > 0 && input_.ok(); --left) ReadGroup();
    if (type_ >= kWithProducers) SkipProducers();
    Value value = gathered_.Take();
    if (!value.refused && input_.ok()) value.collection = types::CollectionOf(key_);
    return value;
  }

 private:
  int64_t Milliseconds() { return static_cast<int64_t>(input_.LittleEndian(8)); }
  StreamId RawId() {
    const uint64_t ms = input_.BigEndian(8);
    return {ms, input_.BigEndian(8)};
  }
  StreamId TwoLengths() {
    const uint64_t ms = input_.Length();
    return {ms, input_.Length()};
  }

  void ReadNode() {
    const std::string master = gathered_.Checked(input_.Text());
    const Input::String listpack = input_.Text();
    if (listpack.left_out()) return gathered_.Count(listpack.size);
    if (!input_.ok()) return;
    Input id(master);
    const uint64_t ms = id.BigEndian(8);
    const StreamId first{ms, id.BigEndian(8)};
    if (master.size() != kIdBytes || !AddEntries(first, listpack.bytes)) {
      input_.Damaged("a stream whose entries are damaged ends here");
    }
  }

  // False: they are damaged.
  bool AddEntries(StreamId master, std::string_view bytes) {
    Packed packed(Packing::kListpack, bytes);
    bool right = true;
    const auto number = [&]() -> uint64_t {
      const auto text = packed.Next();
      const auto value = text ? types::ParseInteger(*text) : std::nullopt;
      right = right && value;
      return static_cast<uint64_t>(value.value_or(0));
    };
    const auto text = [&]() -> std::string {
      const auto next = packed.Next();
      right = right && next;
      return std::string(next.value_or(""));
    };
    uint64_t left = number();
    left += number();  // those that were deleted are still there
    std::vector<std::string> shared;
    for (uint64_t fields = number(); fields > 0 && right; --fields) shared.push_back(text());
    number();  // the end of the master entry
    for (; left > 0 && right; --left) {
      constexpr uint64_t kDeleted = 1;
      constexpr uint64_t kSameFields = 2;
      const uint64_t flags = number();
      const uint64_t ms = master.ms + number();
      const StreamId id{ms, master.sequence + number()};
      std::vector<std::string> words;
      if ((flags & kSameFields) != 0) {
        for (const std::string& field : shared) {
          words.push_back(field);
          words.push_back(text());
        }
      } else {
        for (uint64_t each = 2 * number(); each > 0 && right; --each) words.push_back(text());
      }
      number();  // how many elements there were, for those who read backwards
      if (!right) return false;
      if ((flags & kDeleted) == 0 && !Add(id, words)) return false;
    }
    return right && !packed.Next() && !packed.damaged();
  }

  bool Add(StreamId id, const std::vector<std::string>& words) {
    if (id <= stream_.last()) return false;
    size_t bytes = kIdBytes;
    for (const std::string& word : words) bytes += word.size();
    gathered_.Count(bytes);
    if (gathered_.refused()) {
      // Only their order is still looked at.
      return true;
    }
    // The same entry is the same element whenever it is read.
    uint64_t seed = Hash64("", id.ms ^ id.sequence);
    for (const std::string& word : words) seed = Hash64(word, seed);
    Random random(seed);
    const std::vector<std::string_view> fields(words.begin(), words.end());
    stream_.Add(id, fields, &random);
    return true;
  }

  void ReadCounts() {
    const uint64_t entries = input_.Length();
    const StreamId last = TwoLengths();
    StreamId deleted_max;
    uint64_t added = entries;
    if (type_ >= kWithCounts) {
      TwoLengths();  // the first id
      deleted_max = TwoLengths();
      added = input_.Length();
    }
    if (!input_.ok() || gathered_.refused()) return;
    if (last < stream_.last()) return input_.Damaged("a stream with an invalid last id");
    stream_.SetLast(last, added, deleted_max);
  }

  void ReadGroup() {
    const std::string name = gathered_.Checked(input_.Text());
    Stream::Group group{.last = TwoLengths()};
    if (type_ >= kWithCounts) {
      const uint64_t read = input_.Length();
      if (read != UINT64_MAX) group.read = read;
    } else if (input_.ok() && !gathered_.refused()) {
      group.read = stream_.AddedBy(group.last);
    }
    gathered_.Count(name.size() + kIdBytes);
    if (input_.ok() && !gathered_.refused()) stream_.Save(name, group);

    std::map<StreamId, Stream::Pending> pending;
    for (uint64_t left = input_.Length(); left > 0 && input_.ok(); --left) {
      const StreamId id = RawId();
      Stream::Pending one{.consumer = {}, .delivered_ms = Milliseconds()};
      one.deliveries = input_.Length();
      gathered_.Count(2 * kIdBytes + name.size());
      if (!gathered_.refused()) pending.emplace(id, std::move(one));
    }
    for (uint64_t left = input_.Length(); left > 0 && input_.ok(); --left) {
      ReadConsumer(name, &pending);
    }
    // These stay pending without a consumer until one claims them.
    if (type_ >= kWithReleased) ReadPendingOf(name, "", &pending);
  }

  void ReadConsumer(const std::string& group, std::map<StreamId, Stream::Pending>* pending) {
    const std::string name = gathered_.Checked(input_.Text());
    Stream::Consumer consumer{.seen_ms = Milliseconds()};
    consumer.active_ms = type_ >= kWithActiveTimes ? Milliseconds() : consumer.seen_ms;
    gathered_.Count(group.size() + name.size() + kIdBytes);
    if (input_.ok() && !gathered_.refused()) stream_.Save(group, name, consumer);
    ReadPendingOf(group, name, pending);
  }

  void ReadPendingOf(const std::string& group, const std::string& name,
                     std::map<StreamId, Stream::Pending>* pending) {
    for (uint64_t left = input_.Length(); left > 0 && input_.ok(); --left) {
      const StreamId id = RawId();
      if (!input_.ok() || gathered_.refused()) continue;
      const auto found = pending->find(id);
      if (found == pending->end()) {
        return input_.Damaged("a consumer of a stream has an entry that its group lacks");
      }
      found->second.consumer = name;
      gathered_.Count(name.size());
      stream_.Save(group, id, found->second);
    }
  }

  // Eddy does not know an entry again that is added twice.
  void SkipProducers() {
    TwoLengths();  // how long, and how many names are kept
    for (uint64_t producers = input_.Length(); producers > 0 && input_.ok(); --producers) {
      input_.SkipText();
      for (uint64_t names = input_.Length(); names > 0 && input_.ok(); --names) {
        input_.SkipText();
        TwoLengths();  // the entry
      }
    }
    TwoLengths();  // how many were added, and how many were not
  }

  const uint8_t type_;
  Input& input_;
  const lattice::Record record_{};
  const types::EditTerms terms_ = types::kScratchTerms;
  types::Elements key_;
  Stream stream_;
  Gathered gathered_{types::Type::kStream};
};

}  // namespace

Value ReadStream(uint8_t type, Input* input) { return StreamReader(type, input).Read(); }

}  // namespace eddy::rdb
