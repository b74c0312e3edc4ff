// put, get, del: one key at a time, as a person or a script does it.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <expected>
#include <functional>
#include <memory>
#include <optional>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/words.h"
#include "model/types/collection.h"
#include "model/types/reply.h"
#include "server/insight/keys/collection_json.h"
#include "server/insight/keys/key_command.h"
#include "server/insight/keys/key_version.h"
#include "server/insight/keys/metadata_json.h"
#include "server/insight/keys/vector_clocks.h"
#include "storage/records/record_codec.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/shown_values.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/clock_form.h"
#include "tools/ctl/data/other_buckets.h"
#include "tools/ctl/session.h"
#include "wire/conditional_put.h"
#include "wire/context_token.h"
#include "wire/equal_siblings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct KeyOptions {
  std::string bucket = "default";
  std::string key;
  std::optional<std::string> sort;
  wire::QuorumOptions quorum;
  bool strict = false;
  bool show_context = false;

  std::string name;  // of the key or its row; set by WithName
};

// The command that runs `run` once the key's name is known.
template <class Options>
Command WithName(std::shared_ptr<Options> options,
                 ExitCode (*run)(const GlobalOptions&, const Options&)) {
  return [=](const GlobalOptions& global) {
    auto name = NameOfRow(options->key, options->sort);
    if (!name) return global.output.Fail(name.error());
    options->name = *std::move(name);
    return run(global, *options);
  };
}

struct WriteOptions : KeyOptions {
  std::string context;  // text
  bool blind = false;
  std::string if_version;  // empty: whatever is there
};

struct PutOptions : WriteOptions {
  std::optional<std::string> value;
  std::string file;
  std::optional<std::chrono::milliseconds> ttl;
  std::string content_type;
  std::vector<std::string> metadata;  // NAME=VALUE
  std::vector<std::string> terms;     // NAME=TERM
};

struct CommandOptions : KeyOptions {
  std::vector<std::string> words;
};

struct GetOptions : KeyOptions {
  bool all = false;
  bool no_values = false;
  bool show_version = false;
  std::optional<lattice::Dot> dot;
  std::string clocks;  // empty: readable on a terminal only, because scripts read the dots
};

void AddKeyOptions(Verb verb, KeyOptions* options) {
  verb.Take("KEY", &options->key, "The key").Required();
  verb.Take("--bucket", &options->bucket,
            "The bucket [default]; the keys of Redis clients are in bucket redis")
      .Value("NAME");
  verb.Take("--sort", &options->sort, "Use the key's row with this sort key").Value("KEY");
  verb.Flag("--strict", &options->strict,
            "Count only the key's primary replicas, and no fallback nodes");
}

void AddReadOptions(Verb verb, KeyOptions* options) {
  verb.Flag("--show-context", &options->show_context,
            "Print the causal context, for a later --context");
  AddQuorumOption(verb, "-r", "Replicas that must answer a read [the bucket's setting]",
                  &options->quorum.r);
  AddQuorumOption(verb, "--pr", "How many of them must be primary replicas [the bucket's setting]",
                  &options->quorum.pr);
}

constexpr std::string_view kNoVersion = "none";

std::string WrongVersion(const std::string& text) {
  const bool right =
      text == kNoVersion ||
      (text.size() == 16 && text.find_first_not_of("0123456789abcdef") == std::string::npos);
  return right ? "" : "expected 16 hexadecimal digits, as get --show-version prints them, or none";
}

// `blind`: what --blind does.
void AddWriteOptions(Verb verb, WriteOptions* options, const std::string& blind) {
  AddReadOptions(verb, options);
  AddQuorumOption(verb, "-w", "Replicas that must store a write [the bucket's setting]",
                  &options->quorum.w);
  AddQuorumOption(verb, "--pw", "How many of them must be primary replicas [the bucket's setting]",
                  &options->quorum.pw);
  verb.Take("--context", &options->context,
            "Replace exactly what was seen in this context (get --show-context)")
      .Value("TOKEN");
  verb.Flag("--blind", &options->blind, blind);
  verb.Take("--if-version", &options->if_version,
            "Only if the key has this version (get --show-version); none: if there is no such key")
      .Value("VERSION")
      .Check(WrongVersion);
}

