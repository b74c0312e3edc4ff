// Commands on streams, but for those on their groups (model/types/commands/stream_groups.cc).
#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/text/words.h"
#include "model/types/structures/stream_words.h"

namespace eddy::types {

std::optional<StreamId> ReadStreamId(const Call& call, std::string_view word) {
  const auto id = ParseStreamId(word, 0);
  if (!id) call.reply.Error(kNotAStreamId);
  return id;
}

std::optional<StreamId> ReadStreamStart(const Call& call, std::string_view word) {
  if (word == "-") return StreamId();
  if (word == "+") return kStreamIdMax;
  if (!word.starts_with('(')) return ReadStreamId(call, word);
  const auto id = ReadStreamId(call, word.substr(1));
  if (!id) return std::nullopt;
  const auto next = NextOf(*id);
  if (!next) call.reply.Error("ERR invalid start ID for the interval");
  return next;
}

std::optional<StreamId> ReadStreamEnd(const Call& call, std::string_view word) {
  if (word == "-") return StreamId();
  if (word == "+") return kStreamIdMax;
  const bool excludes = word.starts_with('(');
  // Until the end of that millisecond, or to its beginning.
  const auto id = ParseStreamId(word.substr(excludes ? 1 : 0), excludes ? 0 : UINT64_MAX);
  if (!id) call.reply.Error(kNotAStreamId);
  if (!id || !excludes) return id;
  const auto before = Before(*id);
  if (!before) call.reply.Error("ERR invalid end ID for the interval");
  return before;
}

void ShowStreamEntry(const Call& call, const Stream::Entry& entry,
                     std::initializer_list<int64_t> figures) {
  const auto fields = UnpackWords(entry.element->value).value_or(std::vector<std::string_view>());
  call.reply.Array(2 + figures.size());
  call.reply.Bulk(TextOf(entry.id));
  call.reply.Array(fields.size());
  for (const std::string_view field : fields) call.reply.Bulk(field);
  for (const int64_t figure : figures) call.reply.Integer(figure);
}

int64_t StreamNowMs(const Call& call) { return call.key.now().time_since_epoch().count(); }

namespace {

// What a deletion does about the groups that have not acknowledged an entry.
enum class GroupReferences : uint8_t { kKeep, kDelete, kRespect };

// False: the word is no such option, or there has been one.
bool TakeGroupReferences(std::string_view word, std::optional<GroupReferences>* references) {
  if (references->has_value()) return false;
  if (WordIs(word, "KEEPREF")) *references = GroupReferences::kKeep;
  if (WordIs(word, "DELREF")) *references = GroupReferences::kDelete;
  if (WordIs(word, "ACKED")) *references = GroupReferences::kRespect;
  return references->has_value();
}

// How much of its beginning a stream is to lose.
struct StreamTrim {
  std::optional<uint64_t> entries_max;
  std::optional<StreamId> first;
  std::optional<uint64_t> limit;
  bool about = false;  // '~': may leave more
  std::optional<GroupReferences> references;

