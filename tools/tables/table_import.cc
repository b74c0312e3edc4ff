// table import: the items of a DynamoDB export (tools/tables/export_files.h) into a table. Each
// item is a request of its own, so that the node's verdict on it belongs to one line.
#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "model/tables/number.h"
#include "tools/backup/export/key_claims.h"
#include "tools/backup/restore/key_account.h"
#include "tools/ctl/command_again.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"
#include "tools/file_limit.h"
#include "tools/tables/export_files.h"
#include "tools/tables/import_records.h"
#include "tools/tables/json_parts.h"
#include "tools/tables/table_api.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// They count from 1.
struct ImportPosition {
  uint64_t file = 1;
  uint64_t line = 1;
  uint64_t item = 0;  // within the object on that line; 0: it has only one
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

// The same text for all ways to write a value in DynamoDB's JSON. `name`: its member's.
std::string CanonicalValue(std::string_view json, std::string_view name = {}, int depth = 0) {
  constexpr int kDepthMax = 80;  // more than a valid item has
  json = json.substr(0, json.find_last_not_of(" \t\r\n") + 1);
  if (json.starts_with('"')) {
    const Json text = Json::parse(json, nullptr, false);
    if (!text.is_string() || (name != R"("N")" && name != R"("NS")")) return text.dump();
    const auto number = tables::ParseNumber(text.get<std::string>());
    return number ? Json(tables::FormatNumber(*number)).dump() : text.dump();
  }
  const bool is_object = json.starts_with('{');
  if ((!is_object && !json.starts_with('[')) || depth > kDepthMax) return std::string(json);
  std::vector<std::string> parts;
  for (const JsonPart& part : JsonPartsOf(json)) {
    const std::string value = CanonicalValue(part.value, is_object ? part.name : name, depth + 1);
    parts.push_back(is_object ? CanonicalValue(part.name) + ":" + value : value);
  }
  if (is_object || name != R"("L")") std::ranges::sort(parts);
  return fmt::format("{}{}{}", json.front(), fmt::join(parts, ","), is_object ? '}' : ']');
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
    // Files need not sort in the order of their pages.
    const bool lacks_pages = files.size() == 1 ? ends_with_page_ : has_pages_ && !has_last_page_;
    if (lacks_pages && !stopped_at_) {
      output_.Aside(
          "The scan has further pages. Import them too, or scan again without --max-items, --limit "
          "and --no-paginate.");
    }
    return Report();
  }

 private:
  struct Slot {
    TableApi api;
    std::optional<ImportPosition> sent = {};
    std::string item = {};  // canonical; empty: it is deleted
    std::string key = {};
    bool compares = false;  // the table has the key, and a GetItem is under way
  };

  Status ReachTable() {
    const auto status = AskStatus(global_);
    if (!status) return std::unexpected(status.error());
    RaiseFileLimit();  // libcurl takes three descriptors for each slot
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
    for (const Json& key : table->at("KeySchema"))
      key_names_.push_back(key.at("AttributeName").dump());
    table_name_ = Json(options_.table).dump();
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
      ImportObject(at, line.text);
    }
    SettleAll();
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

  void ImportObject(ImportPosition at, std::string_view object) {
    const ImportRecords found = ImportRecordsIn(object, key_names_.front());
    if (batch_tables_.empty()) FindBatchTables(found);
    (found.has_next_page ? has_pages_ : has_last_page_) = true;
    ends_with_page_ = found.has_next_page;
    for (const Result<ImportRecord>& record : found.records) {
      if (stopped_at_ || Interrupted()) return;
      if (found.records.size() > 1) ++at.item;
      record ? Apply(at, *record) : Reject(at, record.error());
      progress_.Update(export_.bytes_read(), bytes_ > 0 ? std::optional(bytes_) : std::nullopt,
                       imported() + present() + deleted_);
    }
  }

  void NoteBatchTables(const ImportRecords& found) {
    for (const std::string_view table : found.tables) batch_tables_.insert(CanonicalValue(table));
  }

  // Batches for a single table may name it differently, and only reading ahead tells whether there
  // is a second. A pipe has no size and cannot be read twice, so its first batch decides.
  void FindBatchTables(const ImportRecords& first) {
    NoteBatchTables(first);
    if (batch_tables_.empty() || batch_tables_.contains(table_name_) || bytes_ == 0) return;
    auto ahead = ExportFiles::Find(options_.location);
    if (!ahead) return;
    for (const ExportFiles::File& file : ahead->files()) {
      auto reader = ahead->Read(file, 1);
      for (JsonReader::Line line; reader && !Interrupted();) {
        const auto state = reader->Next(&line);  // the import itself reports errors
        if (!state || *state == JsonReader::State::kEnd) break;
        NoteBatchTables(ImportRecordsIn(line.text, key_names_.front()));
      }
    }
  }