wire::ClientRequest RequestOf(const GlobalOptions& global, const KeyOptions& options) {
  wire::ClientRequest request;
  request.bucket = options.bucket;
  request.key = options.name;
  request.quorum = options.quorum;
  if (options.strict) request.quorum.sloppy = false;
  request.deadline = global.timeout;
  return request;
}

void SetKey(const KeyOptions& options, Json* object) {
  SetBytes("bucket", options.bucket, object);
  SetKeyName(options.name, object);
}

void SetReply(const wire::ClientReply& reply, Json* object) {
  (*object)["context"] = wire::ContextTokenToText(reply.context);
  (*object)["needed"] = reply.needed;
  (*object)["answered"] = reply.answered;
  (*object)["no_primary"] = reply.no_primary;
}

// Of the value, whether it came along or not.
size_t ValueBytes(const wire::ShownSibling& sibling) {
  return sibling.left_out_bytes.value_or(sibling.value.size());
}

void SetCollection(const types::Collection& collection, Json* object) {
  (*object)["type"] = types::NameOf(collection.type);
  (*object)["value"] = insight::ToJson(collection);
}

// Null: the reply shows strings.
using ShownCollection = std::optional<types::Collection>;

Json SiblingObject(const wire::ShownSibling& sibling, const ShownCollection& collection) {
  Json object;
  object["dot"] = lattice::DotToText(sibling.dot);
  object["time"] = FormatWallTime(sibling.timestamp.wall());
  object["bytes"] = ValueBytes(sibling);
  if (sibling.expires_at != lattice::Sibling::kNever) {
    object["expires_at_ms"] = sibling.expires_at.time_since_epoch().count();
  }
  insight::SetMetadata(sibling.metadata, &object);
  if (collection) {
    SetCollection(*collection, &object);
  } else if (!sibling.left_out_bytes) {
    SetBytes("value", sibling.value, &object);
  }
  return object;
}

Result<std::string> ReadAll(std::FILE* file, std::string_view name) {
  std::string bytes;
  char buffer[64 * 1024];
  while (const size_t count = std::fread(buffer, 1, sizeof(buffer), file)) {
    bytes.append(buffer, count);
    if (bytes.size() <= kValueBytesMax) continue;
    struct stat status{};
    const bool known = fstat(fileno(file), &status) == 0 && S_ISREG(status.st_mode);
    return Fail(Code::kTooLarge, fmt::format("{} has {} bytes; a value has at most {}", name,
                                             known ? fmt::format("{}", status.st_size)
                                                   : fmt::format("more than {}", kValueBytesMax),
                                             kValueBytesMax));
  }
  if (std::ferror(file) != 0) {
    return Fail(Code::kIo, fmt::format("cannot read {}: {}", name, std::strerror(errno)));
  }
  return bytes;
}

Result<std::string> ValueToPut(const PutOptions& options) {
  if (!options.file.empty()) {
    if (options.value) {
      return Fail(Code::kInvalidArgument, "a value and --file: give one of them");
    }
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
        std::fopen(options.file.c_str(), "rb"), std::fclose);
    if (file == nullptr) {
      return Fail(Code::kIo, fmt::format("cannot open {}: {}", options.file, std::strerror(errno)));
    }
    return ReadAll(file.get(), options.file);
  }
  if (options.value && *options.value != "-") return *options.value;
  if (!options.value && isatty(STDIN_FILENO) == 1) {
    return Fail(Code::kInvalidArgument,
                "no value: give it after the key, with --file FILE, or on standard input with -");
  }
  return ReadAll(stdin, "standard input");
}

