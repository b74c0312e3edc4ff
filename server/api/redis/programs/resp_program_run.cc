// A program at the first owner of its keys (server/api/redis/programs/resp_program.h): its
// commands, and those that its scripts call, run by their own handlers on what the keys hold.
#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/glob.h"
#include "base/text/string_growth.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/commands/write_size.h"
#include "node/features/listing/key_list.h"
#include "node/routing/bucket.h"
#include "ring/token.h"
#include "server/api/redis/commands/resp_walk.h"
#include "server/api/redis/lua/lua.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_eval.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/programs/resp_put_back.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_error.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_reply.h"

namespace eddy::server {

// The connection that a program's commands come by: its front answers from the keys as the program
// has left them so far. Programs use it one after the other.
class RespProgramDoor final : public Front, public Outlet {
 public:
  // Borrows both until the next program.
  void Open(const RespProgramHost& host, types::Overlay* keys, const RespProgram& program) {
    node_ = host.front;
    events_ = &host.clients->events();
    keys_ = keys;
    began_at_ = keys->now();
    bucket_ = node::BucketTable::RedisBucket(program.database);
    may_grow_ = program.may_grow;
    was_refused_ = false;
    published_.clear();
    published_bytes_ = 0;
  }
  RespPipeline& pipeline() { return pipeline_; }
  // The program has tried to add data to a database that is over its limit.
  bool was_refused() const { return was_refused_; }
  // Of the command that was given to the pipeline.
  std::string TakeReply() {
    bool is_cut = false;
    while (!asked_.empty()) {
      auto [request, done] = std::move(asked_.front());
      asked_.pop_front();
      // The values of an MGET are appended one by one.
      is_cut = reply_.size() > kRecordBytesMax;
      ReserveNearLimit(&reply_, kRecordBytesMax + kValueBytesMax);
      wire::ClientReply reply = is_cut ? Refusal("too large") : Do(request);
      if (events_->any() && !reply.error) {
        std::ranges::move(events_->Of(request, reply.result), std::back_inserter(published_));
      }
      done(std::move(reply));
    }
    if (is_cut) {
      std::string().swap(reply_);
      pipeline_.Answer().Error(types::ReplyTooLarge(kRecordBytesMax));
    }
    return std::exchange(reply_, {});
  }
  std::vector<wire::Publication> TakePublished() { return std::move(published_); }
  size_t published_bytes() const { return published_bytes_; }

  void Submit(wire::ClientRequest&& request, Done done) override {
    asked_.emplace_back(std::move(request), std::move(done));
  }
  // Nothing in a program waits.
  uint64_t Block(wire::ClientRequest, Duration, Done) override { return 0; }
  void Unblock(uint64_t) override {}
  void PutBack(wire::ClientRequest) override {}
  void ListKeys(wire::KeyListRequest, Listed listed) override { listed({}); }
  void Admin(wire::AdminRequest, Answered answered) override { answered({}); }
  void Publish(wire::Publication publication) override {
    published_bytes_ += publication.channel.size() + publication.message.size();
    published_.push_back(std::move(publication));
  }
  wire::NodeStatus Status() override { return node_->Status(); }
  uint8_t AvailableReplicasOf(std::string_view bucket) override {
    return node_->AvailableReplicasOf(bucket);
  }
  std::string Metrics(bool /*with_names*/) override { return {}; }
  const ring::Layout& layout() override { return node_->layout(); }
  // The time of a replicated log may be ahead of this node's clock.
  Now now() override {
    const Now own = node_->now();
    return {own.monotonic, std::max(own.wall, began_at_)};
  }

  std::string* out() override { return &reply_; }
  void CloseAfterFlush() override {}
  void Wake() override {}

