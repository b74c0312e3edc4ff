#include "storage/features/voted/outcomes.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "model/tables/attempt.h"
#include "model/tables/receipts.h"
#include "storage/features/voted/command_order.h"

namespace eddy::storage {

namespace {

// Whoever did a request and whoever is sent it again may have clocks that differ by so much.
constexpr auto kClocksApartMax = Outcomes::kKeptFor / 2;
constexpr uint8_t kTentativeBit = 0x80;
// The state is kInvocation, and the lower bits hold an attempt other than the first.
constexpr uint8_t kRetryBit = tables::kAttemptMax + 1;

bool IsEarlier(RequestId request, RequestId other) {
  return request.client == other.client && request.sequence < other.sequence;
}

}  // namespace

void AppendOutcomeTime(std::string* out, WallTime time) {
  AppendVarint(out, static_cast<uint64_t>(time.time_since_epoch().count()));
}

WallTime ReadOutcomeTime(ByteReader* reader) {
  constexpr uint64_t kLatest = uint64_t{1} << 60;
  return WallTime(WallTime::duration(static_cast<int64_t>(std::min(reader->Varint(), kLatest))));
}

Result<Outcomes> Outcomes::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  Outcomes outcomes;
  const bool has_commands = HasCommands(encoded);
  if (has_commands) reader.U8();
  if (HasReceipts(encoded)) outcomes.receipts_ = reader.Bytes();
  outcomes.forgotten_ = ReadOutcomeTime(&reader);
  if (has_commands) outcomes.evicted_ = ReadOutcomeTime(&reader);
  while (reader.ok() && !reader.AtEnd()) {
    Outcome& outcome = outcomes.kept_.emplace_back();
    const uint8_t state = has_commands ? reader.U8() : uint8_t{0};
    outcome.state = static_cast<Outcome::State>(state & ~kTentativeBit);
    if ((state & kRetryBit) != 0) {
      outcome.state = Outcome::State::kInvocation;
      outcome.attempt = state & tables::kAttemptMax;
    }
    outcome.tentative = (state & kTentativeBit) != 0;
    outcome.request.client = reader.BigEndian64();
    outcome.request.sequence = reader.BigEndian64();
    outcome.at = ReadOutcomeTime(&reader);
    outcome.reply = reader.Bytes();
  }
  if (!reader.ok() || outcomes.kept_.size() > kMax) {
    return Fail(Code::kCorruption, "malformed outcomes of requests");
  }
  return outcomes;
}

std::string Outcomes::Encode() const {
  std::string encoded;
  if (evicted_) encoded.push_back(receipts_.empty() ? kSecondForm : kThirdForm);
  if (!receipts_.empty()) AppendBytes(&encoded, receipts_);
  AppendOutcomeTime(&encoded, forgotten_);
  if (evicted_) AppendOutcomeTime(&encoded, *evicted_);
  for (const Outcome& outcome : kept_) {
    const int kind = outcome.attempt == 1 ? static_cast<int>(outcome.state)
                                          : kRetryBit | (outcome.attempt & tables::kAttemptMax);
    const int state = kind | (outcome.tentative ? kTentativeBit : 0);
    if (evicted_) encoded.push_back(static_cast<char>(state));
    AppendBigEndian64(&encoded, outcome.request.client);
    AppendBigEndian64(&encoded, outcome.request.sequence);
    AppendOutcomeTime(&encoded, outcome.at);
    AppendBytes(&encoded, outcome.reply);
  }
  return encoded;
}

const Outcome* Outcomes::Find(RequestId request) const {
  const auto found = std::ranges::find_if(kept_, [&](const Outcome& each) {
    return each.request == request ||
           (each.state == Outcome::State::kFloor && IsEarlier(request, each.request));
  });
  return found == kept_.end() ? nullptr : &*found;
}

bool Outcomes::MayHaveDropped(RequestId request) const {
  return std::ranges::any_of(kept_, [&](const Outcome& each) {
    return each.state == Outcome::State::kWithoutFloor && IsEarlier(request, each.request);
  });
}

bool Outcomes::MayHaveForgotten(WallTime sent_at, WallTime now) const {
  return sent_at <= std::max(forgotten_, now - kKeptFor) + kClocksApartMax;
}

bool Outcomes::MayHaveEvicted(WallTime now) const {
  // A node resends a command within a few minutes at most, which leaves the rest for the clocks.
  return evicted_ && *evicted_ != WallTime() && now <= *evicted_ + kKeptFor;
}

void Outcomes::Add(Outcome outcome, uint64_t done_below) {
  RaiseFloor(outcome.request.client, std::min(done_below, outcome.request.sequence));
  std::erase_if(kept_, [&](const Outcome& each) {
    return each.request == outcome.request || each.at + kKeptFor < outcome.at;
  });
  size_t bytes = outcome.reply.size();
  for (const Outcome& each : kept_) bytes += each.reply.size();
  const bool is_command = outcome.state != Outcome::State::kOfClient;
  if (is_command && !evicted_) evicted_ = WallTime();
  const bool may_be_long = is_command && bytes <= kRepliesBytesMax;
  if (outcome.reply.size() > (may_be_long ? kCommandReplyBytesMax : kReplyBytesMax)) {
    outcome.reply.clear();
  }
  kept_.push_back(std::move(outcome));
  if (kept_.size() > kMax) EvictOne();
}