Result<lattice::Metadata> MetadataToPut(const PutOptions& options) {
  lattice::Metadata::Fields fields{.content_type = options.content_type};
  for (const std::string& entry : options.metadata) {
    const size_t equals = entry.find('=');
    if (equals == std::string::npos) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("--meta {}: expected NAME=VALUE", Quoted(entry)));
    }
    fields.entries[entry.substr(0, equals)] = entry.substr(equals + 1);
  }
  for (const std::string& term : options.terms) {
    const size_t mark = term.find_first_of("=:");
    if (mark == std::string::npos) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("--index {}: expected NAME=TERM", Quoted(term)));
    }
    fields.terms.insert({.index = term.substr(0, mark), .term = term.substr(mark + 1)});
  }
  lattice::Metadata metadata(fields);
  if (const Status ok = metadata.Check(); !ok) return std::unexpected(ok.error());
  return metadata;
}

struct WriteContext {
  std::string token = {};
  size_t replicas = 0;  // that were read for it
};

// The context to write with: the one given, none for a blind write, and otherwise that of what is
// stored now, so that the write replaces it.
std::expected<WriteContext, ExitCode> ContextToWrite(client::Client* client,
                                                     const GlobalOptions& global,
                                                     const WriteOptions& options, bool deletes) {
  const Output& output = global.output;
  if (!options.context.empty() && options.blind) {
    return std::unexpected(output.Fail(ExitCode::kUsage, CodeName(Code::kInvalidArgument),
                                       "--context and --blind: give one of them"));
  }
  if (!options.context.empty()) {
    const Result<std::string> token = wire::ContextTokenFromText(options.context);
    if (!token) return std::unexpected(output.Fail(token.error()));
    return WriteContext{*token};
  }
  if (options.blind) return WriteContext();
  wire::ClientRequest request = RequestOf(global, options);
  request.quorum = {
      .n = options.quorum.n, .r = options.quorum.r, .w = options.quorum.w, .pr = options.quorum.pr};
  request.action = wire::GetAction{.all_siblings = true, .values = false, .for_update = true};
  wire::ClientReply seen = client->Execute(std::move(request));
  // Where the last writer wins, a put needs no context.
  if (!deletes && seen.error && seen.error->reason == Reason::kNoPrimary) return WriteContext();
  if (deletes &&
      (seen.error ? seen.error->reason == Reason::kNoPrimary : seen.is_blind || seen.no_primary)) {
    return std::unexpected(output.Fail(
        Error{Code::kUnavailable,
              "nothing was deleted, because too few of the key's primary replicas answered to know "
              "what it holds; start them, or give the --context of an earlier read"}));
  }
  // A node of an older version sends the values along, or the context alone where they are too
  // much.
  if (seen.error && seen.error->code == Code::kTooLarge && !seen.context.empty()) {
    output.Note("replacing siblings that are too large to be read at once");
    return WriteContext{std::move(seen.context), seen.needed};
  }
  if (seen.error) {
    seen.error->text = fmt::format(
        "nothing was written, because the current value could not be read: {} (--blind writes "
        "without reading)",
        seen.error->text);
    return std::unexpected(output.Fail(*seen.error));
  }
  if (seen.siblings.size() > 1) {
    output.Note(fmt::format("replacing {} siblings", seen.siblings.size()));
  }
  return WriteContext{std::move(seen.context), seen.needed};
}

// Makes the write one that is done only if the key has that version
// (model/types/commands/conditional.cc).
wire::EditAction Conditional(const wire::ClientRequest& request, const std::string& if_version) {
  const std::string condition = if_version == kNoVersion ? "!*" : "=" + if_version;
  const auto* put = std::get_if<wire::PutAction>(&request.action);
  if (put == nullptr) {
    return {.words = PackWords(std::vector<std::string_view>{"EDDY.DELIF", condition})};
  }
  return wire::ConditionalPut(*put, {&condition, 1});
}

