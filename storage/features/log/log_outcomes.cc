#include "storage/features/log/log_outcomes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "storage/features/voted/outcomes.h"

namespace eddy::storage {

namespace {

std::unexpected<Error> OutcomeIsUnknown(std::string_view why) {
  return Fail(Code::kUnknownOutcome, std::string(why) + "; read the key before you repeat it");
}

}  // namespace

Result<LogOutcomes> LogOutcomes::Decode(std::string_view encoded) {
  LogOutcomes outcomes;
  if (encoded.empty()) return outcomes;
  ByteReader reader(encoded);
  outcomes.forgotten_client_ = ReadOutcomeTime(&reader);
  outcomes.forgotten_node_ = ReadOutcomeTime(&reader);
  while (reader.ok() && !reader.AtEnd()) {
    const uint64_t client = reader.BigEndian64();
    Sender& sender = outcomes.senders_[client];
    sender.client = client;
    sender.is_node = reader.U8() != 0;
    sender.heard_at = ReadOutcomeTime(&reader);
    uint64_t sequence = sender.below = reader.Varint();
    for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
      sequence += reader.Varint();
      outcomes.Keep(&sender, {sequence, std::string(reader.Bytes())});
    }
  }
  if (!reader.ok()) return Fail(Code::kCorruption, "malformed outcomes of a replicated log");
  return outcomes;
}

std::string LogOutcomes::Encode(EntryRange entries) const {
  std::string encoded;
  AppendOutcomeTime(&encoded, forgotten_client_);
  AppendOutcomeTime(&encoded, forgotten_node_);
  const auto is_included = [&](const Kept& each) { return entries.Contains(each.entry); };
  for (const auto& [client, sender] : senders_) {
    AppendBigEndian64(&encoded, client);
    AppendU8(&encoded, sender.is_node ? 1 : 0);
    AppendOutcomeTime(&encoded, sender.heard_at);
    AppendVarint(&encoded, sender.below);
    AppendVarint(&encoded, static_cast<uint64_t>(std::ranges::count_if(sender.kept, is_included)));
    uint64_t last = sender.below;
    for (const Kept& each : sender.kept) {
      if (!is_included(each)) continue;
      AppendVarint(&encoded, each.sequence - std::exchange(last, each.sequence));
      AppendBytes(&encoded, each.reply);
    }
  }
  return encoded;
}

size_t LogOutcomes::BytesOf(EntryRange entries) const {
  constexpr size_t kBytesAroundReply = 2;
  size_t bytes = 0;
  for (const auto& [client, sender] : senders_) {
    for (const Kept& each : sender.kept) {
      if (entries.Contains(each.entry)) bytes += kBytesAroundReply + each.reply.size();
    }
  }
  return bytes;
}

void LogOutcomes::AddEarlier(LogOutcomes earlier) {
  for (auto& [client, sender] : senders_) {
    for (Kept& each : earlier.senders_[client].kept) {
      if (each.sequence >= sender.below) Keep(&sender, std::move(each));
    }
  }
}

void LogOutcomes::NoteLoss() {
  for (const auto& [client, sender] : senders_) {
    WallTime& forgotten = sender.is_node ? forgotten_node_ : forgotten_client_;
    forgotten = std::max(forgotten, sender.heard_at);
  }
}

Result<std::optional<std::string>> LogOutcomes::ReplyTo(const Request& request,
                                                        WallTime now) const {
  if (const auto sender = senders_.find(request.id.client); sender != senders_.end()) {
    if (request.id.sequence < sender->second.below) {
      return OutcomeIsUnknown("it may have been done, and its reply is no longer kept");
    }
    const auto kept = sender->second.From(request.id.sequence);
    if (kept != sender->second.kept.end() && kept->sequence == request.id.sequence) {
      if (!kept->reply.empty()) return kept->reply;
      return OutcomeIsUnknown("it has run, and its reply was not kept");
    }
  }
  if (!request.repeated) return std::nullopt;
  // Clocks may be apart by half of the time for which a sender is kept.
  const WallTime sent_at = request.is_command ? now : request.sent_at;
  const WallTime forgotten = request.is_command ? forgotten_node_ : forgotten_client_;
  if (forgotten == WallTime() || forgotten + Outcomes::kKeptFor / 2 < sent_at) return std::nullopt;
  return OutcomeIsUnknown("it may have been done before many requests of other clients");
}

