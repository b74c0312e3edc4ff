#include "server/insight/keys/element_differences.h"

#include <string_view>

#include <fmt/format.h>

#include "base/text/figures.h"

namespace eddy::insight {

namespace {

constexpr size_t kNamedMax = 5;

using DotsByField = std::map<std::string_view, std::vector<lattice::Dot>>;

DotsByField ByField(const lattice::Record& record) {
  DotsByField fields;
  for (const lattice::Sibling& sibling : record.siblings()) {
    fields[sibling.field].push_back(sibling.dot);
  }
  return fields;
}

// Some elements, of which the first are named.
class Some {
 public:
  explicit Some(const std::map<std::string, std::string>& names) : names_(names) {}

  void Add(std::string_view field) {
    ++count_;
    const auto name = names_.find(std::string(field));
    if (name != names_.end() && named_.size() < kNamedMax) named_.push_back(name->second);
  }
  size_t count() const { return count_; }
  std::string Text() const {
    std::vector<std::string> all = named_;
    if (const size_t more = count_ - named_.size(); more > 0) {
      all.push_back(fmt::format("{} {}element{}", FormatCount(more), named_.empty() ? "" : "more ",
                                more == 1 ? "" : "s"));
    }
    return Listed(all);
  }

 private:
  const std::map<std::string, std::string>& names_;
  std::vector<std::string> named_;
  size_t count_ = 0;
};

}  // namespace

std::vector<std::string> DifferencesOf(const std::vector<CopyOfElements>& copies,
                                       const std::map<std::string, std::string>& names) {
  lattice::Record joined;
  for (const CopyOfElements& copy : copies) joined.Join(copy.record);
  const DotsByField all = ByField(joined);
  std::vector<std::string> sentences;
  for (const CopyOfElements& copy : copies) {
    const DotsByField here = ByField(copy.record);
    Some lacking(names);
    Some older(names);
    Some removed(names);
    for (const auto& [field, dots] : all) {
      const auto found = here.find(field);
      if (found == here.end()) {
        lacking.Add(field);
      } else if (found->second != dots) {
        older.Add(field);
      }
    }
    for (const auto& [field, dots] : here) {
      if (!all.contains(field)) removed.Add(field);
    }
    if (lacking.count() > 0) {
      sentences.push_back(fmt::format("{} lacks {}.", copy.node, lacking.Text()));
    }
    if (older.count() > 0) {
      sentences.push_back(
          fmt::format("{} lacks the latest change of {}.", copy.node, older.Text()));
    }
    if (removed.count() > 0) {
      sentences.push_back(fmt::format("{} still has {}, which {} removed elsewhere.", copy.node,
                                      removed.Text(), removed.count() == 1 ? "was" : "were"));
    }
  }
  return sentences;
}

}  // namespace eddy::insight