 private:
  wire::ClientReply Do(const wire::ClientRequest& request) {
    if (request.bucket != bucket_) return Refusal("a transaction or script stays in its database");
    if (!may_grow_ && node::MayGrow(request)) {
      was_refused_ = true;
      return Refusal(std::string(kRespOverLimit));
    }
    if (const auto* get = std::get_if<wire::GetAction>(&request.action)) {
      return get->words.empty() ? Get(request.key) : Run(request.key, get->words);
    }
    if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
      return Run(request.key, edit->words);
    }
    if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
      const std::string until = std::to_string(put->expires_at.time_since_epoch().count());
      std::vector<std::string_view> words = {"SET", put->value};
      if (put->expires_at != lattice::Sibling::kNever) {
        words.insert(words.end(), {"PXAT", until});
      }
      return Run(request.key, PackWords(words));
    }
    return Refusal("this is not allowed in a transaction or script");
  }

  static wire::ClientReply Refusal(std::string text) {
    return {.error = Error{Code::kInvalidArgument, std::move(text)}};
  }
  wire::ClientReply Run(const std::string& key, std::string_view words) {
    return {.result = keys_->Run(key, words)};
  }
  // As a plain read shows it.
  wire::ClientReply Get(const std::string& key) {
    const std::string result = keys_->Run(key, PackWords(std::array<std::string_view, 1>{"GET"}));
    const auto value = types::ReplyReader(result).Next();
    if (value && value->kind == types::ReplyKind::kError) {
      wire::ClientReply refusal = Refusal(std::string(value->text));
      if (value->text == types::kWrongType) refusal.error->reason = Reason::kWrongType;
      return refusal;
    }
    wire::ClientReply reply;
    if (value && value->kind == types::ReplyKind::kBulk) {
      reply.siblings.push_back({.value = std::string(value->text)});
    }
    return reply;
  }

  Front* node_ = nullptr;
  const RespEvents* events_ = nullptr;
  types::Overlay* keys_ = nullptr;
  std::string bucket_;
  bool may_grow_ = true;
  bool was_refused_ = false;
  std::deque<std::pair<wire::ClientRequest, Done>> asked_;
  WallTime began_at_;
  std::vector<wire::Publication> published_;
  size_t published_bytes_ = 0;
  std::string reply_;
  RespPipeline pipeline_{this, this, {}};
};

namespace {

// No message could carry the reply back to the client's node, so the writes must not take effect.
constexpr std::string_view kReplyTooLarge =
    "-ERR nothing done: the reply would have more than 64 MiB; read fewer values in one "
    "transaction or script\r\n";
RespProgramDoor& ProgramDoorOf(RespClients* clients) {
  auto& door = clients->program_door();
  if (door == nullptr) door = std::make_shared<RespProgramDoor>();
  return *door;
}

// One program while it runs.
class ProgramRun final : LuaHost {
 public:
  using Words = std::span<const std::string_view>;

  ProgramRun(const RespProgramHost& host, const RespProgram& program,
             const node::ProgramInput& input)
      : host_(host),
        program_(program),
        input_(input),
        keys_(*input.keys),
        door_(ProgramDoorOf(host.clients)) {
    door_.Open(host, input.keys, program);
    options_.clients = host.clients;
    options_.authority = host.authority;
    client_.user = program.user;
    client_.peer_address = program.from;
    client_.is_forwarded = true;
    client_.database = program.database;
    if (program.database == node::BucketTable::kStandaloneDatabase) {
      client_.port = RespPort::kStandalone;
    }
  }

  // Whether the keys that were watched are as they were.
  bool IsAsWatched() {
    return std::ranges::all_of(program_.watched, [&](const RespWatched& watched) {
      // If this batch has deleted the key again, its revision changes only when the batch ends.
      if (keys_.HasCreated(watched.key)) return false;
      const std::string_view command = "EDDY.REVISION";
      return keys_.Run(watched.key, PackWords({&command, 1})) == watched.state;
    });
  }

  // What KEYS was asked for, and nobody has listed yet: nothing that was done counts.
  const std::optional<std::string>& lacks_listed() const { return lacks_listed_; }
  bool lacks_script() const { return lacks_script_; }

  std::string Run(Words words) {
    const RespCommand* const command = FindRespCommand(words);
    return RespIsScript(*command) ? RunScript(*command, words)
                                  : RunCommand(*command, words, program_.version);
  }

