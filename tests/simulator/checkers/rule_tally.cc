#include "tests/simulator/checkers/rule_tally.h"

#include <fmt/core.h>

namespace eddy::sim {

namespace {

std::string CounterOfRule(bool is_of_data, std::string_view figure, std::string_view rule) {
  return fmt::format("{}/{}/{}", is_of_data ? "data_rule" : "rule", figure, rule);
}

}  // namespace

bool RuleTally::Count(std::string_view rule, bool is_checked, Rules* rules) {
  auto found = rules->find(rule);
  if (found == rules->end()) found = rules->emplace(rule, Cases()).first;
  ++found->second.all;
  if (is_checked) ++found->second.checked;
  return is_checked;
}

std::map<std::string, uint64_t> RuleTally::Counters() const {
  std::map<std::string, uint64_t> counters;
  for (const bool is_of_data : {true, false}) {
    for (const auto& [rule, cases] : is_of_data ? data_rules_ : other_rules_) {
      counters[CounterOfRule(is_of_data, "runs", rule)] = 1;
      counters[CounterOfRule(is_of_data, "checked_runs", rule)] = cases.checked > 0 ? 1 : 0;
      counters[CounterOfRule(is_of_data, "cases", rule)] = cases.all;
      counters[CounterOfRule(is_of_data, "checked_cases", rule)] = cases.checked;
    }
  }
  return counters;
}

std::vector<RuleShare> RuleSharesOf(const std::map<std::string, uint64_t>& counters) {
  std::vector<RuleShare> shares;
  for (const bool is_of_data : {true, false}) {
    const std::string prefix = CounterOfRule(is_of_data, "runs", "");
    for (const auto& [name, runs] : counters) {
      if (!name.starts_with(prefix)) continue;
      const std::string rule = name.substr(prefix.size());
      shares.push_back(
          {.rule = rule,
           .is_of_data = is_of_data,
           .runs = runs,
           .checked_runs = counters.at(CounterOfRule(is_of_data, "checked_runs", rule)),
           .cases = counters.at(CounterOfRule(is_of_data, "cases", rule)),
           .checked_cases = counters.at(CounterOfRule(is_of_data, "checked_cases", rule))});
    }
  }
  return shares;
}

}  // namespace eddy::sim
