#include "server/api/redis/pubsub/resp_events.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/run.h"
#include "model/types/structures/number.h"
#include "model/types/transfer.h"
#include "node/features/commands/write_size.h"
#include "node/routing/bucket.h"
#include "server/api/redis/pubsub/resp_channels.h"

namespace eddy::server {

namespace {

// In the order in which Redis shows them; 'A' stands for the first ones, up to 'd'.
constexpr std::string_view kLetters = "g$lshzxetdmn";
constexpr size_t kLettersOfAll = 10;

bool Shows(types::Event::When when, std::span<const std::string_view> words,
           std::string_view reply) {
  const auto value = types::ReplyReader(reply).Next();
  if (!value || value->kind == types::ReplyKind::kError) return false;
  if (when == types::Event::When::kUnlessZero) return value->number > 0;
  if (when == types::Event::When::kAlways) return true;
  const bool nothing =
      value->kind == types::ReplyKind::kNull || value->kind == types::ReplyKind::kNoArray ||
      ((value->kind == types::ReplyKind::kArray || value->kind == types::ReplyKind::kPairs ||
        value->kind == types::ReplyKind::kSet) &&
       value->number == 0);
  // With GET it shows the value before.
  const bool shows_old = WordIs(words[0], "SET") &&
                         std::ranges::any_of(words, [](auto word) { return WordIs(word, "GET"); });
  return !nothing || shows_old;
}

// The names after FIELDS, as in HEXPIRE.
std::vector<std::string_view> FieldsNamedIn(std::span<const std::string_view> words) {
  const std::span<const std::string_view> rest(
      std::ranges::find_if(words, [](std::string_view word) { return WordIs(word, "FIELDS"); }),
      words.end());
  if (rest.size() < 3) return {};
  const int64_t count = types::ParseInteger(rest[1]).value_or(0);
  const size_t step = WordIs(words[0], "HSETEX") ? 2 : 1;
  std::vector<std::string_view> names;
  for (size_t i = 2; i < rest.size() && std::ssize(names) < count; i += step)
    names.push_back(rest[i]);
  return names;
}

// nullopt: it is of none of Redis's databases.
std::optional<std::string_view> DatabaseOf(std::string_view bucket) {
  constexpr std::string_view kFirst = node::BucketTable::kRedisBucket;
  if (!bucket.starts_with(kFirst)) return std::nullopt;
  if (bucket.size() == kFirst.size()) return "0";
  if (bucket.substr(kFirst.size()) == ":0") return RespChannels::kStandaloneDatabase;
  return bucket[kFirst.size()] == ':' ? std::optional(bucket.substr(kFirst.size() + 1))
                                      : std::nullopt;
}

}  // namespace

uint32_t RespEvents::KindOf(char letter) {
  const size_t place = kLetters.find(letter);
  return place == kLetters.npos ? 0 : uint32_t{1} << (2 + place);
}

std::optional<RespEvents> RespEvents::Parse(std::string_view letters) {
  RespEvents events;
  for (const char letter : letters) {
    if (letter == 'K') {
      events.kinds_ |= kByKey;
    } else if (letter == 'E') {
      events.kinds_ |= kByEvent;
    } else if (letter == 'A') {
      for (const char one : kLetters.substr(0, kLettersOfAll)) events.kinds_ |= KindOf(one);
    } else if (const uint32_t kind = KindOf(letter); kind != 0) {
      events.kinds_ |= kind;
    } else {
      return std::nullopt;
    }
  }
  return events;
}

std::string RespEvents::Letters() const {
  std::string letters;
  const auto add = [&](std::string_view some) {
    for (const char letter : some) {
      if ((kinds_ & KindOf(letter)) != 0) letters += letter;
    }
  };
  add(kLetters.substr(0, kLettersOfAll));
  if (letters.size() == kLettersOfAll) letters = "A";
  if ((kinds_ & kByKey) != 0) letters += 'K';
  if ((kinds_ & kByEvent) != 0) letters += 'E';
  add(kLetters.substr(kLettersOfAll));
  return letters;
}

bool RespEvents::tells_expiry() const { return any() && (kinds_ & KindOf('x')) != 0; }

void RespEvents::Add(std::string_view bucket, std::string_view key, char letter,
                     std::string_view event, std::vector<wire::Publication>* published) const {
  const auto database = DatabaseOf(bucket);
  if (!database || (kinds_ & KindOf(letter)) == 0) return;
  if ((kinds_ & kByKey) != 0) {
    published->push_back({.channel = fmt::format("__keyspace@{}__:{}", *database, key),
                          .message = std::string(event),
                          .sharded = false});
  }
  if ((kinds_ & kByEvent) != 0) {
    published->push_back({.channel = fmt::format("__keyevent@{}__:{}", *database, event),
                          .message = std::string(key),
                          .sharded = false});
  }
}

std::vector<wire::Publication> RespEvents::Of(const wire::ClientRequest& request,
                                              std::string_view reply) const {
  std::vector<wire::Publication> published;
  const auto add = [&](char letter, std::string_view event) {
    Add(request.bucket, request.key, letter, event, &published);
  };
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    add('$', "set");
    if (put->expires_at != lattice::Sibling::kNever) add('g', "expire");
  } else if (std::holds_alternative<wire::DeleteAction>(request.action)) {
    add('g', "del");
  }
  const auto* edit = std::get_if<wire::EditAction>(&request.action);
  const auto words = edit == nullptr ? std::nullopt : UnpackWords(edit->words);
  // A program publishes its own events, and the reply of a batch holds those of other keys.
  if (!words || node::RunsProgram(request)) return published;
  return OfCommand({request.bucket, request.key}, {.words = *words, .reply = reply});
}

