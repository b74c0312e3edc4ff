// Writes that are made only if the key has a certain version (model/types/version.h): what If-Match
// and If-None-Match of the HTTP door and eddyctl's --if-version are made of.
//
//   EDDY.PUTIF value expires-ms condition+    expires-ms: empty: as the bucket has it
//   EDDY.PUTIFMETA value expires-ms metadata condition+            (model/record/metadata.h)
//   EDDY.PUTMETA value expires-ms metadata [!+MS]     a plain put, where that runs as a command
//   EDDY.DELIF condition+
//   EDDY.CHECK condition+                      only looks: for transactions (key_steps.h)
//   EDDY.SHOW                                  likewise: the version, and the string or null
//
//   condition = "=" versions | "!" versions    the key has one of them; it has none of them
//             | "$" text                       it is a string, and that
//   versions  = "*" | [version ("," version)*] "*": any
//
// The reply is a status where the conditions hold: the key's new version, where it was written.
// Otherwise it is a string, the version that the key has. An empty one: there is no key. With the
// condition "!dot", which always holds, a space and the dot of the new value follow its version.
#include <algorithm>
#include <array>
#include <chrono>
#include <span>
#include <string>
#include <string_view>

#include "model/types/run.h"
#include "model/types/structures/number.h"
#include "model/types/version.h"
#include "model/types/whole.h"

namespace eddy::types {

namespace {

bool Names(std::string_view versions, std::string_view version) {
  if (version.empty()) return false;
  if (versions == "*") return true;
  while (!versions.empty()) {
    const std::string_view first = versions.substr(0, versions.find(','));
    if (first == version) return true;
    versions.remove_prefix(std::min(first.size() + 1, versions.size()));
  }
  return false;
}

std::string VersionOfKey(const Call& call, bool last_writer_wins) {
  if (call.key.type() == Type::kNone) return {};
  return VersionOf(call.key.record(), call.key.now(), last_writer_wins);
}

// Whether all conditions hold; answers where not, and where they make no sense.
bool MayWrite(const Call& call, std::span<const std::string_view> conditions,
              bool last_writer_wins) {
  const std::string version = VersionOfKey(call, last_writer_wins);
  for (const std::string_view condition : conditions) {
    if (condition.starts_with('$')) {
      if (call.key.type() == Type::kString && call.key.text() == condition.substr(1)) continue;
      call.reply.Bulk(version);
      return false;
    }
    const bool wanted = condition.starts_with('=');
    if (!wanted && !condition.starts_with('!')) {
      call.SyntaxError();
      return false;
    }
    if (Names(condition.substr(1), version) != wanted) {
      call.reply.Bulk(version);
      return false;
    }
  }
  return true;
}

// `conditions`: a last one, !+MS, counts the expiry from this command's time. It is always true.
// False: the expiry is malformed, which is answered.
bool PutValue(const Call& call, std::string_view metadata,
              std::span<const std::string_view> conditions) {
  std::optional<WallTime> expires_at;
  if (!call.words[2].empty()) {
    const auto ms = call.Integer(call.words[2]);
    if (!ms) return false;
    expires_at = ExpiryOfLoad(*ms);
    const std::string_view last = conditions.empty() ? std::string_view() : conditions.back();
    const int64_t ttl = last.starts_with("!+") ? ParseInteger(last.substr(2)).value_or(0) : 0;
    if (ttl > 0 && ttl < INT64_MAX / 2) {
      expires_at = call.key.now() + std::chrono::milliseconds(ttl);
    }
  }
  call.key.SetString(std::string(call.words[1]), expires_at, lattice::Metadata(metadata));
  return true;
}

void PutValueIf(const Call& call, std::string_view metadata,
                std::span<const std::string_view> conditions) {
  if (!MayWrite(call, conditions, call.key.terms().last_writer_wins)) return;
  if (!PutValue(call, metadata, conditions)) return;
  // The value is all that is there now, under the first of the fresh dots.
  const EditTerms& terms = call.key.terms();
  const lattice::Dot dot{.actor = terms.author.actor, .counter = terms.first_counter};
  const bool wants_dot = std::ranges::find(conditions, "!dot") != conditions.end();
  call.reply.Status(VersionOf({&dot, 1}) + (wants_dot ? " " + lattice::DotToText(dot) : ""));
}

void RunPutIf(const Call& call) { PutValueIf(call, {}, call.words.subspan(3)); }
void RunPutIfMeta(const Call& call) { PutValueIf(call, call.words[3], call.words.subspan(4)); }

void RunPutMeta(const Call& call) {
  call.key.Overwrite();
  if (PutValue(call, call.words[3], call.words.subspan(4))) call.reply.Status("OK");
}

void RunDelIf(const Call& call) {
  if (!MayWrite(call, call.arguments(), call.key.terms().last_writer_wins)) return;
  if (call.key.type() != Type::kNone) call.key.Clear();
  call.reply.Status("");
}

// Where keys have one order there is one value, so nobody is shown another one than the last.
void RunCheck(const Call& call) {
  if (MayWrite(call, call.arguments(), true)) call.reply.Status("OK");
}

void RunShow(const Call& call) {
  if (!call.Is(Type::kString)) return;
  call.reply.Array(2);
  call.reply.Bulk(VersionOfKey(call, true));
  const bool there = call.key.type() != Type::kNone;
  call.reply.BulkOrNull(there ? std::optional(call.key.text()) : std::nullopt);
}

}  // namespace

std::span<const Command> ConditionalCommands() {
  using enum Command::Flag;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("EDDY.CHECK", 2, kReadOnly, Scope::kWhole, kNoGrowth, kNoEvent, RunCheck),
      Step("EDDY.DELIF", 2, kWrite, Scope::kWhole, kNoGrowth, kNoEvent, RunDelIf),
      Step("EDDY.PUTIF", 4, kStore, Scope::kWhole, kNoGrowth, kNoEvent, RunPutIf),
      Step("EDDY.PUTIFMETA", 5, kStore, Scope::kWhole, kNoGrowth, kNoEvent, RunPutIfMeta),
      Step("EDDY.PUTMETA", 4, kStore, Scope::kSize, kNoGrowth,
           Event('$', "set", Event::When::kUnlessEmpty), RunPutMeta),
      Step("EDDY.SHOW", 1, kReadOnly, Scope::kWhole, kNoGrowth, kNoEvent, RunShow),
  });
  return kCommands;
}

}  // namespace eddy::types