  bool given() const { return entries_max || first; }
  StreamRange EntriesOf(const Stream& stream) const {
    // As in Redis: '~' does a bounded piece of work unless it is told otherwise.
    constexpr uint64_t kLimitUsual = 10'000;
    constexpr uint64_t kBytesUsual = uint64_t{8} << 20;
    // At least two, so that a stream that is too long shrinks with each XADD.
    const auto usual = std::clamp<uint64_t>(kBytesUsual / stream.EntryBytes(), 2, kLimitUsual);
    const size_t count = !about || limit == 0 ? SIZE_MAX : limit.value_or(usual);
    if (first) return {.last = Before(*first).value_or(StreamId()), .count = count};
    return {.count = std::min(count, stream.size() - std::min(stream.size(), *entries_max))};
  }
};

// Returns how many entries have gone.
size_t ApplyStreamTrim(const StreamTrim& trim, Stream* stream) {
  const StreamRange range = trim.EntriesOf(*stream);
  if (trim.references == GroupReferences::kRespect) return stream->TrimUnreferenced(range);
  if (trim.references == GroupReferences::kDelete) return stream->TrimWithReferences(range);
  return stream->Trim(range);
}

// MAXLEN | MINID [= | ~] threshold, or LIMIT count, at `*at`, which then is at the last word of it.
// False: the error was answered.
bool ReadStreamTrim(const Call& call, size_t* at, StreamTrim* trim) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return false;
  };
  const std::string_view option = call.words[*at];
  const auto has_more = [&] { return *at + 1 < call.words.size(); };
  if (!has_more()) return fail(kSyntaxError);
  if (WordIs(option, "LIMIT")) {
    const auto limit = call.Integer(call.words[++*at]);
    if (!limit) return false;
    if (*limit < 0) return fail("ERR The LIMIT argument must be >= 0.");
    trim->limit = static_cast<uint64_t>(*limit);
    return true;
  }
  const bool by_length = WordIs(option, "MAXLEN");
  if (by_length ? trim->first.has_value() : trim->entries_max.has_value()) {
    return fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  const std::string_view manner = call.words[*at + 1];
  if (manner == "~" || manner == "=") {
    trim->about = manner == "~";
    ++*at;
    if (!has_more()) return fail(kSyntaxError);
  }
  const std::string_view threshold = call.words[++*at];
  if (!by_length) {
    trim->first = ReadStreamId(call, threshold);
    return trim->first.has_value();
  }
  const auto most = call.Integer(threshold);
  if (!most) return false;
  if (*most < 0) return fail("ERR The MAXLEN argument must be >= 0.");
  trim->entries_max = static_cast<uint64_t>(*most);
  return true;
}

bool IsStreamTrim(std::string_view word) {
  return WordIs(word, "MAXLEN") || WordIs(word, "MINID") || WordIs(word, "LIMIT");
}

// False: the error was answered.
bool CheckStreamLimit(const Call& call, const StreamTrim& trim) {
  if (!trim.limit || trim.about) return true;
  call.reply.Error("ERR syntax error, LIMIT cannot be used without the special ~ option");
  return false;
}

// The id that XADD is to give: "*", "7-*", "7" or "7-1".
struct WantedId {
  StreamId id;
  bool any = false;     // '*'
  bool counts = false;  // the next one of that millisecond
};

std::optional<WantedId> ReadWantedId(const Call& call, std::string_view word) {
  if (word == "*") return WantedId{.id = {}, .any = true};
  const bool counts = word.ends_with("-*");
  const auto id = ParseStreamId(counts ? word.substr(0, word.size() - 2) : word, 0);
  if (!id) call.reply.Error(kNotAStreamId);
  return id ? std::optional(WantedId{.id = *id, .counts = counts}) : std::nullopt;
}

// Answers the error, and returns nothing.
std::optional<StreamId> NewStreamId(const Call& call, const Stream& stream,
                                    const WantedId& wanted) {
  const auto next = NextOf(stream.last());
  if (!next) {
    call.reply.Error("ERR The stream has exhausted the last possible ID, unable to add more items");
    return std::nullopt;
  }
  const auto now_ms = static_cast<uint64_t>(StreamNowMs(call));
  if (wanted.any) return std::max(*next, StreamId{now_ms, 0});
  if (wanted.counts && wanted.id.ms == next->ms) return *next;
  if (wanted.id > stream.last()) return wanted.id;
  call.reply.Error(
      "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  return std::nullopt;
}

// key [NOMKSTREAM] [MAXLEN | MINID ...] id field value ...
void RunXAdd(const Call& call) {
  StreamTrim trim;
  bool makes = true;
  size_t at = 2;
  for (; at < call.words.size(); ++at) {
    if (TakeGroupReferences(call.words[at], &trim.references)) continue;
    if (WordIs(call.words[at], "NOMKSTREAM")) {
      makes = false;
    } else if (!IsStreamTrim(call.words[at])) {
      break;
    } else if (!ReadStreamTrim(call, &at, &trim)) {
      return;
    }
  }
  const auto wanted = ReadWantedId(call, call.words[std::min(at, call.words.size() - 1)]);
  if (!wanted || !CheckStreamLimit(call, trim)) return;
  const auto fields = call.words.subspan(std::min(at + 1, call.words.size()));
  if (fields.empty() || fields.size() % 2 != 0) {
    return call.WrongWords();
  }
  if (!wanted->any && !wanted->counts && wanted->id.IsZero()) {
    return call.reply.Error("ERR The ID specified in XADD must be greater than 0-0");
  }
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, trim.given() ? Stream::Part::kNoConsumers : Stream::Part::kEnd);
  if (!makes && !stream.exists()) return call.reply.Null();
  const auto id = NewStreamId(call, stream, *wanted);
  if (!id) return;
  stream.Add(*id, fields, &call.random);
  call.reply.Bulk(TextOf(*id));
  if (trim.given() && ApplyStreamTrim(trim, &stream) > 0) call.reply.AddEvent({'t', "xtrim"});
}

void RunXTrim(const Call& call) {
  StreamTrim trim;
  for (size_t at = 2; at < call.words.size(); ++at) {
    if (TakeGroupReferences(call.words[at], &trim.references)) continue;
    if (!IsStreamTrim(call.words[at])) return call.SyntaxError();
    if (!ReadStreamTrim(call, &at, &trim)) return;
  }
  if (!trim.given()) {
    return call.reply.Error("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (!CheckStreamLimit(call, trim) || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  call.reply.Integer(static_cast<int64_t>(ApplyStreamTrim(trim, &stream)));
}

void RunXLen(const Call& call) {
  if (!call.Is(Type::kStream)) return;
  call.reply.Integer(static_cast<int64_t>(Stream(&call.key, Stream::Part::kNoConsumers).size()));
}

void ShowStreamRange(const Call& call, bool backwards) {
  const auto first = ReadStreamStart(call, call.words[backwards ? 3 : 2]);
  if (!first) return;
  const auto last = ReadStreamEnd(call, call.words[backwards ? 2 : 3]);
  if (!last) return;
  int64_t count = INT64_MAX;
  for (size_t at = 4; at < call.words.size(); at += 2) {
    if (!WordIs(call.words[at], "COUNT") || at + 1 == call.words.size()) return call.SyntaxError();
    const auto most = call.Integer(call.words[at + 1]);
    if (!most) return;
    count = std::max<int64_t>(*most, 0);
  }
  if (!call.Is(Type::kStream)) return;
  const Stream stream(&call.key, Stream::Part::kNoConsumers);
  if (!stream.exists()) return call.reply.Array(0);
  if (count == 0) return call.reply.NoArray();
  const auto range = stream.Range({*first, *last, static_cast<size_t>(count), backwards});
  call.reply.Array(range.size());
  for (size_t i = 0; i < range.size(); ++i) {
    ShowStreamEntry(call, range[backwards ? range.size() - 1 - i : i]);
  }
}
void RunXRange(const Call& call) { ShowStreamRange(call, false); }
void RunXRevRange(const Call& call) { ShowStreamRange(call, true); }

// key id count: what the door makes of XREAD for one key. Nothing for a count of 0 means all.
void RunXRead(const Call& call) {
  const bool wants_last = call.words[2] == "+";
  const auto after = wants_last ? StreamId() : ReadStreamId(call, call.words[2]);
  if (!after) return;
  const auto count = call.Integer(call.words[3]);
  if (!count || !call.Is(Type::kStream)) return;
  const Stream stream(&call.key, Stream::Part::kNoConsumers);
  const auto first = NextOf(*after);
  if (!first) return call.reply.NoArray();
  const size_t most = *count > 0 ? static_cast<size_t>(*count) : SIZE_MAX;
  const auto range =
      stream.Range(wants_last ? kLastEntry : StreamRange{.first = *first, .count = most});
  if (range.empty()) return call.reply.NoArray();
  call.reply.Array(range.size());
  for (const Stream::Entry& entry : range) ShowStreamEntry(call, entry);
}

// key: what "$" means now.
void RunXLast(const Call& call) {
  if (call.Is(Type::kStream))
    call.reply.Bulk(TextOf(Stream(&call.key, Stream::Part::kNoConsumers).last()));
}

void RunXDel(const Call& call) {
  std::vector<StreamId> ids;
  for (const std::string_view word : call.words.subspan(2)) {
    const auto id = ReadStreamId(call, word);
    if (!id) return;
    ids.push_back(*id);
  }
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  size_t deleted = 0;
  for (const StreamId id : ids) deleted += stream.Delete(id);
  call.reply.Integer(static_cast<int64_t>(deleted));
}

struct EntryDeletion {
  // The replies for an id.
  static constexpr int64_t kNotFound = -1;
  static constexpr int64_t kDeleted = 1;
  static constexpr int64_t kReferenced = 2;

  std::optional<GroupReferences> references;
  std::vector<StreamId> ids;
};

// [KEEPREF | DELREF | ACKED] IDS count id ... from `at` on; nullopt: the error was answered.
std::optional<EntryDeletion> ReadEntryDeletion(const Call& call, size_t at) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  EntryDeletion deletion;
  for (; at < call.words.size(); ++at) {
    if (TakeGroupReferences(call.words[at], &deletion.references)) continue;
    if (!WordIs(call.words[at], "IDS") || ++at == call.words.size()) return fail(kSyntaxError);
    int64_t count = ParseInteger(call.words[at]).value_or(0);
    if (count < 1) return fail("ERR Number of IDs must be a positive integer");
    if (std::cmp_greater_equal(count, call.words.size() - at)) {
      return fail("ERR The `numids` parameter must match the number of arguments");
    }
    for (; count > 0; --count) {
      const auto id = ReadStreamId(call, call.words[++at]);
      if (!id) return std::nullopt;
      deletion.ids.push_back(*id);
    }
  }
  return deletion;
}

void DeleteStreamEntries(const Call& call, bool acknowledges) {
  const auto deletion = ReadEntryDeletion(call, acknowledges ? 3 : 2);
  if (!deletion || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  const size_t before = stream.size();
  call.reply.Array(deletion->ids.size());
  for (const StreamId id : deletion->ids) {
    if (acknowledges && !stream.Acknowledge(call.words[2], id)) {
      call.reply.Integer(EntryDeletion::kNotFound);
    } else if (deletion->references == GroupReferences::kRespect && stream.IsReferenced(id)) {
      call.reply.Integer(EntryDeletion::kReferenced);
    } else {
      if (deletion->references == GroupReferences::kDelete) stream.RemoveReferences({&id, 1});
      const bool found = stream.Delete(id) > 0 || acknowledges;
      call.reply.Integer(found ? EntryDeletion::kDeleted : EntryDeletion::kNotFound);
    }
  }
  if (stream.size() < before) call.reply.AddEvent({'t', "xdel"});
}
void RunXDelEx(const Call& call) { DeleteStreamEntries(call, false); }
void RunXAckDel(const Call& call) { DeleteStreamEntries(call, true); }

// key id [ENTRIESADDED n] [MAXDELETEDID id]
void RunXSetId(const Call& call) {
  const auto id = ReadStreamId(call, call.words[2]);
  if (!id) return;
  std::optional<uint64_t> added;
  std::optional<StreamId> deleted_max;
  for (size_t at = 3; at < call.words.size(); at += 2) {
    const bool has_more = at + 1 < call.words.size();
    if (WordIs(call.words[at], "ENTRIESADDED") && has_more) {
      const auto number = call.Integer(call.words[at + 1]);
      if (!number) return;
      if (*number < 0) return call.reply.Error("ERR entries_added must be positive");
      added = static_cast<uint64_t>(*number);
    } else if (WordIs(call.words[at], "MAXDELETEDID") && has_more) {
      deleted_max = ReadStreamId(call, call.words[at + 1]);
      if (!deleted_max) return;
      if (*id < *deleted_max) {
        return call.reply.Error(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      return call.SyntaxError();
    }
  }
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  if (!stream.exists()) return call.reply.Error("ERR no such key");
  if (*id < stream.deleted_max()) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (*id < stream.IdOf(kLastEntry)) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (added && *added < stream.size()) {
    return call.reply.Error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  stream.SetLast(*id, added, deleted_max);
  call.reply.Status("OK");
}

}  // namespace

std::span<const Command> StreamCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("EDDY.LAST", 2, kReadOnly, Scope::kEntries, kNoGrowth, kNoEvent, RunXLast),
      {"XACKDEL", -6, kWrite | kFast | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXAckDel, "stream", "8.2.0", "Acknowledges entries and deletes them."},
      {"XADD", -5, kStore | kFast | kSeesKey | kSharesView, kOneKey, Scope::kEntries, kAddsElements,
       Event('t', "xadd", kUnlessEmpty), RunXAdd, "stream", "5.0.0", "Adds an entry at the end."},
      {"XDEL", -3, kWrite | kFast | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth,
       Event('t', "xdel", kUnlessZero), RunXDel, "stream", "5.0.0", "Deletes entries."},
      {"XDELEX", -5, kWrite | kFast | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXDelEx, "stream", "8.2.0", "Deletes entries, with regard to consumer groups."},
      {"XLEN", 2, kRead | kSeesKey | kSharesView, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXLen, "stream", "5.0.0", "Returns the number of entries."},
      {"XRANGE", -4, kReadOnly | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent, RunXRange,
       "stream", "5.0.0", "Returns the entries in a range of ids."},
      Step("XREAD", 4, kReadOnly, Scope::kEntries, kNoGrowth, kNoEvent, RunXRead),
      {"XREVRANGE", -4, kReadOnly | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXRevRange, "stream", "5.0.0", "Returns the entries in a range of ids, in reverse order."},
      {"XSETID", -3, kStore | kFast | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth,
       Event('t', "xsetid", kAlways), RunXSetId, "stream", "5.0.0",
       "Sets the last id of a stream."},
      {"XTRIM", -4, kWrite | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth,
       Event('t', "xtrim", kUnlessZero), RunXTrim, "stream", "5.0.0",
       "Deletes the oldest entries."},
  });
  return kCommands;
}

}  // namespace eddy::types
