// SORT: the elements of a key in order, by themselves or by what other keys say of them, and what
// other keys say of those that are left. With STORE it runs atomically where it can.
#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "model/types/reply.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using Value = std::optional<std::string>;

struct SortOptions {
  std::optional<std::string> by;
  std::vector<std::string> gets;
  int64_t offset = 0;
  int64_t limit = -1;  // none where negative
  bool descends = false;
  bool by_text = false;
  std::optional<std::string> store_at;

  // A pattern that names one key for all elements leaves them as they are.
  bool Sorts() const { return !by || by->find('*') != std::string::npos; }
};

struct SortedElement {
  std::string element;
  Value weight;      // what it is sorted by, as text
  double score = 0;  // as a number
};

// Values that patterns name for elements: "#" the element itself, "weight:*" a key, "user:*->name"
// a field of a hash. They are in the order of the elements, and for each in that of the patterns.
class PatternValues {
 public:
  // Borrows the elements.
  PatternValues(std::vector<std::string> patterns, const std::vector<SortedElement>& elements)
      : patterns_(std::move(patterns)), elements_(elements) {}

  RespReads Read(Way* way) const {
    return {
        &way->front(), elements_.size() * patterns_.size(),
        [this, database = way->database()](size_t index) { return RequestAt(database, index); }};
  }
  // The next reply of those. False: the command has failed, and is answered.
  bool Take(Way* way, const wire::ClientReply& reply) {
    if (reply.error) return !way->Failed(reply);
    const size_t index = values_.size();
    Value& value = values_.emplace_back();
    const auto found = types::ReplyReader(reply.result).Next();
    if (found && found->kind == types::ReplyKind::kBulk) value = found->text;
    if (PatternAt(index) == "#") value = ElementAt(index);
    bytes_ += kBytesPerValue + (value ? value->size() : 0);
    if (bytes_ <= kRecordBytesMax) return true;
    way->Error(
        "ERR nothing done: SORT reads at most 64 MiB for BY, and as much for GET; use shorter "
        "weights for BY, or LIMIT for GET");
    return false;
  }
  std::vector<Value>& values() { return values_; }

 private:
  // No more than an element counts in its collection, so any that can be read can also be sorted.
  static constexpr size_t kBytesPerValue = 16;

  std::string_view PatternAt(size_t index) const { return patterns_[index % patterns_.size()]; }
  const std::string& ElementAt(size_t index) const {
    return elements_[index / patterns_.size()].element;
  }

  std::optional<wire::ClientRequest> RequestAt(uint32_t database, size_t index) const {
    const std::string_view pattern = PatternAt(index);
    const size_t star = pattern.find('*');
    if (star == pattern.npos) return std::nullopt;
    const size_t arrow = pattern.find("->", star + 1);
    const bool has_field = arrow != pattern.npos && arrow + 2 < pattern.size();
    const std::string_view rest =
        pattern.substr(star + 1, has_field ? arrow - star - 1 : pattern.npos);
    const std::string key =
        std::string(pattern.substr(0, star)) + ElementAt(index) + std::string(rest);
    // No such key can be.
    if (key.size() > kKeyBytesMax) return std::nullopt;
    // What is no string, or no hash, has no value here.
    return has_field ? Way::Command(database, key, {"HGET", pattern.substr(arrow + 2)})
                     : Way::Command(database, key, {"MGET"});
  }

  const std::vector<std::string> patterns_;
  const std::vector<SortedElement>& elements_;
  std::vector<Value> values_;
  size_t bytes_ = 0;
};

// In the key's own order; nullopt: the key is of another type.
std::optional<std::vector<SortedElement>> ElementsOf(WholeKey whole, bool descends) {
  std::vector<SortedElement> elements;
  const types::Type type = types::TypeNamed(whole.type);
  if (type == types::Type::kSortedSet) {
    for (size_t i = 0; i + 1 < whole.elements.size(); i += 2) {
      const double score = types::ParseScore(whole.elements[i + 1]).value_or(0);
      elements.push_back({.element = std::move(whole.elements[i]), .score = score});
    }
    std::ranges::sort(elements, {}, [](const SortedElement& each) {
      return std::pair<double, std::string_view>(each.score, each.element);
    });
    if (descends) std::ranges::reverse(elements);
  } else if (type == types::Type::kList || type == types::Type::kSet) {
    for (std::string& element : whole.elements) elements.push_back({std::move(element)});
  } else if (type != types::Type::kNone) {
    return std::nullopt;
  }
  return elements;
}

// As C reads it, which is what Redis does: blanks may lead, and nothing is 0.
std::optional<double> WeightIn(const std::string& text) {
  char* end = nullptr;
  errno = 0;
  const double weight = std::strtod(text.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(weight)) return std::nullopt;
  return weight;
}