std::vector<wire::Publication> RespEvents::OfMove(const wire::ClientRequest& step,
                                                  std::string_view reply) const {
  std::vector<wire::Publication> published;
  // That call also reports the fields that will expire.
  if (Of(step, reply).empty()) return published;
  const auto* const edit = std::get_if<wire::EditAction>(&step.action);
  const bool deletes = edit != nullptr && FirstWord(edit->words) == "DEL";
  Add(step.bucket, step.key, 'g', deletes ? "move_from" : "move_to", &published);
  return published;
}

std::vector<wire::Publication> RespEvents::OfCommand(node::KeyEvents::Key key,
                                                     const node::KeyEvents::Command& done) const {
  std::vector<wire::Publication> published;
  const auto add = [&](char letter, std::string_view event) {
    Add(key.bucket, key.name, letter, event, &published);
  };
  const std::span<const std::string_view> words = done.words;
  if (words.empty()) return published;
  if (done.is_plain && words.front() != "DEL") {
    add('$', "set");
    // A put with an expiry is EDDY.LOAD string EXPIRY VALUE, or SET VALUE PX TTL.
    if (words.size() > 2 && words[2] != "-1") add('g', "expire");
    return published;
  }
  const types::Command* const command = types::FindCommand(words.front());
  const bool shows = command != nullptr && !command->event.name.empty() &&
                     Shows(command->event.when, words, done.reply);
  // An expiry in the past publishes only the `del` of its reply.
  const bool is_replaced = shows && command->event.name == "expire" &&
                           types::ReplyReader(done.reply).NextEvent().has_value();
  // So does a STORE whose result is empty, which loads no elements.
  const bool loads_nothing = words.size() == 3 && words.front() == "EDDY.LOAD";
  if (shows && !is_replaced && !loads_nothing) add(command->event.letter, command->event.name);
  types::ReplyReader reader(done.reply);
  while (const auto event = reader.NextEvent()) {
    add(event->letter, event->name);
    if (event->expires_ms > 0 && !published.empty() && on_field_expiry) {
      on_field_expiry(key, FieldsNamedIn(words),
                      WallTime(std::chrono::milliseconds(event->expires_ms)));
    }
  }
  if (shows && any() && (kinds_ & KindOf('h')) != 0 && on_field_expiry && DatabaseOf(key.bucket)) {
    for (const auto& [at, fields] : types::ExpiringFieldsOf(words))
      on_field_expiry(key, fields, at);
  }
  const bool sets_expiry = shows && command->name == "SET" && words.size() > 2 &&
                           std::ranges::any_of(words.subspan(2), [](std::string_view word) {
                             return WordIs(word, "EX") || WordIs(word, "PX") ||
                                    WordIs(word, "EXAT") || WordIs(word, "PXAT");
                           });
  if (sets_expiry) add('g', "expire");
  return published;
}

std::vector<wire::Publication> RespEvents::OfExpiredFields(node::KeyEvents::Key key) const {
  std::vector<wire::Publication> published;
  Add(key.bucket, key.name, 'h', "hexpired", &published);
  return published;
}

std::vector<wire::Publication> RespEvents::OfEvicted(std::string_view bucket,
                                                     std::string_view key) const {
  std::vector<wire::Publication> published;
  Add(bucket, key, 'e', "evicted", &published);
  return published;
}

std::vector<wire::Publication> RespEvents::OfExpired(std::string_view bucket,
                                                     std::string_view key) const {
  std::vector<wire::Publication> published;
  Add(bucket, key, 'x', "expired", &published);
  return published;
}

}  // namespace eddy::server
