#include "model/tables/item_command.h"

#include <utility>

#include "base/bytes.h"
#include "model/tables/stored_item.h"

namespace eddy::tables {

namespace {

void AppendKeyAttribute(std::string* out, const KeyAttribute& attribute) {
  AppendU8(out, static_cast<uint8_t>(attribute.type));
  AppendBytes(out, attribute.name);
}

KeyAttribute ReadKeyAttribute(ByteReader* reader) {
  const auto type = static_cast<Type>(reader->U8());
  return {std::string(reader->Bytes()), type};
}

void AppendEntries(std::string* out, const std::vector<Entry>& entries) {
  AppendVarint(out, entries.size());
  for (const Entry& entry : entries) {
    AppendVarint(out, entry.index_id);
    AppendBytes(out, entry.index_key);
    AppendStamp(out, entry.stamp);
  }
}

std::vector<Entry> ReadEntries(ByteReader* reader) {
  std::vector<Entry> entries;
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    entries.push_back({reader->Varint(), std::string(reader->Bytes()), ReadStamp(reader)});
  }
  return entries;
}

void AppendOptional(std::string* out, const std::optional<Expression>& expression) {
  AppendU8(out, expression ? 1 : 0);
  if (expression) AppendExpression(out, *expression);
}

bool ReadOptional(ByteReader* reader, std::optional<Expression>* expression) {
  if (reader->U8() == 0) return true;
  *expression = ReadExpression(reader);
  return expression->has_value();
}

}  // namespace

// Converts between an attempt and its byte, which older nodes read as "is a retry".
static uint8_t SwapZeroAndOne(uint8_t number) {
  return number < 2 ? static_cast<uint8_t>(1 - number) : number;
}

std::string ItemHeader::Encode() const {
  std::string out;
  AppendVarint(&out, known_id);
  AppendU64(&out, invocation.client);
  AppendU64(&out, invocation.sequence);
  AppendU8(&out, SwapZeroAndOne(attempt));
  AppendVarint(&out, static_cast<uint64_t>(sent_at.time_since_epoch().count()));
  if (archive != 0) AppendU64(&out, archive);
  return out;
}

ItemHeader HeaderIn(std::string_view words) {
  ByteReader reader(words);
  if (!reader.Bytes().starts_with(kItemCommand)) return {};
  reader = ByteReader(reader.Bytes());
  ItemHeader header{reader.Varint(),
                    {reader.U64(), reader.U64()},
                    SwapZeroAndOne(reader.U8()),
                    WallTime(std::chrono::milliseconds(reader.Varint()))};
  if (!reader.AtEnd()) header.archive = reader.U64();
  return reader.AtEnd() ? header : ItemHeader();
}

std::string_view ItemCommand::name() const {
  if (kind != Kind::kWrite || write.kind == ItemWrite::Kind::kDelete) return kItemShrinkCommand;
  return write.kind == ItemWrite::Kind::kCheck ? kItemCheckCommand : kItemCommand;
}

std::string ItemCommand::EncodeBody() const {
  constexpr size_t kBytesBesidesItem = 128;
  std::string out;
  out.reserve(write.item.size() + kBytesBesidesItem);
  for (const int field : {int(kind), int(is_global), int(write.kind), int(write.returns),
                          int(write.returns_old_on_failure), int(write.returns_images)}) {
    AppendU8(&out, static_cast<uint8_t>(field));
  }
  AppendBytes(&out, write.item);
  AppendOptional(&out, write.condition);
  AppendOptional(&out, write.update);
  AppendVarint(&out, indexes.size());
  for (const IndexSchema& index : indexes) {
    AppendVarint(&out, index.id);
    AppendBytes(&out, index.name);
    AppendKeyAttribute(&out, index.keys.partition);
    AppendKeyAttribute(&out, index.keys.sort.value_or(KeyAttribute{"", Type::kNone}));
  }
  AppendVarint(&out, epoch);
  AppendEntries(&out, entries);
  if (stream != 0 || is_restore) {
    AppendVarint(&out, stream);
    AppendU8(&out, static_cast<uint8_t>(view));
    AppendU8(&out, is_expiry ? 1 : 0);
    AppendVarint(&out, trimmed);
  }
  if (is_restore) {
    AppendU8(&out, replaced_hash ? 1 : 0);
    if (replaced_hash) AppendU64(&out, *replaced_hash);
  }
  return out;
}

