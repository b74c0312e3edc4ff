// rows and find: a range of a key's rows, and the keys that have a term in an index.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/shown_values.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "wire/context_token.h"
#include "wire/equal_siblings.h"
#include "wire/rows/row_page.h"

namespace eddy::tools {

namespace {

using RangeKind = wire::RangeAction::Kind;

struct RangeOptions {
  RangeKind kind = RangeKind::kRead;
  std::string bucket = "default";
  std::string name;  // of the key or the index
  std::optional<std::string> term, prefix, from, to;
  bool reverse = false;
  uint64_t count = 0;  // 0: all
  bool deletes = false;
  bool all = false;
  wire::QuorumOptions quorum;
  bool strict = false;
};

SortRange RangeIn(const RangeOptions& options) {
  SortRange range;
  if (options.prefix) range.WithPrefix(*options.prefix);
  if (const auto& from = options.term ? options.term : options.from) range.AtLeast(*from);
  if (const auto& to = options.term ? options.term : options.to) range.AtMost(*to);
  return range;
}

// With --json it is a line of an export, with the context and the term.
void ShowFoundRow(const Output& output, const RangeOptions& options, wire::RowPage::Row row) {
  wire::DropEqualSiblings(&row.read->siblings);
  const Entry entry{
      .bucket = options.bucket,
      .key = row.name,
      .values = ShownValues(*row.read, NodeClock().Now()).value_or(std::vector<Entry::Value>())};
  if (output.json()) {
    auto object = nlohmann::ordered_json::parse(FormatJsonLine(entry));
    if (options.kind == RangeKind::kLookUp) object["term"] = row.term;
    object["context"] = wire::ContextTokenToText(row.read->context);
    return output.Json(object);
  }
  std::string line = options.kind == RangeKind::kLookUp
                         ? fmt::format("{}  {}", Quoted(row.term), DescribeKey(row.name))
                         : Quoted(RowKey::Parse(row.name).value_or(RowKey()).sort);
  for (const Entry::Value& value : entry.values) {
    line.append(&value == &entry.values.front() ? "  " : " | ").append(Quoted(value.bytes));
  }
  output.Line(line);
}

ExitCode RunRange(const GlobalOptions& global, const RangeOptions& options) {
  const Output& output = global.output;
  wire::RangeAction action{.kind = options.deletes ? RangeKind::kDelete : options.kind,
                           .range = RangeIn(options),
                           .reverse = options.reverse};
  if (options.deletes && action.range.IsUnbounded() && !options.all) {
    return output.Fail(
        {Code::kInvalidArgument,
         "nothing was deleted: give --prefix, --from or --to, or --all for all rows of the key"});
  }
  auto client = OpenClient(global, Routing::kGivenNodes);
  if (!client) return output.Fail(client.error());
  CatchInterrupt();
  wire::ClientRequest request{.bucket = options.bucket,
                              .key = options.name,
                              .quorum = options.quorum,
                              .deadline = global.timeout};
  if (options.strict) request.quorum.sloppy = false;
  uint64_t count = 0;
  bool is_weak = false;
  for (bool has_more = true; has_more && (options.count == 0 || count < options.count);) {
    if (Interrupted()) return ExitCode::kInterrupted;
    action.limit = static_cast<uint32_t>(std::min<uint64_t>(
        options.count == 0 ? UINT64_MAX : options.count - count, wire::kListLimitMax));
    request.action = action;
    const wire::ClientReply reply = (*client)->Execute(request);
    auto page = reply.error ? std::unexpected(*reply.error) : wire::RowPage::Decode(reply.result);
    if (!page)
      return count == 0 ? output.Fail(page.error()) : output.Fail(page.error(), ExitCode::kPartial);
    is_weak |= reply.answered < reply.needed;
    count += page->changed + page->rows.size();
    for (wire::RowPage::Row& row : page->rows) ShowFoundRow(output, options, std::move(row));
    has_more = page->next.has_value();
    action.after = page->next.value_or("");
  }
  if (is_weak)
    output.Note(
        "fewer primary replicas than the read quorum answered, so recent writes may be missing");
  if (options.deletes && output.json()) {
    output.Json({{"deleted", count}});
  } else if (options.deletes) {
    output.Line(
        fmt::format("{} {} deleted", FormatCount(count), count == 1 ? "row was" : "rows were"));
  } else if (count == 0 && output.err_is_terminal()) {
    output.Note("nothing found");
  }
  return ExitCode::kOk;
}

// `what`: "sort key" or "term". Returns the options that bound the range.
std::vector<Option> AddRangeOptions(Verb verb, std::string_view what,
                                    const std::shared_ptr<RangeOptions>& options) {
  verb.Take("--bucket", &options->bucket, "The bucket [default]").Value("NAME");
  std::vector<Option> bounds = {
      verb.Take("--prefix", &options->prefix, fmt::format("Only {}s with this prefix", what))
          .Value("TEXT"),
      verb.Take("--from", &options->from, fmt::format("The least {}", what)).Value("TEXT"),
      verb.Take("--to", &options->to, fmt::format("The greatest {}", what)).Value("TEXT")};
  verb.Flag("--reverse", &options->reverse, fmt::format("Begin with the greatest {}", what));
  verb.Take("-n,--count", &options->count, "Stop after this many")
      .Within(1, 1'000'000'000)
      .Value("COUNT");
  AddQuorumOption(verb, "-r", "Replicas that must answer [the bucket's setting]",
                  &options->quorum.r);
  verb.Flag("--strict", &options->strict, "Fail unless that many primary replicas answer");
  verb.Does([options](const GlobalOptions& global) { return RunRange(global, *options); });
  return bounds;
}

}  // namespace

void AddRangeCommands(Verb app) {
  const Verb rows = app.Add("rows", "Print or delete a range of a key's rows");
  const auto of_rows = std::make_shared<RangeOptions>();
  rows.Take("KEY", &of_rows->name, "The key").Required();
  AddRangeOptions(rows, "sort key", of_rows);
  const Option deletes = rows.Flag("--delete", &of_rows->deletes, "Delete the rows of the range");
  rows.Flag("--all", &of_rows->all, "With --delete, delete all rows of the key").Needs(deletes);

  const Verb find = app.Add("find", "Look up keys by a term of an index, or by a range of terms");
  const auto of_index = std::make_shared<RangeOptions>();
  of_index->kind = RangeKind::kLookUp;
  find.Take("INDEX", &of_index->name, "One of the bucket's indexes").Required();
  Option term = find.Take("TERM", &of_index->term, "The term; an ordered index also takes a range");
  for (const Option bound : AddRangeOptions(find, "term", of_index)) term.Excludes(bound);
}

}  // namespace eddy::tools