  // Several scripts that are no transaction. If one is stopped, each comes again by itself.
  bool is_batch() const { return !program_.is_transaction && program_.commands.size() > 1; }
  // Only with RespProgram::tracked.
  const std::set<std::string>& undeclared_reads() const { return undeclared_reads_; }
  std::string OverwrittenReads() const {
    std::string flags;
    for (const std::string& key : program_.digested.keys) {
      const auto read = reads_.find(key);
      flags += read != reads_.end() && read->second ? '1' : '0';
    }
    return flags;
  }
  bool timed_out() const { return timed_out_; }
  bool was_refused() const { return door_.was_refused(); }
  std::vector<wire::Publication> TakePublished() { return door_.TakePublished(); }
  // Returns what adds the calls of its scripts to the statistics. Their time is the script's.
  std::function<void()> TakeCalls() {
    if (calls_.empty()) return nullptr;
    return [times = &host_.clients->times(), calls = std::move(calls_)] {
      for (const auto& [command, count] : calls) {
        for (size_t i = 0; i < count; ++i) times->Count(*command, {});
      }
    };
  }

 private:
  // Whether nothing but the keys has to see the program's commands.
  bool NeedsNoRequests() const {
    return client_.database == program_.database && program_.may_grow &&
           !host_.clients->events().any();
  }

  // Most calls only pass their words to a key.
  static bool IsPassedToKey(const RespCommand& command, Words words) {
    if (command.handler == RespRunOnKey) return (command.flags & RespCommand::kBlocks) == 0;
    if (words.size() == 3) return command.name == "SET";
    return words.size() == 2 &&
           (command.name == "GET" || command.name == "DEL" || command.name == "EXISTS");
  }

  std::string RunCommand(const RespCommand& command, Words words, RespVersion version) {
    door_.pipeline().set_version(version);
    const RespCall call{command, words, door_, door_.pipeline(), client_, *host_.clients, options_};
    if (IsPassedToKey(command, words) && NeedsNoRequests()) {
      RespWriter writer = door_.pipeline().Answer();
      const std::string_view key = words[static_cast<size_t>(command.first_key)];
      RespWriteReply(keys_.Run(key, RespWordsOnKey(call)), &writer);
    } else if (command.name == "MSET" && words.size() % 2 == 1 && NeedsNoRequests()) {
      for (size_t at = 1; at < words.size(); at += 2) {
        keys_.Run(words[at], PackWords(std::array<std::string_view, 2>{"SET", words[at + 1]}));
      }
      call.Ok();
    } else if (RespWalksKeys(command)) {
      RunOnListed(call);
    } else if (command.name.ends_with("PUBLISH")) {
      Publish(call);
    } else {
      (command.flags & RespCommand::kBlocks) != 0 ? RespTry(call) : command.handler(call);
    }
    return door_.TakeReply();
  }

  // Messages wait in memory until the program's writes are stored.
  void Publish(const RespCall& call) {
    const std::string_view channel = call.arguments[1];
    const bool sharded = call.command.name == "SPUBLISH";
    if (RespChannels::IsReserved(channel, sharded)) return call.Error(RespChannels::kReservedError);
    if (door_.published_bytes() > kRecordBytesMax) {
      return call.Error("ERR a script publishes at most 64 MiB; publish less at a time");
    }
    door_.Publish({.channel = RespChannels::PublishedAs(client_, channel),
                   .message = std::string(call.arguments[2]),
                   .sharded = sharded});
    const RespChannels& channels = host_.clients->channels();
    call.pipeline.Answer().Integer(channels.Receivers(channel, sharded) +
                                   channels.RemoteReceivers(client_, channel, sharded));
  }

  std::string TypeOf(std::string_view key) {
    const std::string type = keys_.Run(key, PackWords(std::array<std::string_view, 1>{"TYPE"}));
    return std::string(types::ReplyReader(type).Next()->text);
  }

