// Commands on the consumer groups of a stream.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "model/types/structures/stream_words.h"

namespace eddy::types {

Stream::Group* FindStreamGroup(const Call& call, Stream* stream, std::string_view name,
                               std::string_view where) {
  Stream::Group* const group = stream->FindGroup(name);
  if (group == nullptr) {
    call.reply.Error(fmt::format("NOGROUP No such key '{}' or consumer group '{}'{}", call.words[1],
                                 name, where));
  }
  return group;
}

namespace {

using Group = Stream::Group;
using Pending = Stream::Pending;

constexpr std::string_view kNoStream =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
    "the MKSTREAM option to create an empty stream automatically.";

// Of the group that the command names.
void AskForPending(const Call& call, const StreamRange& ids,
                   std::optional<std::string_view> consumer = std::nullopt) {
  call.key.AskForPending({std::string(call.words[2]), ids, std::optional<std::string>(consumer)});
}

// A delivery may lie in this node's future, by the clock of the node that made it.
bool IsIdleFor(const Call& call, const Pending& pending, int64_t idle_min_ms) {
  return idle_min_ms <= 0 || StreamNowMs(call) - pending.delivered_ms >= idle_min_ms;
}

// As it is when it has asked just now, new or not.
Stream::Consumer SeeConsumer(const Call& call, const Stream& stream) {
  Stream::Consumer consumer = stream.ReadConsumer(call.words[2], call.words[3]);
  consumer.seen_ms = StreamNowMs(call);
  return consumer;
}

// --- XGROUP

// Behind what a group begins: "$", "-", "+" or an id.
std::optional<StreamId> ReadGroupStart(const Call& call, const Stream& stream,
                                       std::string_view word) {
  if (word == "$") return stream.last();
  if (word == "-") return StreamId();
  return word == "+" ? kStreamIdMax : ReadStreamId(call, word);
}

// Null, and the error is answered: there is no stream, or no such group.
Group* FindOwnGroup(const Call& call, Stream* stream) {
  if (!stream->exists()) {
    call.reply.Error(kNoStream);
    return nullptr;
  }
  Group* const group = stream->FindGroup(call.words[2]);
  if (group == nullptr) {
    call.reply.Error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                 call.words[2], call.words[1]));
  }
  return group;
}

struct GroupOptions {
  bool makes = false;
  std::optional<uint64_t> read;
};

// [MKSTREAM] [ENTRIESREAD n]; answers the error, and returns nothing.
std::optional<GroupOptions> ReadGroupOptions(const Call& call, bool may_make) {
  GroupOptions options;
  for (size_t at = 4; at < call.words.size(); ++at) {
    if (may_make && WordIs(call.words[at], "MKSTREAM")) {
      options.makes = true;
    } else if (WordIs(call.words[at], "ENTRIESREAD") && at + 1 < call.words.size()) {
      const auto read = call.Integer(call.words[++at]);
      if (!read) return std::nullopt;
      if (*read < -1) {
        call.reply.Error("ERR value for ENTRIESREAD must be positive or -1");
        return std::nullopt;
      }
      if (*read >= 0) options.read = static_cast<uint64_t>(*read);
    } else {
      call.SyntaxError();
      return std::nullopt;
    }
  }
  return options;
}

