#include "node/features/log/messages/log_messages.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

constexpr uint64_t kNumbersPerMillisecond = 1024;
// A vote copies the row several times, and one script may publish 64 MiB. What the row leaves out
// is still published. If the leader dies first, the subscribers are disconnected.
constexpr size_t kMessageBytesInRowMax = size_t{4} << 20;
constexpr size_t kBytesAroundLogMessage = 11;
// A member that has lost the last notice would otherwise find its gap only with the next message.
constexpr Duration kRemindsMemberAfter = std::chrono::seconds(1);
// A confirmation for each notice would slow PUBLISH down, but every vote carries the messages that
// are not confirmed yet.
constexpr Duration kMessagesConfirmedEvery = std::chrono::milliseconds(5);
constexpr size_t kSharedConfirmationBytesMax = 1024;

void AppendLogMessage(std::string* encoded, const wire::Publication& message) {
  AppendVarint(encoded, message.op);
  AppendU8(encoded, message.sharded ? 1 : 0);
  AppendBytes(encoded, message.channel);
  AppendBytes(encoded, message.message);
}

}  // namespace

Result<LogMessages::Decoded> LogMessages::Decode(std::string_view encoded) {
  Decoded decoded;
  if (encoded.empty()) return decoded;
  ByteReader reader(encoded);
  decoded.last_number = reader.Varint();
  decoded.previous = reader.Varint();
  while (reader.ok() && !reader.AtEnd()) {
    const uint64_t number = reader.Varint();
    decoded.is_tracked = number == 0 && reader.AtEnd();
    if (decoded.is_tracked) break;
    wire::Publication& message = decoded.messages.emplace_back();
    message.op = number;
    message.sharded = reader.U8() != 0;
    message.channel = reader.Bytes();
    message.message = reader.Bytes();
  }
  if (!reader.ok()) return Fail(Code::kCorruption, "malformed messages of a replicated log");
  return decoded;
}

void LogMessages::BeginTerm(Decoded found) {
  last_number_ = std::max(found.last_number, delivered_);
  dropped_ = found.previous;
  is_tracked_ = found.is_tracked;
  undecided_.clear();
  published_.clear();
  published_bytes_ = 0;
  members_.clear();
  for (wire::Publication& message : found.messages) Keep(std::move(message), 0);
}

void LogMessages::Keep(wire::Publication message, uint64_t entry) {
  undecided_.push_back({.message = std::move(message), .entry = entry, .offset = next_offset_});
  next_offset_ += undecided_.back().bytes() + kBytesAroundLogMessage;
}

void LogMessages::Add(wire::Publication message, uint64_t entry, WallTime now) {
  // Numbers follow the clock, so that they also grow when a lost database starts without its row.
  const auto milliseconds = static_cast<uint64_t>(now.time_since_epoch().count());
  message.op = last_number_ = std::max(last_number_ + 1, milliseconds * kNumbersPerMillisecond);
  Keep(std::move(message), entry);
}

void LogMessages::Post(OpContext& context, PeerIndex member, wire::Publication message) {
  Add(std::move(message), 0, context.now.wall);
  DecideFirst(context.now.monotonic);
  if (published_bytes_ > kMessageBytesInRowMax) Advance(context, {&member, 1});
}

void LogMessages::SetTracked(bool is_tracked, uint64_t entry, WallTime now) {
  is_tracked_ = is_tracked;
  Add({.channel = std::string(kTrackingChannel), .message = database_, .sharded = true}, entry,
      now);
}

size_t LogMessages::AddInvalidation(std::string_view key, uint64_t entry, WallTime now) {
  const auto named = storage::DecodeKey(key);
  if (!named) return 0;
  std::string channel = std::string(kInvalidationPrefix) + database_;
  // One command may change many chunks of a key.
  if (!undecided_.empty() && undecided_.back().entry == entry) {
    const wire::Publication& last = undecided_.back().message;
    if (last.sharded && last.message == named->key && last.channel == channel) return 0;
  }
  Add({.channel = std::move(channel), .message = std::string(named->key), .sharded = true}, entry,
      now);
  return undecided_.back().bytes();
}

const LogMessages::Kept& LogMessages::DecideFirst(MonotonicTime now) {
  Kept& kept = published_.emplace_back(std::move(undecided_.front()));
  undecided_.pop_front();
  kept.published_at = now;
  published_bytes_ += kept.bytes();
  return kept;
}

std::array<LogMessages::Messages, 2> LogMessages::MessagesOf(storage::EntryRange entries) const {
  const auto among = [&](const std::deque<Kept>& all) {
    const auto first = std::ranges::lower_bound(all, entries.begin, {}, &Kept::entry);
    return Messages(first,
                    std::ranges::lower_bound(first, all.end(), entries.end, {}, &Kept::entry));
  };
  return {among(published_), among(undecided_)};
}

size_t LogMessages::BytesOf(storage::EntryRange entries) const {
  size_t bytes = 0;
  for (const Messages& some : MessagesOf(entries)) {
    if (some.empty()) continue;
    bytes +=
        some.back().offset - some.front().offset + some.back().bytes() + kBytesAroundLogMessage;
  }
  return bytes;
}

size_t LogMessages::CountOf(storage::EntryRange entries) const {
  const auto [published, undecided] = MessagesOf(entries);
  return published.size() + undecided.size();
}

