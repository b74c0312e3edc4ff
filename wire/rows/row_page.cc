#include "wire/rows/row_page.h"

#include <utility>

#include "base/bytes.h"

namespace eddy::wire {

namespace {

void AppendPageRead(std::string* out, const ClientReply& read) {
  AppendBytes(out, read.context);
  AppendBytes(out, read.result);
  AppendVarint(out, read.siblings.size());
  for (const ShownSibling& sibling : read.siblings) {
    AppendU64(out, sibling.dot.actor.high);
    AppendU64(out, sibling.dot.actor.low);
    AppendVarint(out, sibling.dot.counter);
    AppendU64(out, sibling.timestamp.value);
    AppendU64(out, static_cast<uint64_t>(sibling.expires_at.time_since_epoch().count()));
    AppendBytes(out, sibling.value);
    AppendVarint(out, sibling.left_out_bytes ? uint64_t{*sibling.left_out_bytes} + 1 : 0);
    AppendBytes(out, sibling.metadata.encoded());
  }
}

void ReadPageRead(ByteReader* reader, ClientReply* read) {
  read->context = reader->Bytes();
  read->result = reader->Bytes();
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    ShownSibling& sibling = read->siblings.emplace_back();
    sibling.dot = {.actor = {reader->U64(), reader->U64()}, .counter = reader->Varint()};
    sibling.timestamp = Timestamp{reader->U64()};
    sibling.expires_at = WallTime(WallTime::duration(static_cast<int64_t>(reader->U64())));
    sibling.value = reader->Bytes();
    if (const uint64_t left_out = reader->Varint(); left_out > 0) {
      sibling.left_out_bytes = static_cast<uint32_t>(left_out - 1);
    }
    sibling.metadata = lattice::Metadata(reader->Bytes());
  }
}

// Returns the number of its siblings.
uint64_t SkipPageRead(ByteReader* reader) {
  reader->Bytes();
  reader->Bytes();
  const uint64_t siblings = reader->Varint();
  for (uint64_t left = siblings; left > 0 && reader->ok(); --left) {
    reader->Raw(2 * sizeof(uint64_t));
    reader->Varint();
    reader->Raw(2 * sizeof(uint64_t));
    reader->Bytes();
    reader->Varint();
    reader->Bytes();
  }
  return siblings;
}

}  // namespace

size_t RowPage::Row::bytes() const {
  constexpr size_t kSiblingBytes = 48;
  size_t bytes = name.size() + term.size();
  if (!read) return bytes;
  for (const ShownSibling& sibling : read->siblings) {
    bytes += kSiblingBytes + sibling.value.size() + sibling.metadata.encoded().size();
  }
  return bytes + read->context.size() + read->result.size();
}

std::string RowPage::Encode() const {
  constexpr size_t kRowBytes = 16;
  size_t bytes = 0;
  for (const Row& row : rows) bytes += kRowBytes + row.bytes();
  std::string out;
  out.reserve(bytes);
  AppendVarint(&out, changed);
  AppendU8(&out, next ? 1 : 0);
  AppendBytes(&out, next.value_or(""));
  for (const Row& row : rows) {
    AppendBytes(&out, row.name);
    AppendBytes(&out, row.term);
    AppendU8(&out, row.read ? 1 : 0);
    if (row.read) AppendPageRead(&out, *row.read);
  }
  return out;
}

std::optional<RowPage::Outline> RowPage::OutlineOf(std::string_view encoded) {
  ByteReader reader(encoded);
  Outline outline;
  reader.Varint();
  const bool has_next = reader.U8() != 0;
  const std::string_view cursor = reader.Bytes();
  if (has_next) outline.next = cursor;
  for (; reader.ok() && !reader.AtEnd(); ++outline.rows) {
    reader.Bytes();
    reader.Bytes();
    outline.has_only_values &= reader.U8() != 0 && SkipPageRead(&reader) > 0;
  }
  return reader.ok() ? std::optional(outline) : std::nullopt;
}

Result<RowPage> RowPage::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  RowPage page{.changed = reader.Varint()};
  const bool has_next = reader.U8() != 0;
  const std::string_view cursor = reader.Bytes();
  if (has_next) page.next = cursor;
  // A row is large, so growing the vector would cost more than counting them.
  page.rows.reserve(OutlineOf(encoded).value_or(Outline()).rows);
  while (reader.ok() && !reader.AtEnd()) {
    Row& row = page.rows.emplace_back();
    row.name = reader.Bytes();
    row.term = reader.Bytes();
    if (reader.U8() != 0) ReadPageRead(&reader, &row.read.emplace());
  }
  if (!reader.ok()) return Fail(Code::kCorruption, "the page of rows is malformed");
  return page;
}

}  // namespace eddy::wire