void LogOutcomes::Add(const Request& request, std::string_view reply, uint64_t entry,
                      WallTime now) {
  if (!senders_.contains(request.id.client)) MakeRoomForSender(request.is_command);
  Sender& sender = senders_[request.id.client];
  sender.client = request.id.client;
  sender.is_node = request.is_command;
  sender.heard_at = std::max(sender.heard_at, now);
  DropBelow(&sender, std::min(request.done_below, request.id.sequence));
  if (request.id.sequence < sender.below) return;
  if (reply.size() > Outcomes::kCommandReplyBytesMax) reply = {};
  Keep(&sender, {request.id.sequence, std::string(reply), entry});
  while (count_ > kMax || bytes_ > kRepliesBytesMax) {
    const auto droppable = [this](const Senders::value_type& each) -> size_t {
      const size_t size = each.second.kept.size();
      return each.second.is_node && size <= kOfNodeMax && bytes_ <= kRepliesBytesMax ? 0 : size;
    };
    const auto largest = std::ranges::max_element(senders_, {}, droppable);
    if (droppable(*largest) == 0) return;
    DropOldest(&largest->second);
  }
}

void LogOutcomes::Confirm(RequestId below) {
  const auto sender = senders_.find(below.client);
  if (sender != senders_.end()) DropBelow(&sender->second, below.sequence);
}

bool LogOutcomes::HasRoomFor(std::string_view reply) const {
  // Half of the bytes are left for short replies, and half of those for kInRecord.
  constexpr size_t kHalf = kRepliesBytesMax / 2;
  if (reply.size() <= kInRecord.size()) return reply != kInRecord;
  if (reply.size() <= kHalf / kMax) return bytes_ <= kHalf + kHalf / 2;
  return reply.size() <= Outcomes::kCommandReplyBytesMax && bytes_ + reply.size() <= kHalf;
}

void LogOutcomes::Expire(WallTime now) {
  for (auto each = senders_.begin(); each != senders_.end();) {
    Sender& sender = each->second;
    while (sender.heard_at + kSilentAfter < now && sender.kept.size() > kOfSilentSenderMax) {
      DropOldest(&sender);
    }
    each = sender.heard_at + Outcomes::kKeptFor < now ? Erase(each) : std::next(each);
  }
}

std::deque<LogOutcomes::Kept>::const_iterator LogOutcomes::Sender::From(uint64_t sequence) const {
  // Nearly every request is later than all others of its sender.
  if (kept.empty() || kept.back().sequence < sequence) return kept.end();
  return std::ranges::lower_bound(kept, sequence, {}, &Kept::sequence);
}

void LogOutcomes::Keep(Sender* sender, Kept kept) {
  const auto place = sender->From(kept.sequence);
  if (place != sender->kept.end() && place->sequence == kept.sequence) return;
  ++count_;
  bytes_ += kept.reply.size();
  sender->kept.insert(place, std::move(kept));
}

void LogOutcomes::DropOldest(Sender* sender) {
  const Kept& oldest = sender->kept.front();
  sender->below = oldest.sequence + (oldest.sequence == UINT64_MAX ? 0 : 1);
  if (oldest.reply == kInRecord) dropped_records_.push_back({sender->client, oldest.sequence});
  --count_;
  bytes_ -= oldest.reply.size();
  sender->kept.pop_front();
}

void LogOutcomes::DropBelow(Sender* sender, uint64_t sequence) {
  while (!sender->kept.empty() && sender->kept.front().sequence < sequence) DropOldest(sender);
  sender->below = std::max(sender->below, sequence);
}

LogOutcomes::Senders::iterator LogOutcomes::Erase(Senders::iterator sender) {
  while (!sender->second.kept.empty()) DropOldest(&sender->second);
  WallTime& forgotten = sender->second.is_node ? forgotten_node_ : forgotten_client_;
  forgotten = std::max(forgotten, sender->second.heard_at);
  return senders_.erase(sender);
}

void LogOutcomes::MakeRoomForSender(bool is_node) {
  size_t count = 0;
  auto oldest = senders_.end();
  for (auto each = senders_.begin(); each != senders_.end(); ++each) {
    if (each->second.is_node != is_node) continue;
    if (count++ == 0 || each->second.heard_at < oldest->second.heard_at) oldest = each;
  }
  if (count >= kSendersMax) Erase(oldest);
}

}  // namespace eddy::storage
