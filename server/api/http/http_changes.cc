#include "server/api/http/http_changes.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/hash.h"
#include "server/api/http/data/shown_key.h"
#include "server/api/http/http_items.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_kv.h"
#include "wire/context_token.h"

namespace eddy::server {

namespace {

constexpr std::string_view kChangesPrefix = "/changes/";
constexpr Duration kReadAgain = std::chrono::milliseconds(300);
constexpr size_t kSentSlots = 4096;

std::string EventText(std::string_view event, const nlohmann::ordered_json& data) {
  const std::string text = JsonTextOf(data);
  return event.empty() ? fmt::format("data: {}\n", text)
                       : fmt::format("event: {}\ndata: {}\n", event, text);
}

}  // namespace

bool IsChangesPath(std::string_view path) { return path.starts_with(kChangesPrefix); }

std::expected<ChangesCall, HttpReply> ReadChangesCall(const HttpRequest& request, TableRef table) {
  const auto wrong = [](std::string_view text) { return std::unexpected(RefuseInJson(400, text)); };
  if (request.method != HTTP_GET) {
    HttpReply reply = RefuseInJson(405, "a change feed takes GET");
    reply.headers.emplace_back("Allow", "GET");
    return std::unexpected(std::move(reply));
  }
  const std::string_view name = request.path().substr(kChangesPrefix.size());
  auto bucket = DecodePercent(name);
  if (!bucket || bucket->empty() || name.find('/') != std::string_view::npos) {
    return wrong("the path is /changes/BUCKET, percent-encoded; ?key= or ?prefix= choose keys");
  }
  const auto parameters = table ? ReadQueryPairs(request, {"since"})
                                : ReadQueryPairs(request, {"key", "prefix", "since", "rows"});
  if (!parameters) return wrong(parameters.error().text);
  ChangesCall call{.wanted = {.bucket = table ? table->Bucket() : *std::move(bucket)},
                   .since = {},
                   .table = std::move(table)};
  std::optional<std::string> since;
  for (const auto& [parameter, text] : *parameters) {
    if (parameter == "since") {
      since = text;
    } else if (parameter == "rows") {
      if (text != "true" && text != "false") return wrong("rows: expected true or false");
      call.wanted.rows = text == "true";
    } else {
      (parameter == "key" ? call.wanted.key : call.wanted.prefix) = text;
    }
  }
  if (!call.wanted.key.empty() && !call.wanted.prefix.empty()) {
    return wrong("key and prefix: give one of them");
  }
  // A browser that connects again says so how far it has come, and the address is the old one.
  if (const std::string* last = request.Header("last-event-id"); last != nullptr && !last->empty())
    since = *last;
  if (since) {
    auto position = ChangePositionFromText(*since, call.wanted.bucket);
    if (!position) return wrong(position.error().text);
    call.since = *std::move(position);
  }
  return call;
}

// ---- EventStream

Result<std::unique_ptr<EventStream>> EventStream::Open(Setting setting, ChangesCall call) {
  ChangeHub* const hub = setting.hub;
  std::unique_ptr<EventStream> stream(new EventStream(std::move(setting)));
  stream->bucket_ = call.wanted.bucket;
  stream->table_ = std::move(call.table);
  stream->is_resumed_ = call.since && call.since->listed.value_or(0) != 0;
  const auto follower = hub->Follow(std::move(call.wanted), std::move(call.since),
                                    [self = stream.get()](Now now) { self->Look(now); });
  if (!follower) return std::unexpected(follower.error());
  stream->follower_ = *follower;
  stream->sent_.resize(kSentSlots);
  return stream;
}

void EventStream::Look(Now now) {
  now_ = now;
  if (ended_) return;
  ChangeTail& tail = setting_.hub->TailOf(follower_);
  if (tail.refused()) return End(*tail.refused());
  if (table_) {
    const TableRef present = setting_.catalogue->Find(table_->name);
    if (!present || present->id != table_->id) {
      return End({Code::kConflict, "the table has been deleted"});
    }
  }
  if (!begun_) {
    if (!tail.begun()) return;
    Begin(now);
  }
  if (setting_.outlet->unsent_bytes() > kUnsentBytesMax) return;
  const bool all_read = !page_ && left_.empty() && reading_ == 0;
  if (all_read && again_.size() < kAgainMax) {
    if (auto page = tail.Next(now.monotonic)) TakePage(*std::move(page));
  }
  for (auto each = again_.begin(); each != again_.end();) {
    const bool is_due = each->second <= now.monotonic;
    if (is_due) left_.push_back(each->first);
    each = is_due ? again_.erase(each) : std::next(each);
  }
  ReadOn();
  // What is read already does not wait for what takes long.
  if (reading_ > 0 && !held_.empty()) Send({});
  if (now.monotonic - sent_at_ < kSilenceMax) return;
  const bool is_level = !page_ && left_.empty() && reading_ == 0 && again_.empty();
  if (is_level) behind_ = tail.position();
  const std::string position = is_level ? ChangePositionToText(behind_, bucket()) : position_told_;
  Send(position == position_told_ ? ":\n" : fmt::format("id: {}\n", position));
  Send({});
  position_told_ = position;
}

void EventStream::Begin(Now now) {
  begun_ = true;
  // Its end is that of the connection. A proxy is to pass on each event as it comes.
  setting_.outlet->out()->append(
      "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nCache-Control: no-store\r\n"
      "Connection: close\r\nX-Accel-Buffering: no\r\nX-Eddy-Reply: node\r\n");
  if (!setting_.date.empty()) {
    setting_.outlet->out()->append(fmt::format("Date: {}\r\n", setting_.date));
  }
  setting_.outlet->out()->append("\r\n");
  behind_ = setting_.hub->TailOf(follower_).position();
  position_told_ = ChangePositionToText(behind_, bucket());
  Send(fmt::format("id: {}\n", position_told_));
  Send({});
  sent_at_ = now.monotonic;
}

void EventStream::TakePage(ChangePage page) {
  if (page.listing_begins) {
    Send(EventText("listing", nlohmann::ordered_json::object()));
    is_resumed_ = false;
    // Each key comes, changed or not.
    std::ranges::fill(sent_, 0);
  }
  // One read of a key at a time, or an older state could follow a newer one.
  for (const std::string& key : page.keys) again_.erase(key);
  left_.assign(page.keys.begin(), page.keys.end());
  page_ = std::move(page);
}

void EventStream::ReadOn() {
  while (reading_ < kReadsMax && !left_.empty()) {
    std::string key = std::move(left_.front());
    left_.pop_front();
    ++reading_;
    setting_.hub->Submit(follower_,
                         {.id = {},
                          .bucket = bucket_,
                          .key = key,
                          .quorum = setting_.hub->QuorumOf(bucket_),
                          .action = wire::GetAction{.record = !table_}},
                         [this, key](const wire::ClientReply& reply) { OnRead(key, reply); });
  }
  Settle();
}

std::string EventStream::EventOf(const std::string& key, const wire::ClientReply& reply) const {
  if (table_) return fmt::format("data: {}\n", ItemEventData(*table_, key, reply));
  nlohmann::ordered_json names;
  SetKeyInJson(key, &names);
  JsonWriter json;
  WriteJsonMembers(names, &json.BeginObject());
  ReplyDocument document(/*has_frames=*/false);
  WriteShownKey(reply, {.all = true, .with_values = ShownBytesOf(reply) <= kValuesBytesMax},
                now_.wall, &document, &json);
  return fmt::format("data: {}\n", json.EndObject().Take());
}

void EventStream::OnRead(const std::string& key, const wire::ClientReply& reply) {
  --reading_;
  if (ended_) return;
  if (reply.error) {
    again_[key] = now_.monotonic + kReadAgain;
  } else if (wire::HasSeenWrites(reply.context)) {
    std::string event = EventOf(key, reply);
    const uint64_t place = Hash64(key);
    const uint64_t hash = Hash64(event, place);
    uint64_t& sent = sent_[place % kSentSlots];
    if (std::exchange(sent, hash) != hash) Send(std::move(event));
  }
  if (setting_.outlet->unsent_bytes() <= kUnsentBytesMax) ReadOn();
}

void EventStream::Settle() {
  if (!left_.empty() || reading_ > 0) return;
  if (page_) {
    behind_ = page_->behind;
    all_listed_ = all_listed_ || page_->listing_ended;
    page_.reset();
  }
  // Whoever goes on from there must not miss those.
  if (!again_.empty()) return Send({});
  if (std::exchange(all_listed_, false)) {
    nlohmann::ordered_json data = nlohmann::ordered_json::object();
    if (is_resumed_) data["resumed"] = true;
    Send(EventText("listed", data));
  }
  if (held_.empty()) return;
  position_told_ = ChangePositionToText(behind_, bucket());
  held_ += fmt::format("id: {}\n", position_told_);
  Send({});
}

// Sends the event before it; it stays itself until the next one, or the end of its page.
void EventStream::Send(std::string event) {
  if (!held_.empty()) {
    setting_.outlet->out()->append(held_);
    setting_.outlet->out()->append("\n");
    setting_.outlet->Wake();
    sent_at_ = now_.monotonic;
  }
  held_ = std::move(event);
}

void EventStream::End(const Error& error) {
  if (std::exchange(ended_, true)) return;
  if (begun_) {
    Send(EventText("refused", ErrorObject(CodeName(error.code), error.text)));
    Send({});
  } else {
    setting_.outlet->out()->append(FormatHttp(
        RefuseInJson(HttpStatusOf(error.code), error.text, error.code), false, false, {}));
    setting_.outlet->Wake();
  }
  setting_.outlet->CloseAfterFlush();
}

// ---- KeyWait

Result<std::unique_ptr<KeyWait>> KeyWait::Begin(ChangeHub* hub, wire::ClientRequest request,
                                                std::string seen, MonotonicTime until, Done done) {
  const storage::ChangesWanted wanted{.bucket = request.bucket, .key = request.key};
  std::unique_ptr<KeyWait> wait(
      new KeyWait(hub, std::move(request), std::move(seen), until, std::move(done)));
  const auto follower =
      hub->Follow(wanted, std::nullopt, [self = wait.get()](Now now) { self->Look(now); });
  if (!follower) return std::unexpected(follower.error());
  wait->follower_ = *follower;
  return wait;
}

void KeyWait::Look(Now now) {
  ChangeTail& tail = hub_.TailOf(follower_);
  if (tail.refused()) return done_(wire::ClientReply{.error = tail.refused()});
  if (reads_ || !tail.begun()) return;
  if (tail.Next(now.monotonic) || now.wall >= expires_at_) is_due_ = true;
  if (now.monotonic >= until_) return done_(std::nullopt);
  if (!std::exchange(is_due_, false)) return;
  expires_at_ = lattice::Sibling::kNever;
  reads_ = true;
  hub_.Submit(follower_, request_, [this](wire::ClientReply reply) { OnRead(std::move(reply)); });
}

void KeyWait::OnRead(wire::ClientReply reply) {
  reads_ = false;
  if (reply.error || ShownVersionOf(reply, hub_.now().wall) != seen_) {
    return done_(std::move(reply));
  }
  for (const wire::ShownSibling& sibling : reply.siblings) {
    expires_at_ = std::min(expires_at_, sibling.expires_at);
  }
}

}  // namespace eddy::server