  // The keys that there were just before the program. Nullopt: they have to be listed.
  std::optional<std::vector<std::string>> ListedBefore(
      std::string_view pattern, const std::function<bool(std::string_view)>& is_wanted) const {
    if (keys_.has_flushed()) return std::vector<std::string>();
    const auto listed = std::ranges::find(program_.listed, pattern, &RespListed::pattern);
    if (listed == program_.listed.end()) return std::nullopt;
    std::vector<std::string> keys = listed->keys;
    if (listed->listing == 0) return keys;
    const auto changes = input_.changes_of ? input_.changes_of(listed->listing) : std::nullopt;
    if (!changes) return std::nullopt;
    changes->Correct(is_wanted, &keys);
    return keys;
  }

  // Those, and what it has made of its own since.
  std::set<std::string> Listed(std::string_view pattern) {
    const auto visible = RespVisible(host_.authority, asker());
    const auto is_wanted = [&](std::string_view key) {
      return GlobMatches(pattern, key) && (!visible || visible(key));
    };
    const auto before = ListedBefore(pattern, is_wanted);
    if (!before) {
      lacks_listed_ = pattern;
      return {};
    }
    std::set<std::string> keys(before->begin(), before->end());
    for (const std::string& key : keys_.Names()) {
      keys.erase(key);
      if (is_wanted(key) && TypeOf(key) != "none") keys.insert(key);
    }
    return keys;
  }

  void RunOnListed(const RespCall& call) {
    if (client_.database != program_.database) {
      return call.Error("ERR a transaction or script stays in its database");
    }
    if (call.command.name == "SCAN") return ScanListed(call);
    if (call.command.name == "DBSIZE") {
      return call.pipeline.Answer().Integer(std::ssize(Listed("*")));
    }
    if (call.command.name == "KEYS") {
      return WriteListed(Listed(call.arguments[1]), call.pipeline.Answer());
    }
    if (!RespIsFlush(call)) return call.SyntaxError();
    if (host_.front != nullptr) RespNoteFlush(call, host_.front);
    if (keys_.Flush()) return call.Ok();
    for (const std::string& key : Listed("*")) {
      keys_.Run(key, PackWords(std::array<std::string_view, 1>{"DEL"}));
    }
    call.Ok();
  }

  // Its cursors are those of a plain SCAN, so a client can continue in another script.
  void ScanListed(const RespCall& call) {
    // Small pages save nothing here, and Lua can still unpack so many.
    constexpr size_t kUsualCount = 1000;
    const auto scan = RespReadScan(call);
    if (!scan) return;
    std::multimap<uint64_t, std::string>& all = scans_[scan->pattern];
    if (all.empty() || scan->cursor == 0) {
      all.clear();
      const std::string bucket = node::BucketTable::RedisBucket(program_.database);
      for (const std::string& key : Listed(scan->pattern)) {
        all.emplace(node::ListCursorAt(ring::TokenOf(bucket, key).value), key);
      }
    }
    auto next = all.lower_bound(scan->cursor);
    auto end = next;
    for (size_t left = scan->count.value_or(kUsualCount); left > 0 && end != all.end(); --left) {
      end = all.upper_bound(end->first);
    }
    std::set<std::string> keys;
    for (; next != end; ++next) {
      const std::string& key = next->second;
      const bool is_deleted = keys_.Has(key) ? TypeOf(key) == "none" : keys_.has_flushed();
      if (!is_deleted && (scan->type.empty() || TypeOf(key) == scan->type)) keys.insert(key);
    }
    RespWriter writer = call.pipeline.Answer();
    writer.Array(2);
    writer.Bulk(std::to_string(end == all.end() ? 0 : end->first));
    WriteListed(keys, writer);
  }

  static void WriteListed(const std::set<std::string>& keys, RespWriter writer) {
    writer.Array(keys.size());
    for (const std::string& key : keys) writer.Bulk(key);
  }

