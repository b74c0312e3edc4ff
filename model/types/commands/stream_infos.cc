// XINFO: what there is to know of a stream, its groups and their consumers.
#include <algorithm>
#include <array>
#include <string>

#include "model/types/structures/stream_words.h"

namespace eddy::types {

namespace {

// Of the tree in which Redis would keep the entries, a hundred in a node of it.
constexpr size_t kEntriesPerNode = 100;

void ShowFigure(const Call& call, std::string_view name, int64_t value) {
  call.reply.Bulk(name);
  call.reply.Integer(value);
}

void ShowId(const Call& call, std::string_view name, StreamId id) {
  call.reply.Bulk(name);
  call.reply.Bulk(TextOf(id));
}

void ShowEnd(const Call& call, std::string_view name, const Stream& stream, bool first) {
  call.reply.Bulk(name);
  const auto end = stream.Range(first ? kFirstEntry : kLastEntry);
  end.empty() ? call.reply.Null() : ShowStreamEntry(call, end.front());
}

// False: the error was answered.
bool IsStreamThere(const Call& call, const Stream& stream) {
  if (!stream.exists()) call.reply.Error("ERR no such key");
  return stream.exists();
}

void ShowStreamFigures(const Call& call, const Stream& stream) {
  const size_t nodes = (stream.size() + kEntriesPerNode - 1) / kEntriesPerNode;
  ShowFigure(call, "length", static_cast<int64_t>(stream.size()));
  ShowFigure(call, "radix-tree-keys", static_cast<int64_t>(nodes));
  ShowFigure(call, "radix-tree-nodes", static_cast<int64_t>(nodes + 1));
  ShowId(call, "last-generated-id", stream.last());
  ShowId(call, "max-deleted-entry-id", stream.deleted_max());
  ShowFigure(call, "entries-added", static_cast<int64_t>(stream.added()));
  ShowId(call, "recorded-first-entry-id", stream.IdOf(kFirstEntry));
}

// Where the group stands, and how many entries it has not read yet, as far as that is known.
// Exports take the id for the group's position, so it must not pass a late entry.
void ShowProgress(const Call& call, const Stream& stream, const Stream::Group& group) {
  const auto show = [&](std::string_view name, std::optional<uint64_t> figure) {
    call.reply.Bulk(name);
    // As Redis has it, less than nothing where a group was told that it has read more.
    figure ? call.reply.Integer(static_cast<int64_t>(*figure)) : call.reply.Null();
  };
  const StreamId until = stream.DeliveredUntil(group);
  ShowId(call, "last-delivered-id", until);
  if (until != group.last) {
    show("entries-read", std::nullopt);
    return show("lag", std::nullopt);
  }
  show("entries-read", group.read);
  std::optional<uint64_t> read = stream.PassedBy(group);
  if (!read) read = stream.AddedBy(group.last);
  if (stream.added() == 0) read = 0;
  show("lag", read ? std::optional(stream.added() - *read) : std::nullopt);
}

void ShowFullConsumer(const Call& call, const Stream::Group& group, const std::string& name,
                      const Stream::Consumer& consumer, size_t count, size_t most) {
  std::vector<const std::pair<const StreamId, Stream::Pending>*> pending;
  for (const auto& entry : group.pending) {
    if (entry.second.consumer == name) pending.push_back(&entry);
  }
  call.reply.Map(5);
  call.reply.Bulk("name");
  call.reply.Bulk(name);
  ShowFigure(call, "seen-time", consumer.seen_ms);
  ShowFigure(call, "active-time", consumer.active_ms);
  ShowFigure(call, "pel-count", static_cast<int64_t>(count));
  call.reply.Bulk("pending");
  call.reply.Array(std::min(most, pending.size()));
  for (size_t i = 0; i < std::min(most, pending.size()); ++i) {
    call.reply.Array(3);
    call.reply.Bulk(TextOf(pending[i]->first));
    call.reply.Integer(pending[i]->second.delivered_ms);
    call.reply.Integer(static_cast<int64_t>(pending[i]->second.deliveries));
  }
}

void ShowFullGroup(const Call& call, const Stream& stream, const std::string& name,
                   const Stream::Group& group, size_t most) {
  stream.AskFor({name, {.count = most}});
  PendingCounts::ByConsumer counts = stream.CountPending(name);
  call.reply.Map(7);
  call.reply.Bulk("name");
  call.reply.Bulk(name);
  ShowProgress(call, stream, group);
  ShowFigure(call, "pel-count", static_cast<int64_t>(SumOf(counts)));
  call.reply.Bulk("pending");
  call.reply.Array(std::min(most, group.pending.size()));
  size_t left = most;
  for (const auto& [id, pending] : group.pending) {
    if (left-- == 0) break;
    call.reply.Array(4);
    call.reply.Bulk(TextOf(id));
    call.reply.Bulk(pending.consumer);
    call.reply.Integer(pending.delivered_ms);
    call.reply.Integer(static_cast<int64_t>(pending.deliveries));
  }
  call.reply.Bulk("consumers");
  call.reply.Array(group.consumers.size());
  for (const auto& [consumer, known] : group.consumers) {
    stream.AskFor({name, {.count = most}, consumer});
    ShowFullConsumer(call, group, consumer, known, counts[consumer], most);
  }
}

// Those that were made and not destroyed since.
std::vector<const std::pair<const std::string, Stream::Group>*> GroupsOf(const Stream& stream) {
  std::vector<const std::pair<const std::string, Stream::Group>*> groups;
  for (const auto& group : stream.groups()) {
    if (group.second.element != nullptr) groups.push_back(&group);
  }
  return groups;
}

// key [FULL [COUNT n]]
void RunXInfoStream(const Call& call) {
  const bool is_full = call.words.size() > 2 && WordIs(call.words[2], "FULL");
  const bool is_counted = call.words.size() == 5 && WordIs(call.words[3], "COUNT");
  if (call.words.size() > 2 && (!is_full || (call.words.size() > 3 && !is_counted))) {
    return call.SyntaxError();
  }
  const auto count = is_counted ? call.Integer(call.words[4]) : 10;
  if (!count || !call.Is(Type::kStream)) return;
  const Stream stream(&call.key, is_full ? Stream::Part::kAll : Stream::Part::kNoConsumers);
  if (!IsStreamThere(call, stream)) return;
  const auto groups = GroupsOf(stream);
  if (!is_full) {
    call.reply.Map(10);
    ShowStreamFigures(call, stream);
    ShowFigure(call, "groups", static_cast<int64_t>(groups.size()));
    ShowEnd(call, "first-entry", stream, true);
    return ShowEnd(call, "last-entry", stream, false);
  }
  const size_t most = *count > 0 ? static_cast<size_t>(*count) : SIZE_MAX;
  call.reply.Map(9);
  ShowStreamFigures(call, stream);
  call.reply.Bulk("entries");
  const auto shown = stream.Range({.count = most});
  call.reply.Array(shown.size());
  for (const Stream::Entry& entry : shown) ShowStreamEntry(call, entry);
  call.reply.Bulk("groups");
  call.reply.Array(groups.size());
  for (const auto* const group : groups) {
    ShowFullGroup(call, stream, group->first, group->second, most);
  }
}

void RunXInfoGroups(const Call& call) {
  if (!call.Is(Type::kStream)) return;
  const Stream stream(&call.key);
  if (!IsStreamThere(call, stream)) return;
  const auto groups = GroupsOf(stream);
  call.reply.Array(groups.size());
  for (const auto* const entry : groups) {
    const Stream::Group& group = entry->second;
    call.reply.Map(6);
    call.reply.Bulk("name");
    call.reply.Bulk(entry->first);
    ShowFigure(call, "consumers", static_cast<int64_t>(group.consumers.size()));
    ShowFigure(call, "pending", static_cast<int64_t>(SumOf(stream.CountPending(entry->first))));
    ShowProgress(call, stream, group);
  }
}

void RunXInfoConsumers(const Call& call) {
  if (!call.Is(Type::kStream)) return;
  Stream stream(&call.key);
  if (!IsStreamThere(call, stream)) return;
  const Stream::Group* const group = stream.FindGroup(call.words[2]);
  if (group == nullptr) {
    return call.reply.Error("NOGROUP No such consumer group '" + std::string(call.words[2]) +
                            "' for key name '" + std::string(call.words[1]) + "'");
  }
  const int64_t now_ms = StreamNowMs(call);
  PendingCounts::ByConsumer counts = stream.CountPending(call.words[2]);
  call.reply.Array(group->consumers.size());
  for (const auto& [name, consumer] : group->consumers) {
    call.reply.Map(4);
    call.reply.Bulk("name");
    call.reply.Bulk(name);
    ShowFigure(call, "pending", static_cast<int64_t>(counts[name]));
    ShowFigure(call, "idle", std::max<int64_t>(now_ms - consumer.seen_ms, 0));
    ShowFigure(call, "inactive",
               consumer.active_ms < 0 ? -1 : std::max<int64_t>(now_ms - consumer.active_ms, 0));
  }
}

}  // namespace

std::span<const Command> StreamInfoCommands() {
  using enum Command::Flag;
  static constexpr auto kCommands = std::to_array<Command>({
      {"XINFO|CONSUMERS", 4, kReadOnly | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXInfoConsumers, "stream", "5.0.0", "Lists the consumers of a group."},
      {"XINFO|GROUPS", 3, kReadOnly | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXInfoGroups, "stream", "5.0.0", "Lists the consumer groups of a stream."},
      {"XINFO|STREAM", -3, kReadOnly | kSeesKey, kKeySecond, Scope::kEntries, kNoGrowth, kNoEvent,
       RunXInfoStream, "stream", "5.0.0", "Describes a stream."},
  });
  return kCommands;
}

}  // namespace eddy::types
