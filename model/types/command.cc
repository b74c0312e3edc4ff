#include "model/types/command.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text/glob.h"
#include "base/text/name_table.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/edit_series.h"
#include "model/types/run.h"
#include "model/types/string_notes.h"

namespace eddy::types {

namespace {

// As HDEL and LPOP, whose own event does not say that the key is gone.
bool OnlyRemovesElements(const Command& command) {
  return (command.flags & Command::kDenyOom) == 0 &&
         std::string_view("hlsz").contains(command.event.letter);
}

// A command works on one value, and would silently drop the others. It also knows nothing of the
// index entries that a value's terms and expiry belong to. Empty: it may run.
std::string_view ConflictOfCommand(const Command& command, const Elements& key) {
  if ((command.flags & Command::kWrite) == 0 || !key.is_edited()) return {};
  const lattice::Sibling* first = nullptr;
  std::string_view conflict;
  for (const lattice::Sibling& sibling : key.record().siblings()) {
    if (!IsString(sibling)) continue;
    const bool has_terms = !sibling.metadata.empty() && sibling.metadata.has_terms();
    if (!has_terms && !key.terms().keeps_siblings) continue;
    if (ExpiryOfString(key.record(), &sibling) <= key.now()) continue;
    if (has_terms) conflict = kHasTerms;
    if (first == nullptr) first = &sibling;
    if (key.terms().keeps_siblings && sibling.value != first->value) conflict = kHasSiblings;
  }
  if (conflict.empty()) return {};
  // These replace the whole key on purpose: Eddy's own are conditional writes and imports.
  constexpr auto kReplacing = std::to_array<std::string_view>(
      {"SET", "DEL", "EDDY.PUTIF", "EDDY.PUTIFMETA", "EDDY.PUTMETA", "EDDY.DELIF", "EDDY.LOAD"});
  return std::ranges::count(kReplacing, command.name) > 0 ? std::string_view() : conflict;
}

void RunCommand(const Call& call) {
  const Command* const command = FindCommand(call.name());
  CHECK(command != nullptr);
  if (call.words.size() < command->words_min()) return call.WrongWords();
  if (call.key.type() == Type::kString) {
    const std::string_view conflict = ConflictOfCommand(*command, call.key);
    if (!conflict.empty()) return call.reply.Error(conflict);
  }
  const bool existed = call.key.type() != Type::kNone;
  command->run(call);
  if (!existed || !OnlyRemovesElements(*command)) return;
  const size_t removed_later = call.ordered == nullptr ? 0 : call.ordered->removed.size();
  if (call.key.size() == removed_later) call.reply.AddEvent({'g', "del"});
}

// Of several commands in one.
void ForEach(std::span<const std::string_view> words,
             const std::function<void(uint64_t, std::span<const std::string_view>)>& run) {
  for (size_t at = 1; at + 1 < words.size(); at += 2) {
    const auto random = ParseInteger(words[at]);
    const auto one = UnpackWords(words[at + 1]);
    if (random && one && MannerOf(one->front()) != Manner::kUnknown)
      run(static_cast<uint64_t>(*random), *one);
  }
}

}  // namespace

std::vector<const Command*> Commands() {
  std::vector<const Command*> all;
  for (const auto commands :
       {StringCommands(),      HashCommands(),        KeyCommands(),         ListCommands(),
        SetCommands(),         SortedSetCommands(),   BitCommands(),         BitFieldCommands(),
        GeoCommands(),         GeoSearchCommands(),   HyperLogLogCommands(), StreamCommands(),
        StreamGroupCommands(), StreamInfoCommands(),  TraitCommands(),       TransferCommands(),
        WholeCommands(),       ConditionalCommands(), LockCommands(),        VerdictCommands(),
        ListClaimCommands(),   ItemCommands()}) {
    for (const Command& command : commands) all.push_back(&command);
  }
  return all;
}

const Command* FindCommand(std::string_view name) {
  static const auto kByName = [] {
    NameTable<Command> all;
    for (const Command* command : Commands()) all.Add(command);
    return all;
  }();
  return kByName.Find(name);
}

Manner MannerOf(std::string_view name) {
  const Command* const command = FindCommand(name);
  if (command == nullptr) return Manner::kUnknown;
  if ((command->flags & Command::kWrite) == 0) return Manner::kLooks;
  return (command->flags & Command::kDenyOom) != 0 ? Manner::kGrows : Manner::kShrinks;
}

Manner MannerOf(std::span<const std::string_view> words) {
  if (words.front() == kChunkEdit)
    return DotsOfChunkEdit(words) > 0 ? Manner::kGrows : Manner::kShrinks;
  if (words.front() != kSeveral) return MannerOf(words.front());
  Manner manner = Manner::kShrinks;
  ForEach(words, [&](uint64_t /*random*/, std::span<const std::string_view> one) {
    manner = std::max(manner, MannerOf(one));
  });
  return manner;
}

bool IsAddition(std::span<const std::string_view> words) {
  const Command* const command = words.empty() ? nullptr : FindCommand(words.front());
  if (command == nullptr || (command->flags & Command::kAdds) == 0) return false;
  if (command->name != "ZADD") return true;
  const auto first = std::ranges::find_if(words.subspan(1), [](std::string_view word) {
    return !WordIs(word, "CH") && !WordIs(word, "INCR");
  });
  return first == words.end() || !(WordIs(*first, "NX") || WordIs(*first, "XX") ||
                                   WordIs(*first, "GT") || WordIs(*first, "LT"));
}

uint64_t DotsFor(std::span<const std::string_view> words) {
  if (words.front() == kChunkEdit) return DotsOfChunkEdit(words);
  if (words.front() == kSeveral) {
    uint64_t dots = 0;
    ForEach(words, [&](uint64_t /*random*/, auto one) { dots += DotsFor(one); });
    return dots;
  }
  const Command* const command = FindCommand(words.front());
  const auto extra_dots = command == nullptr ? nullptr : command->growth.extra_dots;
  // An element a word, and the expiry of a new key.
  return words.size() + (extra_dots == nullptr ? 0 : extra_dots(words)) + 2;
}

std::string Look(std::span<const std::string_view> words, const lattice::Record& record,
                 WallTime now, uint64_t random) {
  Elements key(record, now);
  return RunOn(words, &key, random);
}

std::string RunOn(std::span<const std::string_view> words, Elements* key, uint64_t random,
                  OrderedKey* ordered, size_t reply_bytes_max) {
  std::string reply;
  ReplyWriter writer(&reply, reply_bytes_max);
  Random draws(random);
  RunCommand({words, *key, writer, draws, ordered});
  if (writer.has_overflowed()) {
    if (MannerOf(words) != Manner::kLooks) key->Abandon();
    ErrorReply(ReplyTooLarge(reply_bytes_max)).swap(reply);
  }
  return reply;
}

std::string Edit(std::span<const std::string_view> words, const EditTerms& terms,
                 lattice::Record* record) {
  if (words.front() == kSeveral) {
    EditSeries series(record, terms);
    ForEach(words, [&](uint64_t random, auto one) { series.Run(one, random); });
    series.Finish();
    return {};
  }
  Elements key(*record, terms);
  std::string reply = RunOn(words, &key, terms.random);
  key.Finish(record);
  return reply;
}

// --- What commands share

bool Call::Is(Type type) const {
  if (key.type() == type || key.type() == Type::kNone) return true;
  reply.Error(kWrongType);
  return false;
}

void Call::WrongWords() const {
  reply.Error(fmt::format("ERR wrong number of arguments for '{}' command", LowerCase(name())));
}

std::optional<int64_t> Call::Integer(std::string_view word) const {
  const auto number = ParseInteger(word);
  if (!number) reply.Error(kNotAnInteger);
  return number;
}

void ReplaceText(const Call& call, std::string value) {
  const bool there = call.key.type() != Type::kNone;
  call.key.SetString(std::move(value), there ? std::optional(call.key.expires_at()) : std::nullopt,
                     call.key.metadata());
}

std::optional<ScanPage> BeginScanReply(const Call& call, Type type) {
  ScanPage page;
  std::string_view pattern = "*";
  constexpr uint64_t kScanStepsMax = 2'000'000'000;  // as long as a request's deadline
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  // Which elements the cursor means is settled before the command runs.
  if (!ParseInteger(call.words[1])) return fail("ERR invalid cursor");
  for (size_t at = 2; at < call.words.size(); ++at) {
    const bool more = at + 1 < call.words.size();
    if (WordIs(call.words[at], "MATCH") && more) {
      pattern = call.words[++at];
    } else if (WordIs(call.words[at], "COUNT") && more) {
      const auto count = ParseInteger(call.words[++at]);
      if (!count) return fail(kNotAnInteger);
      if (*count < 1) return fail(kSyntaxError);
    } else if (WordIs(call.words[at], "NOVALUES") ||
               (type == Type::kSortedSet && WordIs(call.words[at], "NOSCORES"))) {
      page.no_values |= type == Type::kHash || WordIs(call.words[at], "NOSCORES");
    } else {
      return fail(kSyntaxError);
    }
  }
  if (!call.Is(type)) return std::nullopt;
  page.found = call.key.All();
  const GlobCost cost(pattern);
  uint64_t steps = 0;
  for (const Elements::Element* element : page.found) steps += cost.StepsFor(element->name.size());
  if (steps > kScanStepsMax) {
    return fail(
        "ERR this pattern would take seconds on elements of this size: use a lower COUNT "
        "or a shorter pattern");
  }
  std::erase_if(page.found, [&](const auto* each) { return !GlobMatches(pattern, each->name); });
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(call.key.next_page()));
  return page;
}

Range RangeOf(int64_t start, int64_t stop, size_t size) {
  const auto all = static_cast<int64_t>(size);
  if (start < 0) start = std::max<int64_t>(start + all, 0);
  if (stop < 0) stop += all;
  return {start, std::min(stop, all - 1)};
}

std::vector<const Elements::Element*> Draw(const Elements& key, int64_t count, Random* random) {
  std::vector<const Elements::Element*> all = key.All();
  std::vector<const Elements::Element*> drawn;
  if (all.empty()) return drawn;
  if (count < 0) {
    // `all` may be only a sample. An element repeats as often as it would among all of the key's.
    for (size_t distinct = 0; std::ssize(drawn) < -count;) {
      size_t at = random->Below(key.size());
      if (key.has_more() && at >= distinct && distinct < all.size()) {
        std::swap(all[distinct], all[distinct + random->Below(all.size() - distinct)]);
        at = distinct++;
      }
      drawn.push_back(all[at % all.size()]);
    }
    return drawn;
  }
  for (size_t i = 0; i < all.size() && std::cmp_less(i, count); ++i) {
    std::swap(all[i], all[i + random->Below(all.size() - i)]);
    drawn.push_back(all[i]);
  }
  return drawn;
}

}  // namespace eddy::types