  // Accounts for a request that is not admitted.
  bool AdmitRequest(ImportPosition at, const ImportRecord& request) {
    const std::string table = CanonicalValue(request.table);
    if (batch_tables_.contains(table_name_)) {
      if (table != table_name_) ++for_other_tables_;
      return table == table_name_;
    }
    if (batch_tables_.size() == 1 && batch_tables_.contains(table)) {
      // The table may have had another name, but the wrong file must not delete anything.
      if (!request.item.empty()) return true;
      Reject(at, {Code::kInvalidArgument,
                  fmt::format("this deletes an item of table {}. To delete it here, change that "
                              "name in the file to {}",
                              table, table_name_)});
      return false;
    }
    Reject(at, {Code::kInvalidArgument,
                fmt::format("the requests are for several tables, and this one is for {}. Import "
                            "each table from a file of its own",
                            table)});
    return false;
  }

  void Apply(ImportPosition at, const ImportRecord& record) {
    if (!record.table.empty() && !AdmitRequest(at, record)) return;
    const bool is_change = !record.key.empty();
    std::string canonical = CanonicalValue(record.item);
    std::string key = is_change ? CanonicalValue(record.key) : KeyOfItem(canonical);
    if (record.item.empty()) claims_.Release(key);
    if (is_change ? key != KeyOfItem(key) : !key.empty() && !claims_.Claim(key, canonical)) {
      ++collisions_;
      return Reject(at, {Code::kInvalidArgument,
                         is_change ? key + " is not a key of this table"
                                   : "an earlier, different item has the same key " + key});
    }
    if (record.changed_at_us != 0) {
      // The files of several exports in one directory have random names.
      uint64_t& newest_us = changed_at_us_[key];
      if (record.changed_at_us < newest_us) {
        ++superseded_;
        return;
      }
      newest_us = record.changed_at_us;
    }
    const auto has_key = [&](const Slot& other) { return other.sent && other.key == key; };
    if (std::ranges::any_of(slots_, has_key)) SettleAll();
    Slot* slot = nullptr;
    do {
      slot = &slots_[next_++ % slots_.size()];
      Settle(slot);
    } while (slot->sent);
    if (stopped_at_) return;
    slot->sent = at;
    slot->item = std::move(canonical);
    slot->key = std::move(key);
    const std::string head = is_change ? R"({"TableName":)" + table_name_ : request_head_;
    if (record.item.empty()) {
      slot->api.Send("DeleteItem", fmt::format(R"({},"Key":{}}})", head, record.key));
    } else {
      slot->api.Send("PutItem", fmt::format(R"({},"Item":{}}})", head, record.item));
    }
  }

  // Twice round, because a PutItem may be followed by a GetItem.
  void SettleAll() {
    for (size_t i = 0; i < 2 * slots_.size(); ++i) Settle(&slots_[(next_ + i) % slots_.size()]);
  }

  // Empty if the item lacks a key attribute.
  std::string KeyOfItem(std::string_view canonical) const {
    std::vector<std::string> members;
    for (const JsonPart& part : JsonPartsOf(canonical)) {
      if (std::ranges::count(key_names_, part.name) == 0) continue;
      members.push_back(fmt::format("{}:{}", part.name, part.value));
    }
    return members.size() == key_names_.size() ? fmt::format("{{{}}}", fmt::join(members, ","))
                                               : "";
  }

  void Compare(const Slot& slot, const Result<std::string>& found) {
    if (!found) return account_.Add(KeyOutcome::kUnchecked);
    const bool is_equal = CanonicalValue(JsonMember(*found, "Item")) == slot.item;
    account_.Add(is_equal ? KeyOutcome::kEqual : KeyOutcome::kNewer,
                 [&] { return PlainItem(slot.key); });
  }

  // In the order of sending, so that the first failure is at the earliest position.
  void Settle(Slot* slot) {
    const auto at = std::exchange(slot->sent, std::nullopt);
    if (std::exchange(slot->compares, false)) {
      return stopped_at_ ? account_.Add(KeyOutcome::kUnchecked) : Compare(*slot, slot->api.Take());
    }
    if (!at || stopped_at_) return;
    const auto answer = slot->api.Take();
    if (answer && slot->item.empty()) {
      ++deleted_;
    } else if (answer) {
      account_.Add(KeyOutcome::kRestored);
    } else if (answer.error().code == Code::kConflict) {
      slot->sent = at;
      slot->compares = true;
      slot->api.Send("GetItem", fmt::format(R"({{"TableName":{},"ConsistentRead":true,"Key":{}}})",
                                            table_name_, slot->key));
    } else if (answer.error().code == Code::kInvalidArgument) {
      Reject(*at, answer.error());
    } else {
      stopped_at_ = at;
      error_ = answer.error();
    }
  }

  void Reject(ImportPosition at, const Error& error) {
    constexpr uint64_t kShownMax = 100;
    std::string place =
        fmt::format("{}, line {}", export_.PathOf(export_.files()[at.file - 1]), at.line);
    if (at.item > 0) place += fmt::format(", item {}", at.item);
    account_.Add(KeyOutcome::kFailed, [&] { return place; });
    if (rejected() > kShownMax) return;
    progress_.Hide();
    output_.Aside(fmt::format("{}: {}", place, error.text));
    if (rejected() == kShownMax) output_.Aside("Further rejected lines are only counted.");
  }