void Outcomes::RaiseFloor(uint64_t client, uint64_t done_below) {
  std::optional<WallTime> latest;
  for (const Outcome& each : kept_) {
    if (IsEarlier(each.request, {client, done_below})) {
      latest = std::max(latest.value_or(each.at), each.at);
    }
  }
  if (!latest) return;
  std::erase_if(kept_,
                [&](const Outcome& each) { return IsEarlier(each.request, {client, done_below}); });
  if (!evicted_) evicted_ = WallTime();
  kept_.push_back({.request = {client, done_below - 1},
                   .at = *latest,
                   .reply = {},
                   .state = Outcome::State::kFloor});
}

void Outcomes::EvictOne() {
  using State = Outcome::State;
  auto oldest = std::ranges::find(kept_, State::kFloor, &Outcome::state);
  if (oldest != kept_.end()) {
    for (Outcome& each : kept_) {
      if (IsEarlier(oldest->request, each.request)) each.state = State::kWithoutFloor;
    }
  } else {
    oldest = std::ranges::find(kept_, State::kInvocation, &Outcome::state);
  }
  if (oldest == kept_.end()) {
    oldest = std::ranges::find(kept_.begin(), kept_.end() - 1, State::kOfClient, &Outcome::state);
    if (oldest == kept_.end() - 1) oldest = kept_.begin();
    forgotten_ = std::max(forgotten_, oldest->at);
    if (oldest->state != State::kOfClient) evicted_ = std::max(*evicted_, oldest->at);
  }
  kept_.erase(oldest);
}

std::optional<WallTime> Outcomes::TrimTimeIn(std::string_view encoded) {
  if (!HasReceipts(encoded)) return std::nullopt;
  return tables::Receipts::TrimTimeIn(ByteReader(encoded.substr(1)).Bytes());
}

void Outcomes::SetReceipts(std::string encoded) {
  receipts_ = std::move(encoded);
  if (!receipts_.empty() && !evicted_) evicted_ = WallTime();
}

void Outcomes::DropExpired(WallTime now) {
  std::erase_if(kept_, [&](const Outcome& each) { return each.at + kKeptFor < now; });
}

bool Outcomes::IsTooLateForInvocation(WallTime sent_at, WallTime now) const {
  if (sent_at >= now - tables::Receipts::kRecent) return false;
  const auto count = std::ranges::count(kept_, Outcome::State::kInvocation, &Outcome::state);
  return static_cast<size_t>(count) + tables::Receipts(receipts_).size() >=
             tables::Receipts::kOlderMax ||
         sent_at < now - kKeptFor;
}

bool Outcomes::AwaitsInvocation(WallTime now) const {
  if (tables::Receipts(receipts_).AwaitsRetry(now)) return true;
  return std::ranges::any_of(kept_, [&](const Outcome& each) {
    return each.state == Outcome::State::kInvocation && now <= each.at + kKeptFor;
  });
}

void Outcomes::ForgetInvocation(RequestId id) {
  std::erase_if(kept_, [&](const Outcome& each) { return each.request == id; });
}

void Outcomes::AddInvocation(RequestId id, uint8_t attempt, WallTime now, std::string reply) {
  constexpr size_t kOlderBytesMax = 2048;
  size_t newer = 1;
  size_t bytes = 0;
  for (size_t place = kept_.size(); place-- > 0;) {
    Outcome& each = kept_[place];
    if (each.state != Outcome::State::kInvocation) continue;
    const bool is_recent = now <= each.at + tables::Receipts::kRecent;
    bytes += each.reply.size();
    if (bytes > (is_recent ? kCommandReplyBytesMax : kOlderBytesMax)) each.reply.clear();
    if (++newer > tables::Receipts::kOlderMax && !is_recent)
      kept_.erase(kept_.begin() + std::ptrdiff_t(place));
  }
  Add({.request = id,
       .at = now,
       .reply = std::move(reply),
       .state = Outcome::State::kInvocation,
       .attempt = attempt},
      0);
}

void Outcomes::Settle(bool committed) {
  if (!committed) std::erase_if(kept_, [](const Outcome& each) { return each.tentative; });
  for (Outcome& each : kept_) each.tentative = false;
}

Result<std::optional<std::string>> Outcomes::ReplyTo(RequestId command, bool repeated,
                                                     WallTime now) const {
  const Outcome* const done = Find(command);
  if (done != nullptr && !done->reply.empty()) return done->reply;
  if (done != nullptr) {
    return Fail(Code::kUnknownOutcome, "the command took effect, but its reply was not kept");
  }
  // An earlier try may have run without a change, or have been refused without its client's node
  // hearing of that.
  const auto is_later = [&](const Outcome& each) { return IsFollowedBy(command, each.request); };
  if (std::ranges::any_of(kept_, is_later)) {
    return Fail(Code::kUnknownOutcome,
                "its reply was lost, and a later command of its connection has run; read the key "
                "before you repeat it");
  }
  if (!repeated || !(MayHaveEvicted(now) || MayHaveDropped(command))) return std::nullopt;
  return Fail(
      Code::kUnknownOutcome,
      "the key's previous leader may have run the command; read the key before you repeat it");
}

Result<std::optional<std::string>> ReplyToCommand(std::string_view outcomes, RequestId command,
                                                  bool repeated, WallTime now) {
  if (!Outcomes::HasCommands(outcomes)) return std::nullopt;
  const Result<Outcomes> list = Outcomes::Decode(outcomes);
  if (!list.has_value()) return std::unexpected(list.error());
  return list->ReplyTo(command, repeated, now);
}

}  // namespace eddy::storage
