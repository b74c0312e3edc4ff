#include "client/library/reply.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

#include "base/rows/row_key.h"
#include "model/types/reply.h"
#include "model/types/version.h"
#include "wire/equal_siblings.h"
#include "wire/expiry.h"
#include "wire/rows/row_page.h"

namespace eddy::library {

namespace {

// Replies come from nodes, and none of ours nests deeper.
constexpr int kDepthMax = 16;

std::optional<eddy_item> TakeItem(types::ReplyReader* reader, int depth) {
  const auto value = reader->Next();
  if (!value || depth > kDepthMax) return std::nullopt;
  eddy_item item{.integer = value->number, .real = value->real, .text = value->text};
  size_t size = 0;
  switch (value->kind) {
    case types::ReplyKind::kNull:
    case types::ReplyKind::kNoArray:
      return item;
    case types::ReplyKind::kInteger:
      item.kind = EDDY_INTEGER;
      return item;
    case types::ReplyKind::kDouble:
    case types::ReplyKind::kLongDouble:
      item.kind = EDDY_DOUBLE;
      return item;
    case types::ReplyKind::kBulk:
    case types::ReplyKind::kStatus:
    case types::ReplyKind::kError:
      item.kind = EDDY_STRING;
      return item;
    case types::ReplyKind::kArray:
    case types::ReplyKind::kSet:
      size = static_cast<size_t>(value->number);
      break;
    case types::ReplyKind::kMap:
    case types::ReplyKind::kPairs:
      size = 2 * static_cast<size_t>(value->number);
      break;
  }
  item.kind = EDDY_ARRAY;
  for (size_t i = 0; i < size; ++i) {
    auto inner = TakeItem(reader, depth + 1);
    // Before the size is believed: it is the node's.
    if (!inner) return std::nullopt;
    item.items.push_back(*std::move(inner));
  }
  return item;
}

void TakeAnswer(eddy_reply* reply) {
  const std::string_view answer = reply->reply.result;
  const auto first = types::ReplyReader(answer).Next();
  if (!first) {
    reply->reply.error =
        Error{Code::kUnsupported, "the node does not support commands: upgrade it"};
    return;
  }
  if (first->kind == types::ReplyKind::kError) {
    reply->reply.error = Error{Code::kInvalidArgument, std::string(first->text)};
    return;
  }
  types::ReplyReader reader(answer);
  auto item = TakeItem(&reader, 0);
  if (!item) {
    reply->reply.error =
        Error{Code::kUnsupported, "the node's answer cannot be read: upgrade this library"};
    return;
  }
  reply->item = *std::move(item);
  reply->has_item = true;
}

eddy_text Text(std::string_view view) { return {view.data(), view.size()}; }

// Null beyond the last value or entry.
const std::pair<const std::string, std::string>* MetadataEntry(const eddy_reply* reply,
                                                               size_t index, size_t entry) {
  if (entry >= eddy_reply_metadata_size(reply, index)) return nullptr;
  return &*std::next(reply->metadata.at(index).entries.begin(), static_cast<ptrdiff_t>(entry));
}

// Null beyond the last value or term.
const lattice::Metadata::Term* TermAt(const eddy_reply* reply, size_t index, size_t term) {
  if (term >= eddy_reply_terms_size(reply, index)) return nullptr;
  return &*std::next(reply->metadata.at(index).terms.begin(), static_cast<ptrdiff_t>(term));
}

// A failed command has none, and whoever did not look at the error reads nothing.
const eddy_item& ItemOr(const eddy_item* item) {
  static const eddy_item none;
  return item == nullptr ? none : *item;
}

}  // namespace

std::unique_ptr<eddy_reply> MakeReply(wire::ClientReply reply) {
  auto made = std::make_unique<eddy_reply>(eddy_reply{.reply = std::move(reply)});
  std::vector<lattice::Dot> dots;
  for (const wire::ShownSibling& sibling : made->reply.siblings) dots.push_back(sibling.dot);
  made->version = types::VersionOf(dots);
  wire::DropEqualSiblings(&made->reply.siblings);
  std::ranges::sort(made->reply.siblings, [](const auto& a, const auto& b) {
    return std::tie(a.timestamp, a.dot) < std::tie(b.timestamp, b.dot);
  });
  for (size_t index = 0; index < made->reply.siblings.size(); ++index) {
    const lattice::Metadata& metadata = made->reply.siblings[index].metadata;
    if (!metadata.empty()) made->metadata.emplace(index, metadata.Shown());
  }
  return made;
}

std::unique_ptr<eddy_reply> MakePageReply(wire::ClientReply reply) {
  auto page = wire::RowPage::Decode(std::exchange(reply.result, {}));
  if (!reply.error && !page) reply.error = page.error();
  auto made = std::make_unique<eddy_reply>(eddy_reply{.reply = std::move(reply)});
  if (made->reply.error) return made;
  made->next = page->next.value_or("");
  made->deleted = page->changed;
  for (wire::RowPage::Row& row : page->rows) {
    eddy_reply& shown =
        *made->rows.emplace_back(MakeReply(std::move(row.read).value_or(wire::ClientReply())));
    shown.SetName(row.name);
    shown.term = std::move(row.term);
  }
  return made;
}

std::unique_ptr<eddy_reply> MakeCommandReply(wire::ClientReply reply) {
  auto made = std::make_unique<eddy_reply>(eddy_reply{.reply = std::move(reply)});
  if (!made->reply.error) TakeAnswer(made.get());
  return made;
}

std::unique_ptr<eddy_reply> MakeConditionalReply(wire::ClientReply reply) {
  auto made = MakeCommandReply(std::move(reply));
  if (made->reply.error) return made;
  made->version = made->item.text;
  const auto answer = types::ReplyReader(made->reply.result).Next();
  if (answer->kind != types::ReplyKind::kStatus) {
    made->reply.error = Error{
        Code::kConflict, made->version.empty()
                             ? "nothing was written: there is no such key any more"
                             : "nothing was written: the key has another version; read it again"};
  }
  made->has_item = false;
  return made;
}

std::unique_ptr<eddy_reply> MakeReply(Error error) {
  return std::make_unique<eddy_reply>(eddy_reply{.reply = {.error = std::move(error)}});
}

eddy_reply* NewReply(const Status& done) {
  return done ? new eddy_reply() : MakeReply(done.error()).release();
}

eddy_reply* NewReplyOf(std::vector<std::string> values) {
  auto* const made = new eddy_reply();
  for (std::string& value : values) made->reply.siblings.push_back({.value = std::move(value)});
  return made;
}

}  // namespace eddy::library