ExitCode WriteIf(const GlobalOptions& global, const WriteOptions& options, client::Client* client,
                 wire::ClientRequest request) {
  const Output& output = global.output;
  if (!options.context.empty() || options.blind) {
    return output.Fail(ExitCode::kUsage, CodeName(Code::kInvalidArgument),
                       "--if-version with --context or --blind: give one of them");
  }
  request.action = Conditional(request, options.if_version);
  const wire::ClientReply reply = client->Execute(std::move(request));
  if (reply.error) return output.Fail(*reply.error);
  const auto said = types::ReplyReader(reply.result).Next();
  if (!said || said->kind == types::ReplyKind::kError) {
    return output.Fail(Error{Code::kInvalidArgument,
                             said ? std::string(said->text) : "the node's answer is empty"});
  }
  if (said->kind != types::ReplyKind::kStatus) {
    return output.Fail(
        Error{Code::kConflict,
              said->text.empty()
                  ? "nothing was written: there is no such key"
                  : fmt::format("nothing was written: the key has the version {}", said->text)});
  }
  if (output.json()) {
    Json object;
    SetKey(options, &object);
    object["version"] = said->text;
    object["needed"] = reply.needed;
    object["answered"] = reply.answered;
    output.Json(object);
  }
  return ExitCode::kOk;
}

ExitCode Write(const GlobalOptions& global, const WriteOptions& options, bool deletes,
               const std::function<void(std::string context, wire::ClientRequest*)>& set_action) {
  const Output& output = global.output;
  auto client = OpenClient(global, Routing::kGivenNodes);
  if (!client) return output.Fail(client.error());
  wire::ClientRequest request = RequestOf(global, options);
  if (!options.if_version.empty()) {
    set_action({}, &request);
    return WriteIf(global, options, client->get(), std::move(request));
  }
  auto context = ContextToWrite(client->get(), global, options, deletes);
  if (!context) return context.error();
  set_action(std::move(context->token), &request);
  wire::ClientReply reply = (*client)->Execute(std::move(request));
  // A delete removes what max(r, w) replicas hold. The read comes first even so, because a node of
  // version 0.5 deletes without a context only what it holds itself.
  if (deletes && !reply.error && context->replicas != 0 && context->replicas < reply.needed) {
    request = RequestOf(global, options);
    set_action({}, &request);
    reply = (*client)->Execute(std::move(request));
  }
  if (reply.error) return output.Fail(*reply.error);
  if (reply.no_primary) {
    output.Note("no primary replica answered: fallback nodes keep the write until one returns");
  }
  if (output.json()) {
    Json object;
    SetKey(options, &object);
    SetReply(reply, &object);
    output.Json(object);
  } else if (options.show_context) {
    output.Line(wire::ContextTokenToText(reply.context));
  }
  return ExitCode::kOk;
}

ExitCode Put(const GlobalOptions& global, const PutOptions& options) {
  const Result<lattice::Metadata> metadata = MetadataToPut(options);
  if (!metadata) return global.output.Fail(metadata.error());
  Result<std::string> value = ValueToPut(options);
  if (!value) return global.output.Fail(value.error());
  if (value->empty() && !options.value && options.file.empty()) {
    global.output.Note("no value follows the key and standard input has none: the value is empty");
  }
  WallTime expires_at = lattice::Sibling::kNever;
  if (options.ttl) {
    // By the clock of whoever lets it expire, and not by this machine's.
    const auto clock = AskClock(global);
    if (!clock) return global.output.Fail(clock.error());
    expires_at = clock->Now() + *options.ttl;
  }
  return Write(global, options, false, [&](std::string context, wire::ClientRequest* request) {
    request->action = wire::PutAction{.value = std::move(*value),
                                      .context = std::move(context),
                                      .expires_at = expires_at,
                                      .metadata = *metadata};
  });
}

ExitCode Delete(const GlobalOptions& global, const WriteOptions& options) {
  return Write(global, options, true, [&](std::string context, wire::ClientRequest* request) {
    request->action = wire::DeleteAction{.context = std::move(context)};
  });
}

// Of all that is stored under the key; empty: the reply has left values out.
std::string VersionIn(const wire::ClientReply& reply) {
  const auto record =
      reply.result.empty() ? std::nullopt : std::optional(storage::DecodeRecord(reply.result));
  return insight::ShownVersion(reply, record && *record ? &**record : nullptr, NodeClock().Now());
}

// The vector clock of a reply, for people.
struct ReadableClock {
  insight::WriterByActor writers;
  Json clock;
};