// False: a weight that must be a number is none.
bool SortElements(const SortOptions& options, std::vector<SortedElement>* elements) {
  if (!options.by_text) {
    for (SortedElement& each : *elements) {
      const auto score = each.weight ? WeightIn(*each.weight) : 0;
      if (!score) return false;
      each.score = *score;
    }
  }
  const auto is_less = [&](const SortedElement& a, const SortedElement& b) {
    if (options.by_text) return a.weight < b.weight;
    return std::tie(a.score, a.element) < std::tie(b.score, b.element);
  };
  std::ranges::stable_sort(*elements, [&](const SortedElement& a, const SortedElement& b) {
    return options.descends ? is_less(b, a) : is_less(a, b);
  });
  return true;
}

void CutElements(const SortOptions& options, std::vector<SortedElement>* elements) {
  const auto size = static_cast<int64_t>(elements->size());
  const int64_t offset = std::clamp<int64_t>(options.offset, 0, size);
  elements->erase(elements->begin(), elements->begin() + offset);
  if (options.limit >= 0 && options.limit < size - offset) {
    elements->resize(static_cast<size_t>(options.limit));
  }
}

void ShowValues(Way* way, const std::vector<Value>& values) {
  way->Finish([&](RespWriter* writer) {
    writer->Array(values.size());
    for (const Value& value : values) value ? writer->Bulk(*value) : writer->Null();
  });
}

RespSteps Sort(Way way, std::string key, SortOptions options) {
  wire::ClientRequest dump = way.Command(key, {"EDDY.DUMP"});
  const auto found = co_await way.Ask(std::move(dump));
  if (way.Failed(found)) co_return;
  WholeKey whole = WholeKeyIn(found[0]);
  // The result must not depend on the order in which a set happens to be.
  const bool levels = !options.Sorts() && whole.type == "set";
  if (levels) {
    options.by.reset();
    options.by_text = true;
  }
  auto elements = ElementsOf(std::move(whole), options.descends);
  if (!elements) {
    way.Error(types::kWrongType);
    co_return;
  }
  if (options.Sorts()) {
    PatternValues weights({options.by.value_or("#")}, *elements);
    for (RespReads reads = weights.Read(&way); !reads.done();) {
      const wire::ClientReply reply = co_await reads.Next();
      if (!weights.Take(&way, reply)) co_return;
    }
    for (size_t i = 0; i < elements->size(); ++i) {
      (*elements)[i].weight = std::move(weights.values()[i]);
    }
    if (!SortElements(options, &*elements)) {
      way.Error("ERR One or more scores can't be converted into double");
      co_return;
    }
  }
  CutElements(options, &*elements);
  if (options.gets.empty()) options.gets.emplace_back("#");
  PatternValues shown(options.gets, *elements);
  for (RespReads reads = shown.Read(&way); !reads.done();) {
    const wire::ClientReply reply = co_await reads.Next();
    if (!shown.Take(&way, reply)) co_return;
  }
  if (!options.store_at) {
    ShowValues(&way, shown.values());
    co_return;
  }
  WholeKey stored{.type = "list"};
  for (const Value& value : shown.values()) stored.elements.push_back(value.value_or(""));
  wire::ClientRequest load = LoadWhole(way.database(), *options.store_at, stored);
  const auto loaded = co_await way.Ask(std::move(load));
  if (!way.Failed(loaded)) way.Integer(static_cast<int64_t>(stored.elements.size()));
}

// [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] [STORE key]; answers the
// error, and returns nothing.
std::optional<SortOptions> ReadSortOptions(const RespCall& call) {
  SortOptions options;
  const auto words = call.arguments;
  for (size_t at = 2; at < words.size(); ++at) {
    const size_t left = words.size() - at - 1;
    if (WordIs(words[at], "ASC") || WordIs(words[at], "DESC")) {
      options.descends = WordIs(words[at], "DESC");
    } else if (WordIs(words[at], "ALPHA")) {
      options.by_text = true;
    } else if (WordIs(words[at], "LIMIT") && left >= 2) {
      const auto offset = types::ParseInteger(words[at + 1]);
      const auto limit = types::ParseInteger(words[at + 2]);
      if (!offset || !limit) {
        call.Error(types::kNotAnInteger);
        return std::nullopt;
      }
      options.offset = *offset;
      options.limit = *limit;
      at += 2;
    } else if (WordIs(words[at], "BY") && left >= 1) {
      options.by = words[++at];
    } else if (WordIs(words[at], "GET") && left >= 1) {
      options.gets.emplace_back(words[++at]);
    } else if (WordIs(words[at], "STORE") && left >= 1 && call.command.name == "SORT") {
      options.store_at = words[++at];
    } else {
      call.SyntaxError();
      return std::nullopt;
    }
  }
  return options;
}

void RespRunSort(const RespCall& call) {
  auto options = ReadSortOptions(call);
  if (options) RunAtomically(call, Sort, std::string(call.arguments[1]), *std::move(options));
}

}  // namespace

std::span<const RespCommand> RespSortCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"SORT", -2, kStore | kMayStore | kDangerous, kOneKey, RespRunSort, "generic", "1.0.0",
       "Sorts a list, set or sorted set, and returns or stores the result."},
      {"SORT_RO", -2, kReadOnly | kDangerous, kOneKey, RespRunSort, "generic", "7.0.0",
       "Sorts a list, set or sorted set, and returns the result."},
  });
  return kCommands;
}

}  // namespace eddy::server
