#include "server/api/redis/events/key_watch.h"

#include <algorithm>
#include <array>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/commands/programs/program.h"
#include "ring/machine.h"

namespace eddy::server {

namespace {

// Those that may give a key an expiry.
constexpr auto kExpiring = std::to_array<std::string_view>(
    {"EDDY.LOAD", "EXPIRE", "EXPIREAT", "GETEX", "PEXPIRE", "PEXPIREAT", "RESTORE", "SET"});
// The clocks of those that hold the key may be a little behind.
constexpr std::chrono::milliseconds kClocksDiffer{50};
// Many may be due at once after a restart.
constexpr size_t kExpiryLooksMax = 1024;
constexpr std::chrono::milliseconds kExpiryRetryPeriod{250};
constexpr std::chrono::hours kExpiryRetriedFor{1};
// For the timers of keys, and again for those of fields.
constexpr size_t kSavedBytesMax = size_t{16} << 20;
// Every renewal adds to the file, so it could grow far beyond the keys themselves.
constexpr uint64_t kTimerFileBytesPerMemoryByte = 128;

// Follows the receiver's id in the channel of a notice about fields.
constexpr std::string_view kFieldTimersSuffix = "/fields";

void AppendSavedTimer(std::string* saved, const ExpiryTimers::Expiry& expiry) {
  AppendVarint(saved, static_cast<uint64_t>(expiry.at.time_since_epoch().count()));
  AppendBytes(saved, expiry.place.first);
  AppendBytes(saved, expiry.place.second);
}

}  // namespace

KeyWatch::KeyWatch(Front* front, RespEvents* events, const TimerSpace& space,
                   std::function<void(wire::Publication)> tell, LoggedEventsOf logged)
    : front_(*front),
      events_(*events),
      tell_(std::move(tell)),
      logged_(std::move(logged)),
      file_bytes_max_(kTimerFileBytesPerMemoryByte * space.memory_bytes),
      expiries_(space.Part(2)),
      copies_(space.Part(8)),
      recovery_(
          front, space.Part(8),
          [this](std::string_view bucket) { return logged_(bucket) != node::LoggedEvents::kNone; }),
      fields_(front, space.Part(4), [this](Key key) { TellExpiredFields(key); }) {}

TimerUsage KeyWatch::usage() const {
  return expiries_.usage() + copies_.usage() + recovery_.usage() + fields_.usage() +
         TimerUsage{.dropped = left_to_reaper_};
}

void KeyWatch::NoteExpiry(Key key, WallTime expires_at) {
  if (!events_.tells_expiry()) return;
  // In a log the reaper publishes the event too, only later.
  if (expiries_.usage().file_bytes >= file_bytes_max_ && expiries_.IsCrowdedBefore(expires_at)) {
    ++left_to_reaper_;
    return;
  }
  expiries_.Add({Place(key.bucket, key.name), expires_at});
}

void KeyWatch::Follow(const cluster::Settings& settings) {
  const auto* value = settings.Find(kEventsName);
  const auto letters =
      nlohmann::json::parse(value == nullptr ? "\"\"" : value->text, nullptr, false);
  const auto events =
      letters.is_string() ? RespEvents::Parse(letters.get<std::string>()) : std::nullopt;
  events_ = events.value_or(RespEvents());
  events_.version = value == nullptr ? 0 : value->version;
  events_.on_field_expiry = [this](Key key, std::span<const std::string_view> fields, WallTime at) {
    fields_.Add(FieldExpiries::TimerOf(key, fields, at));
  };
  if (!events_.tells_expiry()) expiries_.Clear();
}

Front::Done KeyWatch::WatchWrite(const wire::ClientRequest& request, Front::Done done) {
  if (logged_(request.bucket) == node::LoggedEvents::kAll) return done;
  // Not the value, which may be large.
  wire::ClientRequest told{.bucket = request.bucket, .key = request.key, .action = {}};
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    told.action = wire::PutAction{.expires_at = put->expires_at};
  } else {
    told.action = request.action;
  }
  return [this, told = std::move(told), done = std::move(done)](wire::ClientReply reply) mutable {
    if (!reply.error) {
      for (wire::Publication& published : events_.Of(told, reply.result)) {
        tell_(std::move(published));
      }
      if (events_.tells_expiry() && logged_(told.bucket) == node::LoggedEvents::kNone) {
        NoteExpiry(told);
      }
    }
    done(std::move(reply));
  };
}

void KeyWatch::NoteExpiry(const wire::ClientRequest& request) {
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    if (put->expires_at != lattice::Sibling::kNever) {
      Await({request.bucket, request.key}, put->expires_at);
    }
    return;
  }
  const auto* edit = std::get_if<wire::EditAction>(&request.action);
  const auto words = edit == nullptr ? std::nullopt : UnpackWords(edit->words);
  if (!words) return;
  if (words->front() == node::kProgramCommand) {
    for (size_t i = 2; i < words->size(); ++i) {
      LookForExpiry({request.bucket, std::string((*words)[i])});
    }
  } else if (std::ranges::any_of(kExpiring,
                                 [&](auto name) { return WordIs(words->front(), name); })) {
    LookForExpiry({request.bucket, request.key});
  }
}

void KeyWatch::Look(const Place& place, std::string_view command, Found found) {
  const wire::GetAction look{.words = PackWords(std::array{command})};
  front_.Submit({.bucket = place.first, .key = place.second, .action = look},
                [found = std::move(found)](const wire::ClientReply& reply) {
                  const auto value = types::ReplyReader(reply.result).Next();
                  found(!reply.error && value ? std::optional(value->number) : std::nullopt);
                });
}

