// Updates and projections. Both sort their paths into the order of the encoding, and then copy the
// item in one pass, descending only where a path leads.
#include <algorithm>
#include <forward_list>
#include <span>
#include <tuple>
#include <utility>

#include "model/tables/expression.h"
#include "model/tables/number.h"

namespace eddy::tables {
namespace {

constexpr std::string_view kWrongOperandType =
    "An operand in the update expression has an incorrect data type";
constexpr std::string_view kWrongLegacyType = "Type mismatch for attribute to update";
constexpr std::string_view kInvalidPath =
    "The document path provided in the update expression is invalid for update";
// An encoding is at most about twice as long as DynamoDB counts it.
constexpr size_t kComputedBytesMax = 4 * kItemBytesMax;

std::unexpected<Error> RefuseUpdate(std::string_view text) {
  return Fail(Code::kInvalidArgument, std::string(text));
}

std::unexpected<Error> RefuseLargeUpdate() {
  return RefuseUpdate("Item size to update has exceeded the maximum allowed size");
}

struct Target {
  const Path* path;
  Operator action = Operator::kPath;
  Value operand = {};
};
using Targets = std::span<const Target>;

// Names sort before indexes, and a path before those that continue it.
void SortTargets(std::vector<Target>* targets) {
  std::sort(targets->begin(), targets->end(), [](const Target& a, const Target& b) {
    return std::lexicographical_compare(a.path->begin(), a.path->end(), b.path->begin(),
                                        b.path->end(), [](const PathStep& x, const PathStep& y) {
                                          return std::tie(x.index, x.name) <
                                                 std::tie(y.index, y.name);
                                        });
  });
}

const PathStep& NextStep(Targets targets, size_t level) { return (*targets.front().path)[level]; }

// Takes the leading targets that make the same step at this level.
Targets TakeSameStep(Targets* targets, size_t level) {
  const PathStep& step = NextStep(*targets, level);
  size_t count = 1;
  while (count < targets->size() && (*(*targets)[count].path)[level] == step) ++count;
  const Targets same = targets->first(count);
  *targets = targets->subspan(count);
  return same;
}

void AppendAttribute(std::string* map, std::string_view name, std::string_view value) {
  AppendBytes(map, name);
  AppendBytes(map, value);
}

// Computes the right-hand sides of SET from the item as it was, and owns the results.
class SetOperands {
 public:
  explicit SetOperands(Value item) : item_(item) {}

  Result<Value> Evaluate(const Expression& operand) {
    std::string computed;
    const Result<Value> value = Evaluate(operand, &computed);
    if (!value) return value;
    bytes_ += value->encoded().size();
    if (bytes_ > kComputedBytesMax) return RefuseLargeUpdate();
    return computed.empty() ? *value : Value(kept_.emplace_front(std::move(computed)));
  }

 private:
  // The result is `computed`, unless that stays empty.
  Result<Value> Evaluate(const Expression& operand, std::string* computed) const {
    if (operand.op == Operator::kValue) return Value(operand.value);
    if (operand.op == Operator::kPath) {
      if (const Value found = ValueAt(operand.path, item_)) return found;
      return RefuseUpdate(
          "The provided expression refers to an attribute that does not exist in the item");
    }
    if (operand.op == Operator::kIfNotExists) {
      if (const Value found = ValueAt(operand.operands[0].path, item_)) return found;
      return Evaluate(operand.operands[1], computed);
    }
    if (operand.op == Operator::kSize) return RefuseUpdate(kWrongOperandType);

    std::string computed_left;
    std::string computed_right;
    const Result<Value> left = Evaluate(operand.operands[0], &computed_left);
    if (!left) return left;
    const Result<Value> right = Evaluate(operand.operands[1], &computed_right);
    if (!right) return right;
    const Type type = operand.op == Operator::kListAppend ? Type::kList : Type::kNumber;
    if (left->type() != type || right->type() != type) return RefuseUpdate(kWrongOperandType);
    if (type == Type::kList) {
      if (left->encoded().size() + right->encoded().size() > kComputedBytesMax) {
        return RefuseLargeUpdate();
      }
      return Value(computed->assign(left->encoded()).append(right->payload()));
    }
    const auto combine = operand.op == Operator::kPlus ? AddNumbers : SubtractNumbers;
    const Result<std::string> number = combine(left->payload(), right->payload());
    if (!number) return std::unexpected(number.error());
    *computed = MakeValue(Type::kNumber, *number);
    return Value(*computed);
  }