// nullopt: the stored form is wanted. The names need an admin call, which a reader may be refused.
std::optional<ReadableClock> ReadableClockOf(const GlobalOptions& global, const GetOptions& options,
                                             const wire::ClientReply& reply) {
  const Output& output = global.output;
  const bool is_for_people = options.all && output.out_is_terminal() && !output.json();
  if (options.clocks.empty() ? !is_for_people : options.clocks != kReadableClocks) {
    return std::nullopt;
  }
  const Json key = {{"bucket_base64", EncodeBase64(options.bucket, Base64::kStandard)},
                    {"key_base64", EncodeBase64(options.name, Base64::kStandard)}};
  Result<Json> explained = std::unexpected(kUnreadable);
  for (const auto& node : AddressesOf(global).value_or(std::vector<client::Address>())) {
    explained = AskJson(global, node, "key.explain", key);
    if (explained || IsRefusal(explained)) break;
  }
  const auto context = wire::DecodeContextToken(reply.context, options.bucket, options.name);
  if (!explained || !explained->contains("writers") || !context) {
    output.Note("the writers' names are not available: " +
                (explained ? "the node runs an older version" : explained.error().text));
    return std::nullopt;
  }
  insight::WriterByActor writers;
  for (const auto& [actor, name] : explained->at("writers").items()) {
    if (name.is_string()) writers[actor] = name.get<std::string>();
  }
  Json clock = insight::ClockOf(*context, writers);
  return ReadableClock{.writers = std::move(writers), .clock = std::move(clock)};
}

ExitCode ShowJson(const Output& output, const GetOptions& options, const wire::ClientReply& reply,
                  const ShownCollection& collection, const std::string& version,
                  const std::optional<ReadableClock>& readable) {
  Json object;
  SetKey(options, &object);
  if (!version.empty()) object["version"] = version;
  if (!options.all && collection) {
    SetCollection(*collection, &object);
  } else if (!options.all) {
    SetBytes("value", reply.siblings.front().value, &object);
    insight::SetMetadata(reply.siblings.front().metadata, &object);
  }
  Json siblings = Json::array();
  for (const wire::ShownSibling& sibling : reply.siblings) {
    siblings.push_back(SiblingObject(sibling, collection));
    if (readable)
      siblings.back()["writer"] = insight::WriterOf(readable->writers, sibling.dot.actor);
  }
  if (readable) object["clock"] = readable->clock;
  object["siblings"] = std::move(siblings);
  SetReply(reply, &object);
  output.Json(object);
  return ExitCode::kOk;
}

void ShowSiblings(const Output& output, const wire::ClientReply& reply,
                  const ShownCollection& collection, const std::optional<ReadableClock>& readable) {
  output.Line(fmt::format("{} sibling{}, {} of {} replicas answered", reply.siblings.size(),
                          reply.siblings.size() == 1 ? "" : "s", reply.answered, reply.needed));
  if (readable) {
    output.Line(fmt::format(
        "clock {}{}", insight::ClockText(readable->clock),
        reply.siblings.size() > 1 ? "; the siblings are concurrent: none has seen another" : ""));
  }
  for (const wire::ShownSibling& sibling : reply.siblings) {
    output.Line("");
    const std::string origin =
        readable ? fmt::format("written by {0} ({0}:{1})",
                               insight::WriterOf(readable->writers, sibling.dot.actor),
                               sibling.dot.counter)
                 : "dot " + lattice::DotToText(sibling.dot);
    std::string line = fmt::format("{}  time {}  {} bytes", origin,
                                   FormatWallTime(sibling.timestamp.wall()), ValueBytes(sibling));
    if (sibling.expires_at != lattice::Sibling::kNever) {
      line += "  expires " + FormatWallTime(sibling.expires_at);
    }
    output.Line(line);
    const lattice::Metadata::Fields fields = sibling.metadata.Shown();
    if (!fields.content_type.empty()) output.Line("content type " + Quoted(fields.content_type));
    for (const auto& [name, value] : fields.entries) {
      output.Line(fmt::format("meta {}={}", name, Quoted(value)));
    }
    for (const auto& term : fields.terms) {
      output.Line(fmt::format("index {}={}", term.index, Quoted(term.term)));
    }
    // It is how such a value is fetched.
    if (readable && sibling.left_out_bytes) output.Line("--dot " + lattice::DotToText(sibling.dot));
    if (collection) {
      output.Line(ToText(insight::ToJson(*collection)));
    } else if (!sibling.left_out_bytes) {
      output.Line(sibling.value);
    }
  }
}

