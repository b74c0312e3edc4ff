#include "tools/backup/export/collection_pager.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/random.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "model/types/structures/stream.h"

namespace eddy::tools {

namespace {

constexpr size_t kPageBytes = size_t{1} << 20;
constexpr size_t kPageElementsMax = 2000;
constexpr int kPageDepthMax = 10;

// A reply with what it holds. The keys and values of a map alternate.
struct PageValue {
  types::ReplyKind kind = types::ReplyKind::kNull;
  int64_t number = 0;
  std::string text = {};
  std::vector<PageValue> items = {};

  // A null value if there is none.
  const PageValue& At(size_t index) const {
    static const PageValue kNone;
    return index < items.size() ? items[index] : kNone;
  }
  const PageValue& Field(std::string_view name) const {
    size_t index = 0;
    while (index < items.size() && items[index].text != name) index += 2;
    return At(index + 1);
  }
  types::StreamId Id() const { return types::ParseStreamId(text, 0).value_or(types::StreamId()); }
};

std::optional<PageValue> ReadPageValue(types::ReplyReader* reader, int depth) {
  using enum types::ReplyKind;
  const auto next = reader->Next();
  if (!next || depth > kPageDepthMax) return std::nullopt;
  PageValue value{.kind = next->kind, .number = next->number, .text = std::string(next->text)};
  int64_t count = next->kind == kArray || next->kind == kSet ? next->number : 0;
  if (next->kind == kMap || next->kind == kPairs) count = 2 * next->number;
  for (; count > 0; --count) {
    auto item = ReadPageValue(reader, depth + 1);
    if (!item) return std::nullopt;
    value.items.push_back(*std::move(item));
  }
  return value;
}

class CollectionPager {
 public:
  CollectionPager(std::string_view key, const CollectionAsk& ask,
                  const std::function<WallTime()>& now)
      : key_(key), ask_(ask), now_(now) {}

  Result<types::Collection> Read() {
    using enum types::Type;
    const std::string name = Ask({"TYPE"}).text;
    for (const types::Type type : {kHash, kSet, kSortedSet, kList, kStream}) {
      if (name == types::NameOf(type)) collection_.type = type;
    }
    if (!status_) return std::unexpected(status_.error());
    if (collection_.type == kNone) return Fail(Code::kUnsupported, "it cannot be read in pages");
    if (collection_.type == kList) {
      ReadList();
    } else if (collection_.type == kStream) {
      ReadStream();
    } else {
      Scan();
    }
    if (!status_) return std::unexpected(status_.error());
    return std::move(collection_);
  }

 private:
  // A null value after the first failure, which ends every loop.
  PageValue Ask(const std::vector<std::string>& words) {
    if (!status_) return {};
    const auto reply = ask_(PackWords(std::vector<std::string_view>(words.begin(), words.end())));
    if (!reply) {
      status_ = std::unexpected(reply.error());
      return {};
    }
    reply_bytes_ = reply->size();
    types::ReplyReader reader(*reply);
    std::optional<PageValue> value = ReadPageValue(&reader, 0);
    if (value && value->kind != types::ReplyKind::kError) return *std::move(value);
    status_ = value ? Fail(Code::kConflict, value->text)
                    : Fail(Code::kCorruption, "the node sent an unexpected reply");
    return {};
  }

  // Pages begin with one element, which may be large, and grow while they stay small.
  PageValue AskPage(std::vector<std::string> words, std::optional<size_t> first = std::nullopt) {
    words.push_back(std::to_string(first ? *first + count_ - 1 : count_));
    PageValue page = Ask(words);
    count_ = std::clamp<size_t>(count_ * kPageBytes / (reply_bytes_ + 1), 1,
                                std::min(2 * count_, kPageElementsMax));
    return page;
  }

  void ReadList() {
    auto& elements = collection_.elements;
    const std::string before = Ask({"EDDY.FINGERPRINT"}).text;
    const auto length = static_cast<size_t>(Ask({"LLEN"}).number);
    while (elements.size() < length) {
      PageValue page = AskPage({"LRANGE", std::to_string(elements.size())}, elements.size());
      if (page.items.empty()) break;
      for (PageValue& item : page.items) elements.push_back({.value = std::move(item.text)});
    }
    if (Ask({"EDDY.FINGERPRINT"}).text == before || !status_) return;
    status_ = Fail(Code::kConflict,
                   "the list changed while it was read in pages: stop its writers, and export it "
                   "again");
  }