using eddy::library::ItemOr;
using eddy::library::Text;

void eddy_reply::SetName(std::string_view name) {
  key = eddy::OwnerOfKey(name);
  sort = eddy::RowKey::Parse(name).value_or(eddy::RowKey()).sort;
}

void eddy_reply_free(eddy_reply* reply) { delete reply; }

int eddy_reply_code(const eddy_reply* reply) {
  return reply->reply.error ? static_cast<int>(reply->reply.error->code) : EDDY_OK;
}

const char* eddy_reply_error(const eddy_reply* reply) {
  return reply->reply.error ? reply->reply.error->text.c_str() : "";
}

size_t eddy_reply_size(const eddy_reply* reply) { return reply->reply.siblings.size(); }

eddy_text eddy_reply_value(const eddy_reply* reply, size_t index) {
  return index < eddy_reply_size(reply) ? Text(reply->reply.siblings[index].value) : eddy_text{};
}

int64_t eddy_reply_written_ms(const eddy_reply* reply, size_t index) {
  if (index >= eddy_reply_size(reply)) return 0;
  return reply->reply.siblings[index].timestamp.wall().time_since_epoch().count();
}

int64_t eddy_reply_expires_ms(const eddy_reply* reply, size_t index) {
  if (index >= eddy_reply_size(reply)) return 0;
  const eddy::WallTime expires = reply->reply.siblings[index].expires_at;
  return expires >= eddy::wire::kForEver ? 0 : expires.time_since_epoch().count();
}

