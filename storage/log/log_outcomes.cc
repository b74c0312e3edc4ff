#include "storage/log/log_outcomes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "storage/voted/outcomes.h"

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
    Sender& sender = outcomes.senders_[reader.BigEndian64()];
    sender.is_node = reader.U8() != 0;
    sender.heard_at = ReadOutcomeTime(&reader);
    uint64_t sequence = sender.below = reader.Varint();
    for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
      sequence += reader.Varint();
      const auto [kept, is_new] = sender.kept.emplace(sequence, Kept{std::string(reader.Bytes())});
      outcomes.count_ += is_new ? 1 : 0;
      outcomes.bytes_ += is_new ? kept->second.reply.size() : 0;
    }
  }
  if (!reader.ok()) return Fail(Code::kCorruption, "malformed outcomes of a replicated log");
  return outcomes;
}

std::string LogOutcomes::Encode(uint64_t last_entry) const {
  std::string encoded;
  AppendOutcomeTime(&encoded, forgotten_client_);
  AppendOutcomeTime(&encoded, forgotten_node_);
  const auto is_included = [&](const auto& each) { return each.second.entry <= last_entry; };
  for (const auto& [client, sender] : senders_) {
    AppendBigEndian64(&encoded, client);
    AppendU8(&encoded, sender.is_node ? 1 : 0);
    AppendOutcomeTime(&encoded, sender.heard_at);
    AppendVarint(&encoded, sender.below);
    AppendVarint(&encoded, static_cast<uint64_t>(std::ranges::count_if(sender.kept, is_included)));
    uint64_t last = sender.below;
    for (const auto& each : sender.kept) {
      if (!is_included(each)) continue;
      AppendVarint(&encoded, each.first - std::exchange(last, each.first));
      AppendBytes(&encoded, each.second.reply);
    }
  }
  return encoded;
}

Result<std::optional<std::string>> LogOutcomes::ReplyTo(const Request& request,
                                                        WallTime now) const {
  if (const auto sender = senders_.find(request.id.client); sender != senders_.end()) {
    if (request.id.sequence < sender->second.below) {
      return OutcomeIsUnknown("it may have been done, and its reply is no longer kept");
    }
    const auto kept = sender->second.kept.find(request.id.sequence);
    if (kept != sender->second.kept.end()) {
      if (!kept->second.reply.empty()) return kept->second.reply;
      return OutcomeIsUnknown("it was done, and its reply was too long to be kept");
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
  sender.is_node = request.is_command;
  sender.heard_at = std::max(sender.heard_at, now);
  const uint64_t done_below = std::min(request.done_below, request.id.sequence);
  while (!sender.kept.empty() && sender.kept.begin()->first < done_below) DropOldest(&sender);
  sender.below = std::max(sender.below, done_below);
  if (request.id.sequence < sender.below) return;
  if (reply.size() > Outcomes::kCommandReplyBytesMax) reply = {};
  if (!sender.kept.emplace(request.id.sequence, Kept{std::string(reply), entry}).second) return;
  ++count_;
  bytes_ += reply.size();
  while (count_ > kMax || bytes_ > kRepliesBytesMax) {
    const auto size = [](const auto& each) { return each.second.kept.size(); };
    DropOldest(&std::ranges::max_element(senders_, {}, size)->second);
  }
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

void LogOutcomes::DropOldest(Sender* sender) {
  const auto oldest = sender->kept.extract(sender->kept.begin());
  sender->below = oldest.key() + (oldest.key() == UINT64_MAX ? 0 : 1);
  --count_;
  bytes_ -= oldest.mapped().reply.size();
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