  uint64_t imported() const { return account_.count(KeyOutcome::kRestored); }
  uint64_t rejected() const { return account_.count(KeyOutcome::kFailed); }
  uint64_t present() const {
    return account_.count(KeyOutcome::kEqual) + account_.count(KeyOutcome::kNewer) +
           account_.count(KeyOutcome::kUnchecked);
  }

  CommandAgain FromTheStart() const {
    return CommandAgain(options_.verb).Without("--continue-from");
  }

  void SayOutcomes() const {
    const auto if_any = [&](KeyOutcome outcome, std::string_view what) {
      const uint64_t count = account_.count(outcome);
      return count > 0 ? fmt::format(", {} {}", FormatCount(count), what) : "";
    };
    output_.Line(fmt::format("{} item{} imported{}, {} already present{}{}, {} rejected",
                             FormatCount(imported()), imported() == 1 ? "" : "s",
                             deleted_ > 0 ? fmt::format(", {} deleted", FormatCount(deleted_)) : "",
                             FormatCount(account_.count(KeyOutcome::kEqual)),
                             if_any(KeyOutcome::kNewer, "kept because they are newer"),
                             if_any(KeyOutcome::kUnchecked, "kept without a comparison"),
                             FormatCount(rejected())));
    if (for_other_tables_ > 0) {
      output_.Line(
          fmt::format("Requests for other tables: {} skipped", FormatCount(for_other_tables_)));
    }
    if (superseded_ > 0) {
      output_.Line(fmt::format("Superseded changes: {} skipped", FormatCount(superseded_)));
    }
    for (const std::string& line : account_.Advice()) output_.Aside(line);
    if (collisions_ > 0) {
      output_.Aside(fmt::format(
          "The key of table {} ({}) does not tell the items of this export apart. If they are "
          "versions of one item, keep only the last. Otherwise create the table again with the "
          "partition key and sort key of the original. Then run: {}",
          options_.table, fmt::join(key_names_, ", "), FromTheStart().Text()));
    } else if (rejected() > 0 && !stopped_at_) {
      output_.Aside("Correct the rejected lines, and run: " + FromTheStart().Text());
    }
  }

  ExitCode Report() {
    account_.SetCommand(KeyOutcome::kNewer, FromTheStart().With("--overwrite").Text());
    account_.SetCommand(KeyOutcome::kFailed, FromTheStart().Text());
    if (error_ && imported() + present() + rejected() + deleted_ == 0) {
      return output_.FailOutsideCluster(*error_);
    }
    ExitCode code =
        stopped_at_ || rejected() > 0 || is_incomplete_ ? ExitCode::kPartial : ExitCode::kOk;
    if (stopped_at_ && Interrupted()) code = ExitCode::kInterrupted;
    const std::string from =
        stopped_at_ ? fmt::format("{}:{}", stopped_at_->file, stopped_at_->line) : "";
    if (output_.json()) {
      Json report = {{"table", options_.table},  {"imported", imported()},
                     {"there", present()},       {"rejected", rejected()},
                     {"complete", !stopped_at_}, {"exit_code", static_cast<int>(code)}};
      report["deleted"] = deleted_;
      report["other_tables"] = for_other_tables_;
      report["superseded"] = superseded_;
      report["outcomes"] = account_.ToJson();
      if (stopped_at_) report["continue_from"] = from;
      if (error_) report["error"] = error_->text;
      output_.Json(report);
      return code;
    }
    SayOutcomes();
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
  size_t next_ = 0;                                          // counts round the slots
  std::vector<std::string> key_names_;                       // as JSON strings
  std::string table_name_;                                   // likewise
  std::unordered_map<std::string, uint64_t> changed_at_us_;  // by key, of its newest change
  std::set<std::string> batch_tables_;                       // as JSON strings
  uint64_t deleted_ = 0;
  uint64_t for_other_tables_ = 0;
  uint64_t superseded_ = 0;
  bool has_pages_ = false;
  bool has_last_page_ = false;
  bool ends_with_page_ = false;  // that names a next one
  KeyClaims claims_;
  KeyAccount account_;
  uint64_t collisions_ = 0;  // rejected because another item has their key
  bool is_incomplete_ = false;
  std::optional<ImportPosition> stopped_at_;  // all before it is done
  std::optional<Error> error_;
};

}  // namespace

void AddTableImportCommand(Verb table) {
  const Verb verb = table.Add(
      "import",
      "Load a DynamoDB export into an existing table. Items that the table has already stay as "
      "they are, unless an incremental export or a DeleteRequest changes them");
  const auto options = std::make_shared<TableImportOptions>(TableImportOptions{.verb = verb});
  verb.Take("TABLE", &options->table, "The table").Required();
  AddExportLocation(verb, "SOURCE",
                    "The export's directory or s3://BUCKET/PREFIX; or one data file, gzipped or "
                    "not, which may also hold bare items, the output of a scan, or "
                    "batch-write-item requests; - for standard input",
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