  std::string RunScript(const RespCommand& command, Words words) {
    reads_only_ = command.name.ends_with("_RO");
    LuaScript script = RespScriptIn(command, words);
    RespScripts& cache = host_.clients->scripts();
    std::shared_ptr<const RespCachedScript> named;
    if (command.name.starts_with("EVALSHA")) {
      named = cache.Share(script.source);
      lacks_script_ = named == nullptr;
      if (lacks_script_) return {};
      script.source = named->source;
    } else if (script.function.empty() &&
               script.source.size() >= host_.clients->named_script_bytes_min) {
      cache.Add(script.source);
    }
    script.random = keys_.seed() + ++scripts_ * 0x9e3779b97f4a7c15;
    SetTimeLimits(&script);
    LuaInterpreter& lua = host_.clients->lua();
    const MonotonicTime began = program_.is_transaction ? lua.cpu_now() : MonotonicTime();
    LuaResult result = lua.Run(script, program_.version, this);
    if (program_.is_transaction) scripts_took_ += lua.cpu_now() - began;
    timed_out_ = result.timed_out;
    if (program_.tracked) {
      for (const std::string_view key : script.keys) undeclared_reads_.erase(std::string(key));
    }
    client_.database = program_.database;
    if (result.stopped) keys_.TakeBack();
    return std::move(result.reply);
  }

  bool MayContinue(Duration used) override {
    used += scripts_took_;
    if (input_.may_continue && !input_.may_continue(used)) return false;
    const bool is_trial = is_batch() || lacks_listed_ || was_refused() || keys_.taken_back();
    return !is_trial || used < node::kTrialRunTimeMax;
  }

  // The scripts of a transaction share their limits, because nothing else runs between them.
  void SetTimeLimits(LuaScript* script) {
    const ScriptTimeLimit& limit = host_.clients->script_time();
    script->time = {limit.total(), scripts_took_};
    // Only commands are slower than in Redis, so by default a loop of plain Lua ends early.
    script->time_without_calls = {kLuaTimeMax + limit.beyond_default(),
                                  calls_.empty() ? scripts_took_ : Duration()};
    // Each of them may be too short for the interpreter to notice.
    if (scripts_took_ < reviewed_after_ + LuaInterpreter::kBusyPeriod) return;
    reviewed_after_ = scripts_took_;
    host_.clients->lua().NoteBusy();
    if (!MayContinue({})) script->time.spent = limit.total();
  }

  RespAsker asker() const { return RespAskerOf(client_); }

  // Empty: a script may call it.
  std::string WhyNot(const RespCommand* command, Words words) const {
    if (command == nullptr || command->handler == nullptr) {
      return IsRespCommandName(words[0]) ? "ERR This Redis command is not allowed from script"
                                         : "ERR Unknown Redis command called from script";
    }
    if (!command->TakesArguments(words.size())) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    if (!RespIsForPrograms(*command) || RespIsOnlyForTransactions(*command) ||
        RespIsScript(*command)) {
      return "ERR This Redis command is not allowed from script";
    }
    // The node refuses the script anyway, so its keys need not fill the memory.
    if (keys_.lacking().size() > node::kLongProgramKeysMax) {
      return fmt::format("ERR a script has {} keys at most", node::kLongProgramKeysMax);
    }
    if (reads_only_ && (command->flags & RespCommand::kWrite) != 0) {
      return "ERR Write commands are not allowed from read-only scripts.";
    }
    return RespDenial(host_.authority, asker(), *command, words);
  }

  void NoteTrackedKeys(const RespCommand& command, Words words) {
    const std::vector<RespKey> keys = RespKeysOf(command, words);
    for (const RespKey& key : keys) {
      if ((command.flags & RespCommand::kReadOnly) != 0) {
        undeclared_reads_.emplace(key.key);
        reads_.emplace(key.key, false);
      } else if (const auto read = reads_.find(key.key); read != reads_.end()) {
        read->second = true;
      }
    }
    if (command.name != "FLUSHDB") return;
    for (auto& [key, is_overwritten] : reads_) is_overwritten = true;
  }

  std::string Call(Words words, RespVersion version) override {
    const RespCommand* const command = FindRespCommand(words);
    const std::string why_not = WhyNot(command, words);
    if (why_not.empty()) {
      ++calls_[command];
      if (program_.tracked) NoteTrackedKeys(*command, words);
      return RunCommand(*command, words, version);
    }
    door_.pipeline().Answer().Error(why_not);
    return door_.TakeReply();
  }