std::string LogMessages::Encode(storage::EntryRange entries) const {
  std::string encoded;
  if (last_number_ == 0) return encoded;
  std::vector<const Kept*> held;
  size_t bytes = 0;
  for (const Messages& some : MessagesOf(entries)) {
    for (const Kept& kept : some) bytes += held.emplace_back(&kept)->bytes();
  }
  uint64_t previous = dropped_;
  for (const Messages& earlier : MessagesOf({.end = entries.begin})) {
    if (!earlier.empty()) previous = earlier.back().message.op;
  }
  auto next = held.begin();
  for (; bytes > kMessageBytesInRowMax; ++next) {
    bytes -= (*next)->bytes();
    previous = (*next)->message.op;
  }
  AppendVarint(&encoded, last_number_);
  AppendVarint(&encoded, previous);
  for (; next != held.end(); ++next) AppendLogMessage(&encoded, (*next)->message);
  if (is_tracked_) AppendVarint(&encoded, 0);
  return encoded;
}

void LogMessages::Publish(OpContext& context, uint64_t last_entry,
                          std::span<const PeerIndex> members) {
  SkipTo(context, dropped_);
  while (!undecided_.empty() && undecided_.front().entry <= last_entry) {
    Deliver(context, DecideFirst(context.now.monotonic).message);
    // Keeps each notice small, and frees the messages that it has carried.
    if (published_bytes_ > kMessageBytesInRowMax) Advance(context, members);
  }
  Advance(context, members);
}

void LogMessages::Advance(OpContext& context, std::span<const PeerIndex> members) {
  if (last_number_ == 0) return;
  uint64_t confirmed = UINT64_MAX;
  for (const PeerIndex peer : members) {
    if (context.peers.Connected(peer)) SendUnsent(context, peer);
    // Without a row, it costs no vote anything to keep messages for a member that is away.
    if (context.peers.Reachable(peer) || database_.empty()) {
      confirmed = std::min(confirmed, members_[peer].confirmed);
    }
  }
  for (; !published_.empty(); published_.pop_front()) {
    const Kept& oldest = published_.front();
    const bool may_stay = context.now.monotonic < oldest.published_at + kUnconfirmedFor &&
                          published_bytes_ - oldest.bytes() <= kUnconfirmedBytesMax;
    if (oldest.message.op > confirmed && may_stay) break;
    published_bytes_ -= oldest.bytes();
    dropped_ = oldest.message.op;
  }
}

void LogMessages::SendUnsent(OpContext& context, PeerIndex peer) {
  Member& member = members_[peer];
  const std::optional<MonotonicTime> connected_at = context.peers.UpAt(peer);
  if (std::exchange(member.connected_at, connected_at) != connected_at) {
    member.sent = member.confirmed;
  }
  const auto number = [](const Kept& kept) { return kept.message.op; };
  auto unsent = std::ranges::upper_bound(published_, member.sent, {}, number);
  const bool reminds = member.confirmed < member.sent &&
                       context.now.monotonic >= member.sent_at + kRemindsMemberAfter;
  if (unsent == published_.end() && member.sent >= dropped_ && !reminds) return;
  member.sent_at = context.now.monotonic;
  const uint64_t previous = std::max(member.sent, dropped_);
  member.sent = published_.empty() ? dropped_ : number(published_.back());
  std::string encoded;
  AppendVarint(&encoded, member.sent);
  AppendVarint(&encoded, previous);
  for (; unsent != published_.end(); ++unsent) AppendLogMessage(&encoded, unsent->message);
  context.Send(peer, wire::Publication{.op = life_,
                                       .channel = database_,
                                       .message = std::move(encoded),
                                       .kind = wire::Publication::Kind::kLogged});
}

void LogMessages::Receive(OpContext& context, PeerIndex from, const wire::Publication& notice) {
  if (notice.kind == wire::Publication::Kind::kLoggedAck) {
    uint64_t& confirmed = members_[from].confirmed;
    confirmed = std::max(confirmed, notice.op);
    return;
  }
  auto decoded = Decode(notice.message);
  if (!decoded) return context.counters.Add(Count::kRefusedMalformed);
  SkipTo(context, decoded->previous);
  for (wire::Publication& message : decoded->messages) Deliver(context, std::move(message));

  if (confirmation_ && confirmation_->to != from) Confirm(context);
  const size_t bytes = notice.message.size() + (confirmation_ ? confirmation_->bytes : 0);
  confirmation_ = {.to = from, .number = decoded->last_number, .bytes = bytes};
  const bool is_due = context.now.monotonic >= confirms_at_ || bytes > kSharedConfirmationBytesMax;
  if (is_due && !database_.empty()) Confirm(context);
}

void LogMessages::Confirm(OpContext& context) {
  const auto confirmation = std::exchange(confirmation_, std::nullopt);
  if (!confirmation) return;
  confirms_at_ = context.now.monotonic + kMessagesConfirmedEvery;
  context.Send(confirmation->to, wire::Publication{.op = confirmation->number,
                                                   .channel = database_,
                                                   .message = {},
                                                   .kind = wire::Publication::Kind::kLoggedAck});
}

void LogMessages::SkipTo(OpContext& context, uint64_t number) {
  if (number <= delivered_) return;
  // A node that has just started has missed nothing that is older than its subscribers.
  const bool is_first = std::exchange(delivered_, number) == 0;
  if (!is_first) context.counters.Add(Count::kMessageGaps);
  const auto now_ms = static_cast<uint64_t>(context.now.wall.time_since_epoch().count());
  const uint64_t age_ms = now_ms - std::min(now_ms, number / kNumbersPerMillisecond);
  context.effects.published.push_back({.op = is_first ? age_ms : 0,
                                       .channel = database_,
                                       .message = {},
                                       .kind = wire::Publication::Kind::kMissed});
}

void LogMessages::Deliver(OpContext& context, wire::Publication message) {
  if (message.op <= delivered_) return;
  delivered_ = message.op;
  message.kind = wire::Publication::Kind::kLogged;
  context.effects.published.push_back(std::move(message));
}

}  // namespace eddy::node