// A script that names its bucket is spared the search.
std::vector<std::string> SuggestBucket(const GlobalOptions& global, const GetOptions& options) {
  const Output& output = global.output;
  const bool may_be_lost = output.err_is_terminal() || options.bucket == KeyOptions().bucket;
  if (!may_be_lost || output.json() || output.quiet() || options.dot || options.sort) return {};
  std::vector<std::string> lines;
  for (const std::string& bucket : OtherBucketsWith(global, options.bucket, options.key)) {
    lines.push_back(fmt::format(
        "Bucket {} has this key: eddyctl get --bucket {} {}{}", Quoted(bucket), ShellQuoted(bucket),
        options.key.starts_with('-') ? "-- " : "", ShellQuoted(options.key)));
  }
  return lines;
}

ExitCode Get(const GlobalOptions& global, const GetOptions& options) {
  const Output& output = global.output;
  auto client = OpenClient(global, Routing::kGivenNodes);
  if (!client) return output.Fail(client.error());
  wire::ClientRequest request = RequestOf(global, options);
  request.action = wire::GetAction{.all_siblings = options.all,
                                   .values = !options.no_values,
                                   .only = options.dot,
                                   .record = true};
  wire::ClientReply reply = (*client)->Execute(std::move(request));
  if (reply.error) return output.Fail(*reply.error);
  if (reply.no_primary)
    output.Note("no primary replica answered, so the key may hold other values");
  ShownCollection collection;
  if (ShowsCollection(reply)) {
    // When the node answered, the key lived. Only fields that expire go by this machine's clock.
    const WallTime lived = reply.siblings.front().expires_at - std::chrono::milliseconds(1);
    auto shown = ShownValues(reply, reply.ReadTimeOr(std::min(NodeClock().Now(), lived)));
    if (!shown) return output.Fail(shown.error());
    // None: it has expired since.
    if (shown->empty()) reply.siblings.clear();
    if (!shown->empty()) collection = std::move(shown->front().collection);
  }
  const std::string context = wire::ContextTokenToText(reply.context);

  if (reply.siblings.empty()) {
    // The context of a deleted key is worth having: a write with it comes after the delete.
    if (options.show_context && !output.json()) output.Aside("context " + context);
    return output.Fail(
        ExitCode::kNotFound, "not-found",
        fmt::format(
            "{} is stored under {} in bucket {}{}", options.dot ? "no such sibling" : "nothing",
            DescribeKey(options.name), Quoted(options.bucket),
            options.dot ? ": it may have been replaced; list the current ones with --all" : ""),
        SuggestBucket(global, options));
  }
  // The version names all siblings, also the equal ones.
  const std::string version = VersionIn(reply);
  if (!options.all) wire::DropEqualSiblings(&reply.siblings);
  if (reply.siblings.size() > 1 && !options.all) {
    return output.Fail(ExitCode::kSiblings, "siblings",
                       fmt::format("{} has {} siblings, written concurrently",
                                   DescribeKey(options.name), reply.siblings.size()),
                       {"See them with --all (--no-values: only their sizes); resolve them with a "
                        "put, which replaces them all"});
  }
  const std::optional<ReadableClock> readable = ReadableClockOf(global, options, reply);
  if (output.json()) return ShowJson(output, options, reply, collection, version, readable);
  if (options.all) {
    ShowSiblings(output, reply, collection, readable);
  } else if (collection) {
    output.Value(ToText(insight::ToJson(*collection)));
  } else {
    output.Value(reply.siblings.front().value);
  }
  // Beside the value, which goes to standard output as it is.
  if (options.show_version) output.Aside("version " + version);
  if (options.show_context) output.Aside("context " + context);
  return ExitCode::kOk;
}