  std::optional<bool> Allows(Words words) override {
    const RespCommand* const command = FindRespCommand(words);
    if (command == nullptr || !command->TakesArguments(words.size())) return std::nullopt;
    return RespDenial(host_.authority, asker(), *command, words).empty();
  }

  const RespProgramHost& host_;
  const RespProgram& program_;
  const node::ProgramInput& input_;
  types::Overlay& keys_;
  RespProgramDoor& door_;
  RespClient client_;
  RespOptions options_;
  std::optional<std::string> lacks_listed_;
  std::set<std::string> undeclared_reads_;
  std::map<std::string, bool, std::less<>> reads_;  // with whether a write has followed
  std::map<std::string, std::multimap<uint64_t, std::string>> scans_;  // by pattern and cursor
  std::map<const RespCommand*, size_t> calls_;                         // by scripts
  Duration scripts_took_{};    // CPU time of those that have ended
  Duration reviewed_after_{};  // of that
  uint64_t scripts_ = 0;       // that have begun
  bool reads_only_ = false;    // the last of them
  bool lacks_script_ = false;
  bool timed_out_ = false;
};

// After a peek has found something (server/api/redis/programs/resp_wait.h).
constexpr Duration kTakenWithin = std::chrono::milliseconds(100);

// The program has asked KEYS for this, and needs to be run again, with the answer. An older door
// shows its client an error.
constexpr std::string_view kLacksListed = "-EDDYKEYS ";

std::string ReplyLacking(std::string_view pattern) {
  return std::string(kLacksListed) + EncodeBase64(pattern, Base64::kStandard) + "\r\n";
}

// An empty one stands for a key that has no digest.
void AppendDigests(const RespProgram& program, types::Overlay* keys,
                   std::vector<std::string>* digests) {
  for (const std::string& key : program.digested.keys) {
    std::string reply = keys->Run(key, PackWords({&kDigestCommand, 1}));
    const bool is_known = types::ReplyReader(reply).Next()->kind == types::ReplyKind::kBulk;
    digests->push_back(is_known ? std::move(reply) : std::string());
  }
}

}  // namespace

std::optional<std::string> RespPatternLackingIn(std::string_view reply) {
  if (!reply.starts_with(kLacksListed) || !reply.ends_with("\r\n")) return std::nullopt;
  reply.remove_prefix(kLacksListed.size());
  reply.remove_suffix(2);
  return DecodeBase64(reply, Base64::kStandard);
}

bool RespSaysReplyIsTooLarge(std::string_view reply) {
  return reply.starts_with('-') &&
         (reply == kReplyTooLarge ||
          reply.substr(1).starts_with(types::ReplyTooLarge(kRecordBytesMax)));
}

int64_t RespAddedBytesMax(const node::ProgramInput& input, const RespProgram& program) {
  if (!program.reserved_bytes) return INT64_MAX;
  return input.keys->added_bytes() + std::ssize(input.program) + *program.reserved_bytes;
}

node::ProgramOutput RunRespProgram(const RespProgramHost& host, const node::ProgramInput& input) {
  const auto program = RespProgram::Unpack(input.program);
  if (!program) {
    return {.reply = "-ERR the key leader does not know one of the commands; upgrade it\r\n"};
  }
  if (program->after != 0 && !(input.has_run && input.has_run(program->after))) {
    return {.reply = std::string(kRespTooEarly)};
  }
  if (program->subscriptions != 0) {
    // The messages that follow in the log count the group, although its vote is still to come.
    host.clients->channels().counts().NotePlaced(program->subscriptions);
    node::ProgramOutput placed{.reply = "+OK\r\n"};
    placed.published.push_back(SubscriptionQueue::MarkerOf(program->subscriptions));
    return placed;
  }
  if (!program->parts.empty()) return RunRespBatch(host, input, *program);
  node::ProgramOutput output = RunRespCommands(host, input, *program);
  if (program->has_steps && RespSaysReplyIsTooLarge(output.reply)) {
    input.keys->TakeBack();
    return {.reply = {},
            .error = Error{Code::kTooLarge, "the reply is too large; read fewer keys"}};
  }
  return output;
}