  void Scan() {
    const bool is_set = collection_.type == types::Type::kSet;
    const bool is_hash = collection_.type == types::Type::kHash;
    auto& elements = collection_.elements;
    std::string cursor = "0";
    do {
      const PageValue page = AskPage({is_set    ? "SSCAN"
                                      : is_hash ? "HSCAN"
                                                : "ZSCAN",
                                      cursor, "COUNT"});
      cursor = page.At(0).text;
      const PageValue& found = page.At(1);
      const size_t first = elements.size();
      for (size_t i = 0; i < found.items.size(); i += is_set ? 1 : 2) {
        types::Collection::Element& element = elements.emplace_back();
        element.name = found.At(i).text;
        if (is_hash) element.value = found.At(i + 1).text;
        if (!is_hash && !is_set)
          element.score = types::ParseScore(found.At(i + 1).text).value_or(0);
      }
      if (is_hash && elements.size() > first) ReadExpiries(first);
    } while (status_ && cursor != "0");
    // A scan may return an element twice.
    std::ranges::stable_sort(elements, {}, &types::Collection::Element::name);
    const auto repeated = std::ranges::unique(elements, {}, &types::Collection::Element::name);
    elements.erase(repeated.begin(), repeated.end());
    if (!is_hash && !is_set) {
      std::ranges::stable_sort(elements, {}, &types::Collection::Element::score);
    }
  }

  // Of the fields from `first` on.
  void ReadExpiries(size_t first) {
    auto& elements = collection_.elements;
    std::vector<std::string> words = {"HPEXPIRETIME", "FIELDS",
                                      std::to_string(elements.size() - first)};
    for (size_t i = first; i < elements.size(); ++i) words.push_back(elements[i].name);
    const PageValue times = Ask(words);
    for (size_t i = first; i < elements.size(); ++i) {
      const int64_t ms = times.At(i - first).number;
      if (ms > 0) elements[i].expires_at = WallTime(std::chrono::milliseconds(ms));
    }
  }

  // Builds the stream anew, because no command shows its elements as they are stored.
  void ReadStream() {
    const PageValue info = Ask({"XINFO|STREAM", key_, "FULL", "COUNT", "1"});
    const lattice::Record empty;
    types::Elements elements(empty, types::kScratchTerms);
    types::Stream stream(&elements);
    const PageValue& last = info.Field("last-generated-id");
    for (std::string from = "-"; status_ && stream.last() < last.Id();) {
      const PageValue page = AskPage({"XRANGE", key_, from, last.text, "COUNT"});
      if (page.items.empty()) break;
      for (const PageValue& entry : page.items) AddEntry(entry, &stream);
      from = "(" + page.items.back().At(0).text;
    }
    stream.SetLast(last.Id(), static_cast<uint64_t>(info.Field("entries-added").number),
                   info.Field("max-deleted-entry-id").Id());
    for (const PageValue& group : info.Field("groups").items) ReadGroup(group, &stream);
    collection_ = types::CollectionOf(elements);
  }

  static void AddEntry(const PageValue& entry, types::Stream* stream) {
    std::vector<std::string_view> fields;
    // The same entry is the same element in every export.
    uint64_t seed = Hash64(entry.At(0).text);
    for (const PageValue& field : entry.At(1).items) {
      fields.emplace_back(field.text);
      seed = Hash64(field.text, seed);
    }
    Random random(seed);
    stream->Add(entry.At(0).Id(), fields, &random);
  }

  void ReadGroup(const PageValue& shown, types::Stream* stream) {
    const std::string& name = shown.Field("name").text;
    types::Stream::Group group{.last = shown.Field("last-delivered-id").Id(), .read = std::nullopt};
    const PageValue& read = shown.Field("entries-read");
    if (read.kind == types::ReplyKind::kInteger) group.read = static_cast<uint64_t>(read.number);
    stream->Save(name, group);
    for (const PageValue& consumer : shown.Field("consumers").items) {
      stream->Save(name, consumer.Field("name").text,
                   types::Stream::Consumer{.seen_ms = consumer.Field("seen-time").number,
                                           .active_ms = consumer.Field("active-time").number});
    }
    for (std::string from = "-"; status_;) {
      const PageValue page = AskPage({"XPENDING", key_, name, from, "+"});
      if (page.items.empty()) break;
      const int64_t now_ms = now_().time_since_epoch().count();
      for (const PageValue& entry : page.items) {
        stream->Save(name, entry.At(0).Id(),
                     {.consumer = entry.At(1).text,
                      .delivered_ms = now_ms - entry.At(2).number,
                      .deliveries = static_cast<uint64_t>(entry.At(3).number)});
      }
      from = "(" + page.items.back().At(0).text;
    }
  }

  const std::string key_;
  const CollectionAsk& ask_;
  const std::function<WallTime()>& now_;
  types::Collection collection_;
  Status status_;
  size_t count_ = 1;        // of elements in the next page
  size_t reply_bytes_ = 0;  // of the last reply
};

}  // namespace

Result<types::Collection> ReadCollectionInPages(std::string_view key, const CollectionAsk& ask,
                                                const std::function<WallTime()>& now) {
  return CollectionPager(key, ask, now).Read();
}

}  // namespace eddy::tools
