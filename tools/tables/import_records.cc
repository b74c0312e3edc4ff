#include "tools/tables/import_records.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "tools/tables/json_parts.h"

namespace eddy::tools {

namespace {

Result<ImportRecord> NoImportRecord() {
  return Fail(Code::kInvalidArgument,
              R"(expected an item in DynamoDB's JSON with the table's key, such as )"
              R"({"Item":{"id":{"S":"ann"}}} or {"id":{"S":"ann"}})");
}

Result<ImportRecord> ImportRecordOfItem(std::string_view item) {
  if (!item.starts_with('{')) return NoImportRecord();
  return ImportRecord{.item = item};
}

// `name`: a JSON string, which the object may have written with other escapes.
std::string_view ValueNamed(const std::vector<JsonPart>& members, std::string_view name) {
  for (const JsonPart& member : members) {
    if (member.name == name ||
        (member.name.contains('\\') &&
         nlohmann::ordered_json::parse(member.name, nullptr, false).dump() == name)) {
      return member.value;
    }
  }
  return {};
}

// Exports have written the time as {"N":"1"}, and as "1".
uint64_t TimeOfChange(std::string_view metadata) {
  std::string_view text = JsonMember(metadata, "WriteTimestampMicros");
  text.remove_prefix(std::min(text.find_first_of("0123456789"), text.size()));
  uint64_t at_us = 0;
  std::from_chars(text.data(), text.data() + text.size(), at_us);
  return at_us;
}

Result<ImportRecord> ImportRecordOf(const std::vector<JsonPart>& members) {
  if (const auto put = ValueNamed(members, R"("PutRequest")"); !put.empty()) {
    return ImportRecordOfItem(JsonMember(put, "Item"));
  }
  const std::string_view deleted = JsonMember(ValueNamed(members, R"("DeleteRequest")"), "Key");
  if (deleted.starts_with('{')) return ImportRecord{.key = deleted};
  const std::string_view key = ValueNamed(members, R"("Keys")");
  const std::string_view item = ValueNamed(members, R"("Item")");
  if (!item.empty() || !key.starts_with('{')) return ImportRecordOfItem(item);
  const std::string_view image = ValueNamed(members, R"("NewImage")");
  const std::string_view metadata = ValueNamed(members, R"("Metadata")");
  // A record of a stream lacks the new image too, if its view leaves that out.
  if (!image.starts_with('{') && metadata.empty()) {
    return Fail(Code::kInvalidArgument,
                R"(this has "Keys", but neither "NewImage" nor the "Metadata" of an incremental )"
                R"(export. To delete the item, write {"DeleteRequest":{"Key":...}})");
  }
  return ImportRecord{.item = image.starts_with("null") ? std::string_view() : image,
                      .key = key,
                      .changed_at_us = TimeOfChange(metadata)};
}

Result<ImportRecord> ImportRecordOfRequest(std::string_view request, std::string_view table) {
  Result<ImportRecord> record = ImportRecordOf(JsonPartsOf(request));
  if (record) record->table = table;
  return record;
}

ImportRecords ImportRecordsOfBatch(const std::vector<JsonPart>& lists) {
  ImportRecords found;
  for (const JsonPart& list : lists) {
    found.tables.push_back(list.name);
    for (const JsonPart& request : JsonPartsOf(list.value)) {
      found.records.push_back(ImportRecordOfRequest(request.value, list.name));
    }
  }
  return found;
}

}  // namespace

ImportRecords ImportRecordsIn(std::string_view object, std::string_view partition_key) {
  const auto only = [](Result<ImportRecord> record) {
    ImportRecords found;
    found.records.push_back(std::move(record));
    return found;
  };
  if (!nlohmann::ordered_json::accept(object)) {
    if (!IsUtf8(object)) {
      return only(Fail(Code::kInvalidArgument,
                       "this is not UTF-8. Convert the file, for example with "
                       "'iconv -f WINDOWS-1252 -t UTF-8'"));
    }
    if (object.starts_with("$ion") || object.starts_with("{Item:")) {
      return only(Fail(Code::kInvalidArgument,
                       "this is Amazon Ion. Export the table with --export-format DYNAMODB_JSON"));
    }
    return only(Fail(Code::kInvalidArgument, "this is not valid JSON"));
  }
  object.remove_prefix(object.find_first_not_of(" \t\r\n"));
  const std::vector<JsonPart> members = JsonPartsOf(object);
  // A bare item comes first, because its attributes may have any of the names below.
  const std::vector<JsonPart> key = JsonPartsOf(ValueNamed(members, partition_key));
  if (key.size() == 1 && key.front().value.starts_with('"')) {
    return only(ImportRecordOfItem(object));
  }
  if (const auto items = ValueNamed(members, R"("Items")"); items.starts_with('[')) {
    ImportRecords page;
    page.has_next_page = ValueNamed(members, R"("NextToken")").starts_with('"') ||
                         ValueNamed(members, R"("LastEvaluatedKey")").starts_with('{');
    for (const JsonPart& item : JsonPartsOf(items)) {
      // It may also be a batch for a table with the name Items.
      const Result<ImportRecord> request =
          members.size() == 1 ? ImportRecordOfRequest(item.value, members.front().name)
                              : NoImportRecord();
      const bool is_request = request && ValueNamed(JsonPartsOf(item.value), partition_key).empty();
      if (is_request && page.tables.empty()) page.tables.push_back(request->table);
      page.records.push_back(is_request ? request : ImportRecordOfItem(item.value));
    }
    return page;
  }
  const std::string_view wrapped = ValueNamed(members, R"("RequestItems")");
  const std::vector<JsonPart> lists = wrapped.starts_with('{') ? JsonPartsOf(wrapped) : members;
  const auto is_list = [](const JsonPart& part) { return part.value.starts_with('['); };
  if (!lists.empty() && std::ranges::all_of(lists, is_list)) {
    return ImportRecordsOfBatch(lists);
  }
  return only(ImportRecordOf(members));
}

}  // namespace eddy::tools
