// table import: the items of a DynamoDB export (tools/tables/export_files.h) into a table. Each
// item is a PutItem of its own, so that the node's verdict on it belongs to one line.
#include <charconv>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"
#include "tools/tables/export_files.h"
#include "tools/tables/json_parts.h"
#include "tools/tables/table_api.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Both count from 1.
struct ImportPosition {
  uint64_t file = 1;
  uint64_t line = 1;
};

struct TableImportOptions {
  std::string table;
  ExportLocation location;
  bool overwrite = false;
  uint64_t window = 32;
  ImportPosition from;
  Verb verb;
};

Status ReadImportPosition(const std::string& text, ImportPosition* position) {
  const char* const end = text.data() + text.size();
  const char* const colon = std::from_chars(text.data(), end, position->file).ptr;
  if (colon != text.data() && end - colon > 1 && *colon == ':' && position->file > 0 &&
      std::from_chars(colon + 1, end, position->line).ptr == end) {
    return {};
  }
  return Fail(Code::kInvalidArgument,
              "expected the position that an import printed, such as 3:1200");
}

Result<std::string_view> ItemOfLine(std::string_view line) {
  if (!Json::accept(line)) return Fail(Code::kInvalidArgument, "this is not valid JSON");
  const std::string_view item = JsonMember(line, "Item");
  if (item.starts_with('{')) return item;
  if (!JsonMember(line, "Keys").empty()) {
    return Fail(Code::kInvalidArgument, "this is from an incremental export: import a full one");
  }
  return Fail(Code::kInvalidArgument,
              R"(expected an item in DynamoDB's JSON, such as {"Item":{"id":{"S":"ann"}}})");
}

class TableImport {
 public:
  TableImport(const GlobalOptions& global, const TableImportOptions& options)
      : global_(global),
        output_(global.output),
        options_(options),
        progress_("items", output_.err_is_terminal() && !output_.quiet() && !output_.json()) {}

  ExitCode Run() {
    if (Status reached = ReachTable(); !reached) return output_.Fail(reached.error());
    auto found = ExportFiles::Find(options_.location);
    if (!found) return output_.FailOutsideCluster(found.error());
    export_ = *std::move(found);
    const std::vector<ExportFiles::File>& files = export_.files();
    if (options_.from.file > std::max<size_t>(files.size(), 1)) {
      return output_.Fail({Code::kInvalidArgument, "--continue-from is of another export"});
    }
    if (files.size() > 1 && !files.front().items) {
      output_.Note(
          fmt::format("There is no {}, so missing files cannot be noticed.", kExportManifestName));
    }
    for (size_t i = options_.from.file - 1; i < files.size(); ++i) bytes_ += files[i].bytes;
    CatchInterrupt();
    for (ImportPosition at = options_.from; at.file <= files.size() && !stopped_at_;
         at = {.file = at.file + 1}) {
      ImportFile(at);
    }
    progress_.Hide();
    return Report();
  }

 private:
  struct Slot {
    TableApi api;
    std::optional<ImportPosition> sent = {};
  };