// key group id | $ [MKSTREAM] [ENTRIESREAD n]
void RunXGroupCreate(const Call& call) {
  const auto options = ReadGroupOptions(call, true);
  if (!options || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  if (!stream.exists() && !options->makes) return call.reply.Error(kNoStream);
  const std::string_view from = call.words[3];
  const auto last = ReadGroupStart(call, stream, from);
  if (!last) return;
  const std::string_view name = call.words[2];
  if (stream.FindGroup(name) != nullptr) {
    return call.reply.Error("BUSYGROUP Consumer Group name already exists");
  }
  // Workers send this command whenever they start, so only a new group reads all consumers.
  Stream whole(&call.key);
  if (whole.groups().contains(name)) whole.RemoveGroup(name);
  whole.Save(name, whole.NewGroup(*last, options->read));
  call.reply.Status("OK");
}

void RunXGroupSetId(const Call& call) {
  const auto options = ReadGroupOptions(call, false);
  if (!options || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  Group* const group = FindOwnGroup(call, &stream);
  if (group == nullptr) return;
  const auto last = ReadGroupStart(call, stream, call.words[3]);
  if (!last) return;
  group->MoveTo(*last);
  group->read = options->read;
  stream.Save(call.words[2], *group);
  call.reply.Status("OK");
}

void RunXGroupDestroy(const Call& call) {
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key);
  if (!stream.exists()) return call.reply.Error(kNoStream);
  const bool is_there = stream.FindGroup(call.words[2]) != nullptr;
  if (is_there) stream.RemoveGroup(call.words[2]);
  call.reply.Integer(is_there ? 1 : 0);
}

void RunXGroupCreateConsumer(const Call& call) {
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  if (FindOwnGroup(call, &stream) == nullptr) return;
  const Stream::Consumer consumer = SeeConsumer(call, stream);
  const bool is_new = consumer.element == nullptr;
  if (is_new) stream.Save(call.words[2], call.words[3], consumer);
  call.reply.Integer(is_new ? 1 : 0);
}

void RunXGroupDelConsumer(const Call& call) {
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  Group* const group = FindOwnGroup(call, &stream);
  if (group == nullptr) return;
  AskForPending(call, {}, call.words[3]);
  int64_t pending = 0;
  for (const auto& [id, entry] : group->pending) {
    if (entry.consumer != call.words[3]) continue;
    stream.Remove(entry.element);
    ++pending;
  }
  // After a partition it may be both in the key's own record and in a chunk.
  call.key.AskForIdleConsumer();
  const Stream::Consumer consumer = stream.ReadConsumer(call.words[2], call.words[3]);
  if (consumer.element != nullptr) stream.Remove(consumer.element);
  call.reply.Integer(pending);
}

// --- XREADGROUP, as the door makes it for one key: key group consumer id count NOACK | ACK
// With CLAIM, the id ">" is followed by the idle time, so that an older leader refuses it.

size_t MostOf(int64_t count) {
  return static_cast<size_t>(count > 0 ? std::min(count, kStreamDeliveredMax)
                                       : kStreamDeliveredMax);
}

// What the consumer has and has not acknowledged, from behind `after` on. Entries that have the
// same id share a pending entry, so here and in claims all of them are shown.
void ShowHistory(const Call& call, Stream* stream, Group* group, StreamId after, size_t most) {
  const std::string_view consumer = call.words[3];
  std::vector<std::pair<const StreamId, Pending>*> shown;
  size_t skipped = 0;
  for (auto entry = group->pending.upper_bound(after);
       entry != group->pending.end() && shown.size() < most; ++entry) {
    const auto& [id, pending] = *entry;
    if (pending.consumer != consumer) continue;
    // A consumer acknowledges what is shown as deleted.
    if (stream->Range({id, id}).empty() && stream->MayArrive(id, pending)) {
      ++skipped;
    } else {
      shown.push_back(&*entry);
    }
  }
  AskForPending(call, {.first = NextOf(after).value_or(after), .count = most + 2 * skipped},
                consumer);
  size_t replies = 0;
  for (auto* const entry : shown) {
    replies += std::max<size_t>(stream->Range({entry->first, entry->first}).size(), 1);
  }
  call.reply.Array(replies);
  for (auto* const entry : shown) {
    const auto found = stream->Range({entry->first, entry->first});
    if (found.empty()) {
      call.reply.Array(2);
      call.reply.Bulk(TextOf(entry->first));
      call.reply.NoArray();
      continue;
    }
    for (const Stream::Entry& each : found) ShowStreamEntry(call, each);
    entry->second.delivered_ms = StreamNowMs(call);
    ++entry->second.deliveries;
    stream->Save(call.words[2], entry->first, entry->second);
  }
}

// The first entries that have been pending for so long, and have not been deleted.
std::vector<Stream::Entry> FindIdleEntries(const Call& call, const Stream& stream,
                                           const Group& group, int64_t idle_min_ms, size_t most) {
  std::vector<Stream::Entry> idle;
  size_t skipped = 0;
  for (const auto& [id, pending] : group.pending) {
    if (idle.size() >= most) break;
    const auto found = IsIdleFor(call, pending, idle_min_ms) ? stream.Range({id, id})
                                                             : std::span<const Stream::Entry>();
    if (found.empty()) ++skipped;
    idle.insert(idle.end(), found.begin(), found.end());
  }
  AskForPending(call, {.count = most + 2 * skipped});
  return idle;
}

void Redeliver(const Call& call, Stream* stream, const Stream::Entry& entry, Pending* pending) {
  const int64_t idle_ms = std::max<int64_t>(StreamNowMs(call) - pending->delivered_ms, 0);
  ShowStreamEntry(call, entry, {idle_ms, static_cast<int64_t>(pending->deliveries)});
  pending->consumer = call.words[3];
  pending->delivered_ms = StreamNowMs(call);
  ++pending->deliveries;
  stream->Save(call.words[2], entry.id, *pending);
}

// The idle entries that it claims, then those that the group has not read; false: there are none.
bool Deliver(const Call& call, Stream* stream, Group* group, size_t most, bool acknowledged) {
  const auto idle_min_ms = ParseInteger(call.words[4].substr(1));
  std::vector<Stream::Entry> claimed;
  if (idle_min_ms) claimed = FindIdleEntries(call, *stream, *group, *idle_min_ms, most);
  // A copy, because they move as the stream is written to.
  const size_t wanted = most - std::min(most, claimed.size());
  std::vector<Stream::Entry> entries = stream->LateEntries(*group, wanted);
  if (const auto first = NextOf(group->last)) {
    const auto range = stream->Range({.first = *first, .count = wanted - entries.size()});
    entries.insert(entries.end(), range.begin(), range.end());
  }
  if (claimed.empty() && entries.empty()) return false;
  call.reply.Array(claimed.size() + entries.size());
  for (const Stream::Entry& entry : claimed)
    Redeliver(call, stream, entry, &group->pending[entry.id]);
  for (const Stream::Entry& entry : entries) {
    idle_min_ms ? ShowStreamEntry(call, entry, {0, 0}) : ShowStreamEntry(call, entry);
    const auto passed = entry.id > group->last ? stream->PassedBy(*group) : std::nullopt;
    group->last = std::max(group->last, entry.id);
    if (passed && entry.id != stream->last()) {
      group->read = *passed + 1;
    } else if (stream->added() > 0) {
      group->read = stream->AddedBy(group->last);
    }
    if (acknowledged) continue;
    stream->Save(call.words[2], entry.id,
                 {.consumer = std::string(call.words[3]),
                  .delivered_ms = StreamNowMs(call),
                  .deliveries = 1,
                  .writer = OriginOfEntry(entry.element->name).writer});
  }
  stream->NoteDeliveries(entries, group);
  stream->Save(call.words[2], *group);
  return true;
}

void RunXReadGroup(const Call& call) {
  const auto count = call.Integer(call.words[5]);
  if (!count || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  const std::string_view name = call.words[2];
  Group* const group = FindStreamGroup(call, &stream, name, " in XREADGROUP with GROUP option");
  if (group == nullptr) return;
  const bool is_new = call.words[4].starts_with('>');
  const auto after = is_new ? StreamId() : ReadStreamId(call, call.words[4]);
  if (!after) return;
  Stream::Consumer consumer = SeeConsumer(call, stream);
  if (!is_new) {
    ShowHistory(call, &stream, group, *after, MostOf(*count));
  } else if (Deliver(call, &stream, group, MostOf(*count), WordIs(call.words[6], "NOACK"))) {
    consumer.active_ms = consumer.seen_ms;
  } else {
    call.reply.NoArray();
  }
  stream.Save(name, call.words[3], consumer);
}

void RunXAck(const Call& call) {
  std::vector<StreamId> ids;
  for (const std::string_view word : call.words.subspan(3)) {
    const auto id = ReadStreamId(call, word);
    if (!id) return;
    ids.push_back(*id);
  }
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  int64_t acknowledged = 0;
  for (const StreamId id : ids) acknowledged += stream.Acknowledge(call.words[2], id) ? 1 : 0;
  call.reply.Integer(acknowledged);
}

// --- XPENDING

void ShowPendingSummary(const Call& call, const Stream& stream, const Group& group) {
  AskForPending(call, kFirstEntry);
  AskForPending(call, kLastEntry);
  const PendingCounts::ByConsumer by_consumer = stream.CountPending(call.words[2]);
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(SumOf(by_consumer)));
  if (group.pending.empty()) {
    call.reply.Null();
    call.reply.Null();
    return call.reply.NoArray();
  }
  call.reply.Bulk(TextOf(group.pending.begin()->first));
  call.reply.Bulk(TextOf(group.pending.rbegin()->first));
  call.reply.Array(by_consumer.size());
  for (const auto& [consumer, pending] : by_consumer) {
    call.reply.Array(2);
    call.reply.Bulk(consumer);
    call.reply.Bulk(std::to_string(pending));
  }
}

// key group [[IDLE ms] first last count [consumer]]
void RunXPending(const Call& call) {
  auto words = call.words.subspan(3);
  int64_t idle_min = 0;
  if (words.size() >= 2 && WordIs(words[0], "IDLE")) {
    const auto idle = call.Integer(words[1]);
    if (!idle) return;
    idle_min = *idle;
    words = words.subspan(2);
    if (words.empty()) return call.SyntaxError();
  }
  if (!words.empty() && (words.size() < 3 || words.size() > 4)) return call.SyntaxError();
  const auto count = words.empty() ? 0 : call.Integer(words[2]);
  if (!count) return;
  const auto first = words.empty() ? StreamId() : ReadStreamStart(call, words[0]);
  if (!first) return;
  const auto last = words.empty() ? StreamId() : ReadStreamEnd(call, words[1]);
  if (!last || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  const Group* const group = FindStreamGroup(call, &stream, call.words[2]);
  if (group == nullptr) return;
  if (words.empty()) return ShowPendingSummary(call, stream, *group);
  const auto consumer = words.size() == 4 ? std::optional(words[3]) : std::nullopt;
  const auto most = static_cast<size_t>(std::max<int64_t>(*count, 0));
  std::vector<const std::pair<const StreamId, Pending>*> shown;
  size_t skipped = 0;
  const int64_t now_ms = StreamNowMs(call);
  for (auto entry = group->pending.lower_bound(*first);
       entry != group->pending.end() && entry->first <= *last && shown.size() < most; ++entry) {
    if (consumer && entry->second.consumer != *consumer) continue;
    if (IsIdleFor(call, entry->second, idle_min)) {
      shown.push_back(&*entry);
    } else {
      ++skipped;
    }
  }
  // Twice the skipped ones, so that a long search for idle entries takes few runs of the command.
  AskForPending(call, {*first, *last, most + 2 * skipped}, consumer);
  call.reply.Array(shown.size());
  for (const auto* const entry : shown) {
    call.reply.Array(4);
    call.reply.Bulk(TextOf(entry->first));
    call.reply.Bulk(entry->second.consumer);
    call.reply.Integer(std::max<int64_t>(now_ms - entry->second.delivered_ms, 0));
    call.reply.Integer(static_cast<int64_t>(entry->second.deliveries));
  }
}

// --- XCLAIM, XAUTOCLAIM

struct Claiming {
  int64_t idle_min = 0;
  int64_t delivered_ms = 0;
  std::optional<uint64_t> deliveries;
  bool forces = false;
  bool ids_only = false;
  StreamId last = {};
};

std::optional<int64_t> ReadIdleMin(const Call& call) {
  const auto idle = ParseInteger(call.words[4]);
  if (!idle) {
    call.reply.Error(fmt::format("ERR Invalid min-idle-time argument for {}", call.name()));
    return std::nullopt;
  }
  return std::max<int64_t>(*idle, 0);
}

// The options of XCLAIM from `at` on; false: the error was answered.
bool ReadClaiming(const Call& call, size_t at, Claiming* claiming) {
  const int64_t now_ms = StreamNowMs(call);
  for (; at < call.words.size(); ++at) {
    const std::string_view option = call.words[at];
    const bool has_more = at + 1 < call.words.size();
    if (WordIs(option, "FORCE")) {
      claiming->forces = true;
    } else if (WordIs(option, "JUSTID")) {
      claiming->ids_only = true;
    } else if (WordIs(option, "LASTID") && has_more) {
      const auto last = ReadStreamId(call, call.words[++at]);
      if (!last) return false;
      claiming->last = *last;
    } else if ((WordIs(option, "IDLE") || WordIs(option, "TIME") || WordIs(option, "RETRYCOUNT")) &&
               has_more) {
      const auto number = ParseInteger(call.words[++at]);
      if (!number || (WordIs(option, "RETRYCOUNT") && *number < 0)) {
        call.reply.Error(fmt::format("ERR Invalid {} option argument for XCLAIM", option));
        return false;
      }
      if (WordIs(option, "RETRYCOUNT")) {
        claiming->deliveries = static_cast<uint64_t>(*number);
      } else {
        claiming->delivered_ms =
            WordIs(option, "IDLE") ? now_ms - std::max<int64_t>(*number, 0) : *number;
      }
    } else {
      call.reply.Error(fmt::format("ERR Unrecognized XCLAIM option '{}'", option));
      return false;
    }
  }
  if (claiming->delivered_ms < 0 || claiming->delivered_ms > now_ms) {
    claiming->delivered_ms = now_ms;
  }
  return true;
}

// Makes the entry the consumer's, if it has lain there for long enough.
bool Claim(const Call& call, Stream* stream, Pending* pending, StreamId id,
           const Claiming& claiming) {
  const bool is_new = pending->element == nullptr;
  if (!is_new && !IsIdleFor(call, *pending, claiming.idle_min)) return false;
  pending->consumer = call.words[3];
  pending->delivered_ms = claiming.delivered_ms;
  if (claiming.deliveries) {
    pending->deliveries = *claiming.deliveries;
  } else if (!claiming.ids_only) {
    ++pending->deliveries;
  }
  stream->Save(call.words[2], id, *pending);
  return true;
}

void ShowClaimed(const Call& call, const Stream& stream, const std::vector<StreamId>& claimed,
                 bool ids_only) {
  std::vector<Stream::Entry> entries;
  for (const StreamId id : claimed) {
    const auto found = stream.Range({id, id});
    entries.insert(entries.end(), found.begin(), ids_only ? found.begin() + 1 : found.end());
  }
  call.reply.Array(entries.size());
  for (const Stream::Entry& entry : entries) {
    ids_only ? call.reply.Bulk(TextOf(entry.id)) : ShowStreamEntry(call, entry);
  }
}

// For a pending entry whose entry is missing. Dropping it would lose a job if that is only late.
bool MayBeDeleted(const Stream& stream, StreamId id, const Pending& pending) {
  if (pending.writer != 0) return !stream.MayArrive(id, pending);
  return id <= stream.deleted_max() || stream.size() == 0 || id < stream.IdOf(kFirstEntry);
}

// key group consumer min-idle id ... [option ...]
void RunXClaim(const Call& call) {
  const auto idle_min = ReadIdleMin(call);
  if (!idle_min) return;
  std::vector<StreamId> ids;
  size_t at = 5;
  for (; at < call.words.size(); ++at) {
    const auto id = ParseStreamId(call.words[at], 0);
    if (!id) break;
    ids.push_back(*id);
  }
  Claiming claiming{.idle_min = *idle_min, .delivered_ms = StreamNowMs(call)};
  if (!ReadClaiming(call, at, &claiming) || !call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  Group* const group = FindStreamGroup(call, &stream, call.words[2]);
  if (group == nullptr) return;
  std::vector<StreamId> claimed;
  for (const StreamId id : ids) {
    AskForPending(call, {id, id});
    auto pending = group->pending.find(id);
    const bool is_pending = pending != group->pending.end();
    const auto entries = stream.Range({id, id});
    if (entries.empty()) {
      if (!is_pending || !MayBeDeleted(stream, id, pending->second)) continue;
      stream.Remove(pending->second.element);
      group->pending.erase(pending);
      continue;
    }
    if (!is_pending && !claiming.forces) continue;
    if (!is_pending) {
      pending = group->pending.emplace(id, Pending()).first;
      pending->second.writer = OriginOfEntry(entries.front().element->name).writer;
    }
    if (Claim(call, &stream, &pending->second, id, claiming)) claimed.push_back(id);
  }
  if (claiming.last > group->last) {
    group->MoveTo(claiming.last);
    stream.Save(call.words[2], *group);
  }
  Stream::Consumer consumer = SeeConsumer(call, stream);
  if (!claimed.empty()) consumer.active_ms = consumer.seen_ms;
  stream.Save(call.words[2], call.words[3], consumer);
  ShowClaimed(call, stream, claimed, claiming.ids_only);
}

// key group consumer min-idle start [COUNT n] [JUSTID]
void RunXAutoClaim(const Call& call) {
  const auto idle_min = ReadIdleMin(call);
  if (!idle_min) return;
  const auto start = ReadStreamStart(call, call.words[5]);
  if (!start) return;
  int64_t count = 100;
  Claiming claiming{.idle_min = *idle_min, .delivered_ms = StreamNowMs(call)};
  for (size_t at = 6; at < call.words.size(); ++at) {
    if (WordIs(call.words[at], "JUSTID")) {
      claiming.ids_only = true;
    } else if (WordIs(call.words[at], "COUNT") && at + 1 < call.words.size()) {
      const auto most = call.Integer(call.words[++at]);
      if (!most) return;
      // Redis counts the bytes of so many ids.
      if (*most < 1 || *most > INT64_MAX / 16) return call.reply.Error("ERR COUNT must be > 0");
      count = std::min(*most, kStreamDeliveredMax);
    } else {
      return call.SyntaxError();
    }
  }
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key, Stream::Part::kNoConsumers);
  Group* const group = FindStreamGroup(call, &stream, call.words[2]);
  if (group == nullptr) return;
  std::vector<StreamId> claimed;
  std::vector<StreamId> deleted;
  int64_t looks = count * 10;
  // The one after the last is the cursor.
  AskForPending(call, {.first = *start, .count = static_cast<size_t>(looks) + 1});
  auto pending = group->pending.lower_bound(*start);
  // An entry that is not at hand counts as deleted, so it would ask for them a few at a time.
  auto ahead = pending;
  for (int64_t left = looks, idle = 0; left > 0 && idle < count && ahead != group->pending.end();
       --left, ++ahead) {
    call.key.AskFor({ahead->first, ahead->first});
    if (IsIdleFor(call, ahead->second, claiming.idle_min)) ++idle;
  }
  while (pending != group->pending.end() && looks-- > 0 && count > 0) {
    const StreamId id = pending->first;
    if (stream.Range({id, id}).empty()) {
      --count;
      if (!MayBeDeleted(stream, id, pending->second)) {
        ++pending;
        continue;
      }
      stream.Remove(pending->second.element);
      pending = group->pending.erase(pending);
      deleted.push_back(id);
      continue;
    }
    if (Claim(call, &stream, &pending->second, id, claiming)) {
      claimed.push_back(id);
      --count;
    }
    ++pending;
  }
  Stream::Consumer consumer = SeeConsumer(call, stream);
  if (!claimed.empty()) consumer.active_ms = consumer.seen_ms;
  stream.Save(call.words[2], call.words[3], consumer);
  call.reply.Array(3);
  call.reply.Bulk(TextOf(pending == group->pending.end() ? StreamId() : pending->first));
  ShowClaimed(call, stream, claimed, claiming.ids_only);
  call.reply.Array(deleted.size());
  for (const StreamId id : deleted) call.reply.Bulk(TextOf(id));
}

}  // namespace

uint64_t StreamDotsFor(std::span<const std::string_view> words) {
  if (WordIs(words[0], "XREADGROUP") && words.size() > 5) {
    return MostOf(ParseInteger(words[5]).value_or(0));
  }
  return WordIs(words[0], "XAUTOCLAIM") ? static_cast<uint64_t>(kStreamDeliveredMax) : 0;
}

std::span<const Command> StreamGroupCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"XACK", -4, kWrite | kFast | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXAck, "stream", "5.0.0",
       "Acknowledges entries, which removes them from the group's pending list."},
      {"XAUTOCLAIM", -6, kWrite | kFast | kShows | kSeesKey, kOneKey, Scope::kEntries,
       Growth(false, StreamDotsFor), kNoEvent, RunXAutoClaim, "stream", "6.2.0",
       "Transfers idle pending entries to a consumer."},
      {"XCLAIM", -6, kWrite | kFast | kShows | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth,
       kNoEvent, RunXClaim, "stream", "5.0.0",
       "Transfers the given pending entries to a consumer."},
      {"XGROUP|CREATE", -5, kStore | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth,
       Event('t', "xgroup-create", kAlways), RunXGroupCreate, "stream", "5.0.0",
       "Creates a consumer group."},
      {"XGROUP|CREATECONSUMER", 5, kStore | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth,
       Event('t', "xgroup-createconsumer", kUnlessZero), RunXGroupCreateConsumer, "stream", "6.2.0",
       "Adds a consumer to a group."},
      {"XGROUP|DELCONSUMER", 5, kWrite | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth,
       Event('t', "xgroup-delconsumer", kAlways), RunXGroupDelConsumer, "stream", "5.0.0",
       "Removes a consumer and its pending entries from a group."},
      {"XGROUP|DESTROY", 4, kWrite | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth,
       Event('t', "xgroup-destroy", kUnlessZero), RunXGroupDestroy, "stream", "5.0.0",
       "Deletes a group."},
      {"XGROUP|SETID", -5, kWrite | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth,
       Event('t', "xgroup-setid", kAlways), RunXGroupSetId, "stream", "5.0.0",
       "Sets the last delivered id of a group."},
      {"XPENDING", -3, kReadOnly | kSeesKey, kOneKey, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXPending, "stream", "5.0.0", "Lists entries that were delivered but not acknowledged."},
      Step("XREADGROUP", 7, kWrite, Scope::kEntries, Growth(false, StreamDotsFor), kNoEvent,
           RunXReadGroup),
  });
  return kCommands;
}

}  // namespace eddy::types