ExitCode RunKeyCommand(const GlobalOptions& global, const CommandOptions& options) {
  const Output& output = global.output;
  wire::ClientRequest request = RequestOf(global, options);
  if (Status ok = insight::SetCommand(options.words, &request); !ok) return output.Fail(ok.error());
  auto client = OpenClient(global, Routing::kGivenNodes);
  if (!client) return output.Fail(client.error());
  const wire::ClientReply reply = (*client)->Execute(std::move(request), /*once=*/true);
  const auto said = reply.error ? std::unexpected(*reply.error) : insight::AnswerOfCommand(reply);
  if (!said) return output.Fail(said.error());
  if (output.json()) {
    output.Json(*said);
  } else if (reply.is_blind) {
    output.Note("done on fallback nodes: no primary replica answered, so the result is not known");
  } else {
    const Json& answer = said->at("answer");
    output.Line(answer.is_string() ? answer.get<std::string>() : ToText(answer));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddKeyCommands(Verb app) {
  const Verb put = app.Add("put", "Store a value, replacing the current one");
  const auto put_options = std::make_shared<PutOptions>();
  AddKeyOptions(put, put_options.get());
  put.Take("VALUE", &put_options->value, "The value; - or none: from standard input");
  AddWriteOptions(put, put_options.get(),
                  "Write without reading first: adds a sibling, or replaces the value in a "
                  "last-writer-wins bucket");
  put.Take("--file", &put_options->file, "Take the value from a file").Value("FILE");
  AddDurationOption(
      put, "--ttl",
      "Let the value expire after this long, such as 90s or 7d; an earlier expiry is not kept",
      [put_options](std::chrono::milliseconds ttl) { put_options->ttl = ttl; });
  put.Take("--content-type", &put_options->content_type, "Store this Content-Type with the value")
      .Value("TYPE");
  put.Take("--meta", &put_options->metadata,
           "Likewise for the header X-Eddy-Meta-NAME; may be repeated")
      .Value("NAME=VALUE");
  put.Take("--index", &put_options->terms,
           "Let 'eddyctl find' find the value by this term; may be repeated")
      .Value("NAME=TERM");
  put.Does(WithName(put_options, Put));

  const Verb get = app.Add("get", "Print the value under a key; a hash, a set or a list as JSON");
  const auto get_options = std::make_shared<GetOptions>();
  AddKeyOptions(get, get_options.get());
  AddReadOptions(get, get_options.get());
  const Option all =
      get.Flag("--all", &get_options->all, "Show all siblings, with their writers and times");
  AddClocksOption(get, &get_options->clocks, "readable on a terminal").Needs(all);
  get.Flag("--no-values", &get_options->no_values, "Show the siblings without their values")
      .Needs(all);
  const auto read_dot = [get_options](const std::string& text) -> Status {
    const auto dot = lattice::DotFromText(text);
    if (!dot) return std::unexpected(dot.error());
    get_options->dot = *dot;
    return {};
  };
  get.Flag("--show-version", &get_options->show_version,
           "Print the version of the key, for a later --if-version")
      .Excludes(all);
  get.Read("--dot", read_dot, "Show only this sibling, with a context that replaces only it")
      .Value("DOT")
      .Excludes(all);
  get.Does(WithName(get_options, Get));

  const Verb del = app.Add("del", "Delete what is stored under a key");
  del.Alias("delete");
  const auto del_options = std::make_shared<WriteOptions>();
  AddKeyOptions(del, del_options.get());
  AddWriteOptions(del, del_options.get(),
                  "Delete without reading first: removes all that max(r, w) replicas hold");
  del.Does(WithName(del_options, Delete));

  const Verb command =
      app.Add("command", "Change or read a counter, set or map, with a Redis command");
  const auto command_options = std::make_shared<CommandOptions>();
  AddKeyOptions(command, command_options.get());
  command
      .Take("WORDS", &command_options->words,
            "The command without its key, such as HINCRBY logins 1")
      .Required();
  AddQuorumOption(command, "-w", "Replicas that must store a change [the bucket's setting]",
                  &command_options->quorum.w);
  command.Does(WithName(command_options, RunKeyCommand));
}

}  // namespace eddy::tools