eddy_text eddy_reply_content_type(const eddy_reply* reply, size_t index) {
  const auto found = reply->metadata.find(index);
  return found == reply->metadata.end() ? Text("") : Text(found->second.content_type);
}

size_t eddy_reply_metadata_size(const eddy_reply* reply, size_t index) {
  const auto found = reply->metadata.find(index);
  return found == reply->metadata.end() ? 0 : found->second.entries.size();
}

eddy_text eddy_reply_metadata_name(const eddy_reply* reply, size_t index, size_t entry) {
  const auto* const found = eddy::library::MetadataEntry(reply, index, entry);
  return found == nullptr ? eddy_text{} : Text(found->first);
}

eddy_text eddy_reply_metadata_value(const eddy_reply* reply, size_t index, size_t entry) {
  const auto* const found = eddy::library::MetadataEntry(reply, index, entry);
  return found == nullptr ? eddy_text{} : Text(found->second);
}

size_t eddy_reply_terms_size(const eddy_reply* reply, size_t index) {
  const auto found = reply->metadata.find(index);
  return found == reply->metadata.end() ? 0 : found->second.terms.size();
}

eddy_text eddy_reply_terms_index(const eddy_reply* reply, size_t index, size_t term) {
  const auto* const found = eddy::library::TermAt(reply, index, term);
  return found == nullptr ? eddy_text{} : Text(found->index);
}

eddy_text eddy_reply_terms_term(const eddy_reply* reply, size_t index, size_t term) {
  const auto* const found = eddy::library::TermAt(reply, index, term);
  return found == nullptr ? eddy_text{} : Text(found->term);
}

size_t eddy_reply_rows(const eddy_reply* reply) { return reply->rows.size(); }

const eddy_reply* eddy_reply_row(const eddy_reply* reply, size_t index) {
  return index < reply->rows.size() ? reply->rows[index].get() : nullptr;
}

eddy_text eddy_reply_sort(const eddy_reply* reply) { return Text(reply->sort); }
eddy_text eddy_reply_term(const eddy_reply* reply) { return Text(reply->term); }
eddy_text eddy_reply_next(const eddy_reply* reply) { return Text(reply->next); }
uint64_t eddy_reply_deleted(const eddy_reply* reply) { return reply->deleted; }

eddy_text eddy_reply_version(const eddy_reply* reply) { return Text(reply->version); }
eddy_text eddy_reply_context(const eddy_reply* reply) { return Text(reply->reply.context); }
eddy_text eddy_reply_session(const eddy_reply* reply) { return Text(reply->session); }
int eddy_reply_event(const eddy_reply* reply) { return reply->event; }
eddy_text eddy_reply_key(const eddy_reply* reply) { return Text(reply->key); }
int eddy_reply_needed(const eddy_reply* reply) { return reply->reply.needed; }
int eddy_reply_answered(const eddy_reply* reply) { return reply->reply.answered; }
int eddy_reply_no_primary(const eddy_reply* reply) {
  const std::optional<eddy::Error>& error = reply->reply.error;
  return (error ? error->reason == eddy::Reason::kNoPrimary : reply->reply.no_primary) ? 1 : 0;
}
int eddy_reply_blind(const eddy_reply* reply) { return reply->reply.is_blind ? 1 : 0; }

eddy_reply* eddy_reply_new_error(int code, const char* text) {
  return eddy::library::MakeReply(eddy::Error{static_cast<eddy::Code>(code), text}).release();
}

const eddy_item* eddy_reply_item(const eddy_reply* reply) {
  return reply->has_item ? &reply->item : nullptr;
}

int eddy_item_kind(const eddy_item* item) { return ItemOr(item).kind; }
int64_t eddy_item_integer(const eddy_item* item) { return ItemOr(item).integer; }
double eddy_item_double(const eddy_item* item) { return ItemOr(item).real; }
eddy_text eddy_item_text(const eddy_item* item) { return Text(ItemOr(item).text); }
size_t eddy_item_size(const eddy_item* item) { return ItemOr(item).items.size(); }
const eddy_item* eddy_item_at(const eddy_item* item, size_t index) {
  return index < ItemOr(item).items.size() ? &item->items[index] : nullptr;
}