node::ProgramOutput RunRespCommands(const RespProgramHost& host, const node::ProgramInput& input,
                                    const RespProgram& program) {
  node::ProgramOutput output;
  RespWriter writer(&output.reply, program.version);
  ProgramRun run(host, program, input);
  if (!run.IsAsWatched()) {
    writer.NoArray();
    return output;
  }
  if (program.is_transaction) writer.Array(program.commands.size());
  const auto undone = [&](std::string_view reply) {
    input.keys->TakeBack();
    return node::ProgramOutput{.reply = std::string(reply)};
  };
  const bool is_batch = run.is_batch();
  const int64_t added_bytes_max = RespAddedBytesMax(input, program);
  // The node's own clock stands still during a turn.
  const LuaInterpreter& lua = host.clients->lua();
  const MonotonicTime began = lua.now();
  std::vector<std::string> digests;
  AppendDigests(program, input.keys, &digests);
  for (const std::string& command : program.commands) {
    const std::string reply = run.Run(*UnpackWords(command));
    const size_t reply_bytes = output.reply.size() + reply.size();
    if (run.lacks_script()) return undone(is_batch ? kRespOneByOne : kRespLacksScript);
    if (is_batch && (input.keys->taken_back() || run.lacks_listed() || run.was_refused() ||
                     input.keys->added_bytes() > added_bytes_max || reply_bytes > kValueBytesMax ||
                     lua.now() > began + kRespBatchTimeMax)) {
      return undone(kRespOneByOne);
    }
    if (run.lacks_listed()) return undone(ReplyLacking(*run.lacks_listed()));
    if (run.was_refused()) return undone(fmt::format("-{}\r\n", kRespOverLimit));
    if (const std::string& refusal = input.keys->refusal(); !refusal.empty()) {
      return undone(fmt::format("-{}\r\n", refusal));
    }
    if (reply_bytes > kRecordBytesMax) return undone(kReplyTooLarge);
    if (run.timed_out()) {
      return {.reply = reply, .timed_out = true, .on_done = [clients = host.clients] {
                clients->script_time().NoteTimeout(clients->lua().now());
              }};
    }
    // A script has passed a limit, which takes back what came before it too.
    if (input.keys->taken_back()) return undone(reply);
    ReserveNearLimit(&output.reply, kRecordBytesMax);
    output.reply += reply;
  }
  if (input.keys->added_bytes() > added_bytes_max) {
    const int64_t needed = input.keys->added_bytes() - added_bytes_max + *program.reserved_bytes;
    return undone(fmt::format("{}{}\r\n", kRespReserveMore, needed));
  }
  RespQuoteScriptReply(&output.reply);
  AppendDigests(program, input.keys, &digests);
  if (!digests.empty() && program.tracked) digests.push_back(run.OverwrittenReads());
  if (!digests.empty()) output.reply.insert(0, RespDigestsLine(digests));
  if (!run.undeclared_reads().empty()) {
    output.reply.insert(0, RespReadsLine(run.undeclared_reads()));
  }
  output.took = lua.now() - began;
  output.id = program.id;
  output.puts_back = program.from == kRespPutBackSender;
  output.published = run.TakePublished();
  output.on_done = run.TakeCalls();
  if (input.may_wait &&
      RespIsToWait(program.commands[0], output.reply, input.has_waited, input.keys)) {
    RespProgram waits = program;
    waits.commands[0] = RespWaitsAs(program.commands[0], input.keys);
    output.waits_as = waits.Pack();
    output.rivals = RespRivals(*UnpackWords(waits.commands[0]));
  }
  if (program.peeks) {
    input.keys->TakeBack();
    output.published.clear();
    const bool has_rivals =
        input.may_wait && !RespRivals(*UnpackWords(program.commands[0])).empty();
    if (has_rivals && !output.reply.starts_with('-')) output.reserves_for = kTakenWithin;
  }
  return output;
}

}  // namespace eddy::server