  const Value item_;
  std::forward_list<std::string> kept_;
  size_t bytes_ = 0;
};

// The union or the difference of two sets. Empty: no element is left.
std::string MergeSets(Value set, Value operand, bool adds) {
  std::string merged = MakeValue(set.type(), "");
  auto old = set.elements();
  for (const std::string_view element : operand.elements()) {
    for (; !old.empty() && *old < element; ++old) AppendBytes(&merged, *old);
    if (!old.empty() && *old == element) ++old;
    if (adds) AppendBytes(&merged, element);
  }
  for (; !old.empty(); ++old) AppendBytes(&merged, *old);
  if (Value(merged).payload().empty()) merged.clear();
  return merged;
}

// What the action leaves at its path. Empty: nothing.
Result<std::string> ApplyAction(const Target& target, Value old) {
  const auto [path, action, operand] = target;
  if (action == Operator::kRemove) return std::string();
  const bool adds = action == Operator::kAdd || action == Operator::kLegacyAdd;
  if (action == Operator::kSet || (adds && !old)) {
    if (path->size() - 1 + operand.Depth() > kDepthMax) return RefuseUpdate(kTooDeep);
    return std::string(operand.encoded());
  }
  if (!old) return std::string();
  if (old.type() == operand.type()) {
    if (ElementTypeOf(old.type()) != Type::kNone) return MergeSets(old, operand, adds);
    if (adds && old.type() == Type::kNumber) {
      const Result<std::string> sum = AddNumbers(old.payload(), operand.payload());
      return sum ? MakeValue(Type::kNumber, *sum) : sum;
    }
    if (action == Operator::kLegacyAdd && old.type() == Type::kList) {
      if (operand.Depth() > kDepthMax) return RefuseUpdate(kTooDeep);
      return std::string(old.encoded()).append(operand.payload());
    }
  }
  return RefuseUpdate(action >= Operator::kLegacyAdd ? kWrongLegacyType : kWrongOperandType);
}

Result<std::string> UpdateValue(Value old, Targets targets, size_t level);

Result<std::string> UpdateMap(Value map, Targets targets, size_t level) {
  std::string updated = MakeValue(Type::kMap, "");
  updated.reserve(map.encoded().size() + 32);
  auto old = map.attributes();
  while (!targets.empty()) {
    const PathStep& step = NextStep(targets, level);
    if (step.index) return RefuseUpdate(kInvalidPath);
    for (; !old.empty() && (*old).name < step.name; ++old) {
      AppendAttribute(&updated, (*old).name, (*old).value.encoded());
    }
    Value before;
    if (!old.empty() && (*old).name == step.name) {
      before = (*old).value;
      ++old;
    }
    Result<std::string> after = UpdateValue(before, TakeSameStep(&targets, level), level + 1);
    if (!after) return after;
    if (!after->empty()) AppendAttribute(&updated, step.name, *after);
  }
  for (; !old.empty(); ++old) AppendAttribute(&updated, (*old).name, (*old).value.encoded());
  return updated;
}

// Indexes are those of the list as it was. Values beyond its end are appended in their order.
Result<std::string> UpdateList(Value list, Targets targets, size_t level) {
  std::string updated = MakeValue(Type::kList, "");
  auto old = list.values();
  for (size_t position = 0; !targets.empty(); ++position) {
    const std::optional<uint32_t> index = NextStep(targets, level).index;
    if (!index) return RefuseUpdate(kInvalidPath);
    for (; !old.empty() && position < *index; ++old, ++position) {
      AppendBytes(&updated, (*old).encoded());
    }
    const Value before = old.empty() ? Value() : *old;
    ++old;
    Result<std::string> after = UpdateValue(before, TakeSameStep(&targets, level), level + 1);
    if (!after) return after;
    if (!after->empty()) AppendBytes(&updated, *after);
  }
  for (; !old.empty(); ++old) AppendBytes(&updated, (*old).encoded());
  return updated;
}

// The first `level` steps of all targets lead to `old`.
Result<std::string> UpdateValue(Value old, Targets targets, size_t level) {
  if (targets.front().path->size() == level) return ApplyAction(targets.front(), old);
  if (old.type() == Type::kMap) return UpdateMap(old, targets, level);
  if (old.type() == Type::kList) return UpdateList(old, targets, level);
  return RefuseUpdate(kInvalidPath);
}

// The first `level` steps of all targets lead to `value`. Empty: it has none of their paths.
std::string ProjectValue(Value value, Targets targets, size_t level) {
  if (targets.empty()) return {};
  if (targets.front().path->size() == level) return std::string(value.encoded());
  std::string projected = MakeValue(value.type(), "");
  auto attribute = value.attributes();
  auto element = value.values();
  size_t position = 0;
  while (!targets.empty()) {
    const PathStep& step = NextStep(targets, level);
    const Targets same = TakeSameStep(&targets, level);
    Value part;
    if (step.index) {
      for (; !element.empty() && position < *step.index; ++element) ++position;
      if (!element.empty()) part = *element;
    } else {
      while (!attribute.empty() && (*attribute).name < step.name) ++attribute;
      if (!attribute.empty() && (*attribute).name == step.name) part = (*attribute).value;
    }
    const std::string kept = ProjectValue(part, same, level + 1);
    if (kept.empty()) continue;
    if (!step.index) AppendBytes(&projected, step.name);
    AppendBytes(&projected, kept);
  }
  if (Value(projected).payload().empty()) projected.clear();
  return projected;
}

}  // namespace

Result<std::string> ApplyUpdate(const Expression& update, Value item) {
  if (update.op != Operator::kUpdate) return RefuseUpdate("The expression is no update");
  SetOperands operands(item);
  std::vector<Target> targets;
  targets.reserve(update.operands.size());
  for (const Expression& action : update.operands) {
    Target& target = targets.emplace_back(Target{&action.operands[0].path, action.op});
    if (action.op == Operator::kSet) {
      const Result<Value> value = operands.Evaluate(action.operands[1]);
      if (!value) return std::unexpected(value.error());
      target.operand = *value;
    } else if (action.op != Operator::kRemove) {
      target.operand = Value(action.operands[1].value);
    }
  }
  SortTargets(&targets);
  return UpdateMap(item, targets, 0);
}

std::string ProjectUpdated(const Expression& update, Value item, Image /*image*/) {
  if (update.op != Operator::kUpdate) return {};
  std::vector<Target> targets;
  targets.reserve(update.operands.size());
  for (const Expression& action : update.operands) targets.push_back({&action.operands[0].path});
  SortTargets(&targets);
  return ProjectValue(item, targets, 0);
}

std::string Project(const Expression& projection, Value item) {
  std::vector<Target> targets;
  targets.reserve(projection.operands.size());
  for (const Expression& operand : projection.operands) {
    if (operand.op == Operator::kPath) targets.push_back({&operand.path});
  }
  SortTargets(&targets);
  std::string projected = ProjectValue(item, targets, 0);
  if (projected.empty()) return MakeValue(Type::kMap, "");
  return projected;
}

}  // namespace eddy::tables