std::optional<ItemCommand> ItemCommand::DecodeBody(std::string_view body) {
  ByteReader reader(body);
  ItemCommand command{.kind = static_cast<Kind>(reader.U8()), .is_global = reader.U8() != 0};
  ItemWrite& write = command.write;
  write.kind = static_cast<ItemWrite::Kind>(reader.U8());
  write.returns = static_cast<ItemWrite::Returns>(reader.U8());
  write.returns_old_on_failure = reader.U8() != 0;
  write.returns_images = reader.U8() != 0;
  write.item = reader.Bytes();
  if (!ReadOptional(&reader, &write.condition) || !ReadOptional(&reader, &write.update)) return {};
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    IndexSchema index{reader.Varint(), std::string(reader.Bytes()), {ReadKeyAttribute(&reader)}};
    if (KeyAttribute sort = ReadKeyAttribute(&reader); sort.type != Type::kNone) {
      index.keys.sort = std::move(sort);
    }
    command.indexes.push_back(std::move(index));
  }
  command.epoch = reader.Varint();
  command.entries = ReadEntries(&reader);
  if (!reader.AtEnd()) {
    command.stream = reader.Varint();
    command.view = static_cast<StreamView>(reader.U8());
    command.is_expiry = reader.U8() != 0;
    command.trimmed = reader.Varint();
  }
  command.is_restore = !reader.AtEnd();
  if (command.is_restore && reader.U8() != 0) command.replaced_hash = reader.U64();
  if (!reader.AtEnd() || command.kind > Kind::kTrim || write.kind > ItemWrite::Kind::kCheck ||
      command.view > StreamView::kBothImages) {
    return std::nullopt;
  }
  return command;
}

std::string ReturnedBy(const ItemWrite& write, Value before, Value after) {
  switch (write.returns) {
    case ItemWrite::Returns::kAllOld:
      return std::string(before.encoded());
    case ItemWrite::Returns::kAllNew:
      return std::string(after.encoded());
    case ItemWrite::Returns::kUpdatedOld:
      return write.update && before ? ProjectUpdated(*write.update, before, Image::kOld) : "";
    case ItemWrite::Returns::kUpdatedNew:
      return write.update ? ProjectUpdated(*write.update, after, Image::kNew) : "";
    default:
      return {};
  }
}

bool CarriesAttributes(std::string_view reply) {
  const ItemResult result = ItemReply::Decode(reply).value_or(ItemReply()).result;
  return !result.attributes.empty() || !result.old_image.empty() || !result.new_image.empty();
}

bool AsksForEntries(std::string_view reply) { return ByteReader(reply).Varint() > 0; }

bool AsksToWait(std::string_view reply) {
  const std::optional<ItemReply> decoded = ItemReply::Decode(reply);
  return decoded && (!decoded->to_archive.empty() ||
                     decoded->result.outcome == ItemResult::Outcome::kBacklogged);
}

std::string ItemReply::Encode() const {
  std::string out;
  AppendEntries(&out, needed);
  AppendVarint(&out, epoch);
  AppendU8(&out, static_cast<uint8_t>(result.outcome));
  AppendVarint(&out, result.old_bytes);
  AppendVarint(&out, result.new_bytes);
  for (const std::string* text :
       {&result.message, &result.attributes, &result.old_image, &result.new_image}) {
    AppendBytes(&out, *text);
  }
  AppendEntries(&out, named);
  AppendEntries(&out, obsolete);
  if (archive != 0) {
    AppendU64(&out, archive);
    AppendBytes(&out, to_archive);
  }
  return out;
}

std::optional<ItemReply> ItemReply::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  ItemReply reply{.needed = ReadEntries(&reader), .epoch = reader.Varint()};
  ItemResult& result = reply.result;
  result.outcome = static_cast<ItemResult::Outcome>(reader.U8());
  result.old_bytes = reader.Varint();
  result.new_bytes = reader.Varint();
  for (std::string* text :
       {&result.message, &result.attributes, &result.old_image, &result.new_image}) {
    *text = reader.Bytes();
  }
  reply.named = ReadEntries(&reader);
  reply.obsolete = ReadEntries(&reader);
  if (!reader.AtEnd()) {
    reply.archive = reader.U64();
    reply.to_archive = reader.Bytes();
  }
  if (!reader.AtEnd()) return std::nullopt;
  return reply;
}

}  // namespace eddy::tables
