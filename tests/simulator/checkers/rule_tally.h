// Counts how often each rule was checked, so that a sweep shows a rule which faults excuse most of
// the time. A checker passes its excuse through the tally and obeys the result, so the figures
// cannot differ from what it does. One for each world.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::sim {

class RuleTally {
 public:
  // Counts one case of the rule, such as a reply that it is about. Returns `is_checked`.
  bool Checks(std::string_view rule, bool is_checked = true) {
    return Count(rule, is_checked, &other_rules_);
  }
  // Likewise for a rule about lost or revived data.
  bool ChecksData(std::string_view rule, bool is_checked = true) {
    return Count(rule, is_checked, &data_rules_);
  }

  // Counters of a Report. They can be summed over runs.
  std::map<std::string, uint64_t> Counters() const;

 private:
  struct Cases {
    uint64_t all = 0;
    uint64_t checked = 0;
  };
  using Rules = std::map<std::string, Cases, std::less<>>;

  static bool Count(std::string_view rule, bool is_checked, Rules* rules);

  Rules data_rules_;
  Rules other_rules_;
};

struct RuleShare {
  std::string rule;
  bool is_of_data = false;
  uint64_t runs = 0;          // that had a case of the rule
  uint64_t checked_runs = 0;  // that checked at least one
  uint64_t cases = 0;
  uint64_t checked_cases = 0;

  bool IsTooLow() const { return is_of_data && 2 * checked_runs < runs; }
};

// From the sums of RuleTally::Counters, among any other counters. The rules about data come first.
std::vector<RuleShare> RuleSharesOf(const std::map<std::string, uint64_t>& counters);

}  // namespace eddy::sim