  Status ReachTable() {
    const auto status = AskStatus(global_);
    if (!status) return std::unexpected(status.error());
    for (size_t i = 0; i < options_.window; ++i) slots_.push_back({TableApi(global_, *status, i)});
    const auto table = slots_.front().api.Describe(options_.table);
    if (!table && table.error().reason == Reason::kNoSuchTable) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("there is no table {}. An export does not define its table, so create "
                      "it first, for example with 'aws dynamodb create-table'",
                      options_.table));
    }
    if (!table) return std::unexpected(table.error());
    Json request = {{"TableName", options_.table}};
    if (!options_.overwrite) {
      request["ConditionExpression"] = "attribute_not_exists(#k)";
      request["ExpressionAttributeNames"]["#k"] = table->at("KeySchema").at(0).at("AttributeName");
    }
    request_head_ = request.dump();
    request_head_.pop_back();
    return {};
  }

  void ImportFile(ImportPosition at) {
    const ExportFiles::File& file = export_.files()[at.file - 1];
    const bool is_whole = at.line <= 1;
    auto reader = export_.Read(file, at.line);
    Status read = reader ? Status() : std::unexpected(reader.error());
    uint64_t count = 0;
    for (JsonReader::Line line; read && !stopped_at_ && !Interrupted(); ++count) {
      const auto state = reader->Next(&line);
      if (!state) read = std::unexpected(state.error());
      if (!state || *state == JsonReader::State::kEnd) break;
      at.line = line.number;
      Put(at, line.text);
      progress_.Update(export_.bytes_read(), bytes_ > 0 ? std::optional(bytes_) : std::nullopt,
                       imported_ + present_);
    }
    for (size_t i = 0; i < slots_.size(); ++i) Settle(&slots_[(next_ + i) % slots_.size()]);
    if (!stopped_at_ && (Interrupted() || !read)) {
      stopped_at_ = at;
      if (!Interrupted()) error_ = read.error();
    }
    if (!stopped_at_ && is_whole && file.items.value_or(count) != count) {
      is_incomplete_ = true;
      progress_.Hide();
      output_.Aside(fmt::format("{} has {} items, but the manifest says {}", export_.PathOf(file),
                                FormatCount(count), FormatCount(*file.items)));
    }
  }

  void Put(ImportPosition at, std::string_view line) {
    const auto item = ItemOfLine(line);
    if (!item) return Reject(at, item.error());
    Slot& slot = slots_[next_++ % slots_.size()];
    Settle(&slot);
    if (stopped_at_) return;
    slot.sent = at;
    slot.api.Send("PutItem", fmt::format(R"({},"Item":{}}})", request_head_, *item));
  }

  // In the order of sending, so that the first failure is at the earliest position.
  void Settle(Slot* slot) {
    const auto at = std::exchange(slot->sent, std::nullopt);
    if (!at || stopped_at_) return;
    const auto answer = slot->api.Take();
    if (answer) {
      ++imported_;
    } else if (answer.error().code == Code::kConflict) {
      ++present_;
    } else if (answer.error().code == Code::kInvalidArgument) {
      Reject(*at, answer.error());
    } else {
      stopped_at_ = at;
      error_ = answer.error();
    }
  }

  void Reject(ImportPosition at, const Error& error) {
    constexpr uint64_t kShownMax = 100;
    if (++rejected_ > kShownMax) return;
    progress_.Hide();
    output_.Aside(fmt::format("{}, line {}: {}", export_.PathOf(export_.files()[at.file - 1]),
                              at.line, error.text));
    if (rejected_ == kShownMax) output_.Aside("Further rejected lines are only counted.");
  }

  ExitCode Report() const {
    if (error_ && imported_ + present_ + rejected_ == 0) {
      return output_.FailOutsideCluster(*error_);
    }
    ExitCode code =
        stopped_at_ || rejected_ > 0 || is_incomplete_ ? ExitCode::kPartial : ExitCode::kOk;
    if (stopped_at_ && Interrupted()) code = ExitCode::kInterrupted;
    const std::string from =
        stopped_at_ ? fmt::format("{}:{}", stopped_at_->file, stopped_at_->line) : "";
    if (output_.json()) {
      Json report = {{"table", options_.table},  {"imported", imported_},
                     {"there", present_},        {"rejected", rejected_},
                     {"complete", !stopped_at_}, {"exit_code", static_cast<int>(code)}};
      if (stopped_at_) report["continue_from"] = from;
      if (error_) report["error"] = error_->text;
      output_.Json(report);
      return code;
    }
    output_.Line(fmt::format("{} item{} imported, {} already present, {} rejected",
                             FormatCount(imported_), imported_ == 1 ? "" : "s",
                             FormatCount(present_), FormatCount(rejected_)));
    if (error_) output_.Aside("The import has stopped: " + error_->text);
    if (stopped_at_) {
      output_.Aside("To continue: " +
                    CommandAgain(options_.verb).With("--continue-from", from).Text());
    }
    return code;
  }

  const GlobalOptions& global_;
  const Output& output_;
  const TableImportOptions& options_;
  Progress progress_;
  ExportFiles export_;
  uint64_t bytes_ = 0;        // of the files to read
  std::string request_head_;  // a PutItem without its item and its closing brace
  std::vector<Slot> slots_;
  size_t next_ = 0;  // counts round the slots
  uint64_t imported_ = 0;
  uint64_t present_ = 0;
  uint64_t rejected_ = 0;
  bool is_incomplete_ = false;
  std::optional<ImportPosition> stopped_at_;  // all before it is done
  std::optional<Error> error_;
};

}  // namespace

void AddTableImportCommand(Verb table) {
  const Verb verb = table.Add(
      "import",
      "Load a DynamoDB export into an existing table. Items that the table has already stay as "
      "they are, so an import can be repeated");
  const auto options = std::make_shared<TableImportOptions>(TableImportOptions{.verb = verb});
  verb.Take("TABLE", &options->table, "The table").Required();
  AddExportLocation(verb, "SOURCE",
                    "The export's directory or s3://BUCKET/PREFIX; or one data file, gzipped or "
                    "not; - for standard input",
                    &options->location);
  verb.Flag("--overwrite", &options->overwrite, "Replace items that the table has already");
  verb.Take("--window", &options->window, "Items in flight at a time [32]")
      .Within(1, 512)
      .Value("COUNT");
  verb.Read(
          "--continue-from",
          [options](const std::string& text) { return ReadImportPosition(text, &options->from); },
          "Skip what an interrupted import has done")
      .Value("POSITION");
  verb.Does([options](const GlobalOptions& global) { return TableImport(global, *options).Run(); });
}

}  // namespace eddy::tools
