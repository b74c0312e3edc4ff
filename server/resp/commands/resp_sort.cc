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
#include "server/resp/programs/resp_atomic.h"
#include "server/resp/programs/resp_steps.h"
#include "server/resp/resp_access.h"
#include "server/resp/resp_handlers.h"

namespace eddy::server {

namespace {

using Way = RespSteps::Way;
using Value = std::optional<std::string>;

// So many keys are read at once.
constexpr size_t kReadAtOnce = 256;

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

// Values that patterns name for elements: "#" the element itself, "weight:*" a key, "user:*->name"
// a field of a hash. Asked for some at a time, in the order in which they were added.
class PatternValues {
 public:
  explicit PatternValues(uint32_t database) : database_(database) {}

  void Add(std::string_view pattern, const std::string& element) {
    values_.emplace_back();
    if (pattern == "#") {
      values_.back() = element;
      return;
    }
    const size_t star = pattern.find('*');
    if (star == pattern.npos) return;
    const size_t arrow = pattern.find("->", star + 1);
    const bool has_field = arrow != pattern.npos && arrow + 2 < pattern.size();
    const std::string_view rest =
        pattern.substr(star + 1, has_field ? arrow - star - 1 : pattern.npos);
    const std::string key = std::string(pattern.substr(0, star)) + element + std::string(rest);
    // No such key can be.
    if (key.size() > kKeyBytesMax) return;
    places_.push_back(values_.size() - 1);
    // What is no string, or no hash, has no value here.
    questions_.push_back(has_field
                             ? Way::Command(database_, key, {"HGET", pattern.substr(arrow + 2)})
                             : Way::Command(database_, key, {"MGET"}));
  }

  bool IsComplete() const { return taken_ == questions_.size(); }
  std::vector<wire::ClientRequest> Next() {
    const size_t count = std::min(kReadAtOnce, questions_.size() - taken_);
    const auto from = questions_.begin() + static_cast<std::ptrdiff_t>(taken_);
    return {std::make_move_iterator(from),
            std::make_move_iterator(from + static_cast<std::ptrdiff_t>(count))};
  }
  // The answers to those. False: some could not be read, which was the command's answer.
  bool Take(Way* way, const std::vector<wire::ClientReply>& replies) {
    for (const wire::ClientReply& reply : replies) {
      if (reply.error) return !way->Failed({reply});
      const auto value = types::ReplyReader(reply.result).Next();
      const bool there = value && value->kind == types::ReplyKind::kBulk;
      if (there) values_[places_[taken_]] = value->text;
      ++taken_;
    }
    return true;
  }
  const std::vector<Value>& values() const { return values_; }

 private:
  const uint32_t database_;
  std::vector<Value> values_;
  std::vector<wire::ClientRequest> questions_;
  std::vector<size_t> places_;  // of their answers among the values
  size_t taken_ = 0;
};

struct SortedElement {
  std::string element;
  Value weight;      // what it is sorted by, as text
  double score = 0;  // as a number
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
    PatternValues weights(way.database());
    for (const SortedElement& each : *elements) weights.Add(options.by.value_or("#"), each.element);
    while (!weights.IsComplete()) {
      const auto replies = co_await way.Ask(weights.Next());
      if (!weights.Take(&way, replies)) co_return;
    }
    for (size_t i = 0; i < elements->size(); ++i) (*elements)[i].weight = weights.values()[i];
    if (!SortElements(options, &*elements)) {
      way.Error("ERR One or more scores can't be converted into double");
      co_return;
    }
  }
  CutElements(options, &*elements);
  if (options.gets.empty()) options.gets.emplace_back("#");
  PatternValues shown(way.database());
  for (const SortedElement& each : *elements) {
    for (const std::string& get : options.gets) shown.Add(get, each.element);
  }
  while (!shown.IsComplete()) {
    const auto replies = co_await way.Ask(shown.Next());
    if (!shown.Take(&way, replies)) co_return;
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