void KeyWatch::LookForExpiry(const Place& place) {
  Look(place, "PEXPIRETIME", [this, place](std::optional<int64_t> ms) {
    if (ms > 0) Await(place, WallTime(std::chrono::milliseconds(*ms)));
  });
}

void KeyWatch::Await(const Place& place, WallTime expires_at) {
  expiries_.Add({place, expires_at});
  copies_.NoteSet({place, expires_at});
}

void KeyWatch::SendTimers() {
  SendTimerNotice(copies_.TakeNotice(), {});
  SendTimerNotice(fields_.TakeNotice(), kFieldTimersSuffix);
}

// The next member of this region keeps the copies, because another region may miss a renewal.
void KeyWatch::SendTimerNotice(std::string notice, std::string_view suffix) {
  if (notice.empty()) return;
  const ring::Layout& layout = front_.layout();
  const ring::Member* const own = layout.Find(self_);
  if (own == nullptr) return;
  std::vector<NodeId> nearby;
  for (const ring::Member& member : layout.members()) {
    // The cores of one machine crash together.
    const bool is_apart =
        member.id == self_ || ring::MachineOf(member.name) != ring::MachineOf(own->name);
    if (member.region == own->region && is_apart) nearby.push_back(member.id);
  }
  const auto next = std::ranges::find(nearby, self_) + 1;
  front_.Publish({.channel = (next == nearby.end() ? nearby.front() : *next).ToHex().append(suffix),
                  .message = std::move(notice),
                  .kind = wire::Publication::Kind::kTimers});
}

void KeyWatch::Receive(const wire::Publication& notice) {
  if (notice.channel.ends_with(kFieldTimersSuffix)) {
    if (notice.channel.starts_with(self_.ToHex())) fields_.Receive(notice.message);
    return;
  }
  copies_.Receive(notice.message, notice.channel == self_.ToHex(), [this](const Expiry& ended) {
    expiries_.Remove(ended);  // its copy may have been used while this node hung
    recovery_.NoteEnded(ended);
  });
}

void KeyWatch::Stop() {
  if (std::exchange(stopped_, true)) return;
  SaveKeyTimers();
  SendTimers();
}

void KeyWatch::SaveKeyTimers() {
  while (saved_.size() < kSavedBytesMax) {
    const std::optional<Expiry> expiry = expiries_.TakeAny();
    if (!expiry) return;
    AppendSavedTimer(&saved_, *expiry);
    // Its copy would publish the event a second time.
    copies_.NoteEnded(*expiry);
  }
}

void KeyWatch::Tick(WallTime now) {
  SendTimers();
  if (!stopped_) fields_.Tick(now);
  if (!stopped_ && events_.tells_expiry()) recovery_.Tick(self_);
  // Counted here, because a read that fails at once may be due again at once.
  for (size_t begun = looks_; !stopped_ && begun < kExpiryLooksMax; ++begun) {
    std::optional<Expiry> due = expiries_.TakeDue(now - kClocksDiffer);
    if (!due) due = copies_.TakeDue(now);
    if (!due) due = recovery_.TakeDue(now);
    if (!due) return;
    recovery_.NoteEnded(*due);
    LookWhetherExpired(*due);
  }
}

std::string KeyWatch::Save() {
  SaveKeyTimers();
  const bool lacks_some = !expiries_.empty() || !copies_.empty() || !recovery_.is_done();
  if (lacks_some && events_.tells_expiry()) AppendSavedTimer(&saved_, {});
  for (const size_t start = saved_.size(); saved_.size() - start < kSavedBytesMax;) {
    const std::optional<Expiry> expiry = fields_.TakeAny();
    if (!expiry) break;
    const std::array<std::string_view, 2> place = {expiry->place.first, expiry->place.second};
    AppendSavedTimer(&saved_, {{"", PackWords(place)}, expiry->at});
  }
  return std::exchange(saved_, {});
}

void KeyWatch::Restore(std::string_view saved, bool has_crashed) {
  bool lacks_some = has_crashed;
  for (ByteReader reader(saved); reader.ok() && !reader.AtEnd();) {
    const WallTime at(std::chrono::milliseconds(static_cast<int64_t>(reader.Varint())));
    const Place place{reader.Bytes(), reader.Bytes()};
    if (reader.ok() && !place.first.empty()) {
      Await(place, at);
    } else if (const auto words = UnpackWords(place.second); words && words->size() == 2) {
      fields_.Add({Place(words->front(), words->back()), at});
    } else {
      lacks_some = true;
    }
  }
  if (lacks_some) recovery_.Begin();
}

void KeyWatch::TellExpiredFields(Key key) {
  for (wire::Publication& published : events_.OfExpiredFields(key)) tell_(std::move(published));
}

void KeyWatch::TellEvicted(std::string_view bucket, std::string_view key) {
  for (wire::Publication& published : events_.OfEvicted(bucket, key)) tell_(std::move(published));
}

void KeyWatch::LookWhetherExpired(const Expiry& expiry) {
  ++looks_;
  Look(expiry.place, "EDDY.EXPIRED", [this, expiry](std::optional<int64_t> ms) {
    --looks_;
    // This node may be starting, or too few replicas may be up.
    if (const WallTime now = front_.now().wall; !ms && now < expiry.at + kExpiryRetriedFor) {
      expiries_.Add(expiry, now + kExpiryRetryPeriod);
    }
    // In a log, that read has deleted the key and published the event.
    if (logged_(expiry.place.first) != node::LoggedEvents::kNone) return;
    if (ms) copies_.NoteEnded(expiry);
    if (ms != expiry.at.time_since_epoch().count()) return;
    for (wire::Publication& published :
         events_.OfExpired(expiry.place.first, expiry.place.second)) {
      tell_(std::move(published));
    }
  });
}

}  // namespace eddy::server
