#include "server/api/dynamodb/requests/expressions.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>

#include "server/api/dynamodb/requests/attribute_values.h"

namespace eddy::dynamodb {

using tables::Expression;
using tables::ExpressionKind;
using tables::Operator;
using tables::Type;
using tables::Value;

namespace {

// Of the names and values of one request's placeholders.
constexpr size_t kPlaceholdersBytesMax = 2 * 1024 * 1024;
// Of the entries and values of one legacy parameter. It takes the place of an expression's limits.
constexpr size_t kLegacyPartsMax = 4096;
constexpr size_t kLegacyBytesMax = tables::kSubstitutedBytesMax;

struct ExpressionMember {
  std::string_view name;
  ExpressionKind kind;
  std::optional<Expression> Expressions::* target;
};
constexpr auto kExpressionMembers = std::to_array<ExpressionMember>({
    {"UpdateExpression", ExpressionKind::kUpdate, &Expressions::update},
    {"ConditionExpression", ExpressionKind::kCondition, &Expressions::condition},
    {"KeyConditionExpression", ExpressionKind::kKeyCondition, &Expressions::key_condition},
    {"FilterExpression", ExpressionKind::kFilter, &Expressions::condition},
    {"ProjectionExpression", ExpressionKind::kProjection, &Expressions::projection},
});

struct LegacyOperator {
  enum class Takes : uint8_t { kAnything, kScalars, kBytes };

  std::string_view name;
  Operator op;
  size_t values_min = 1;
  size_t values_max = 1;
  Takes takes = Takes::kScalars;
};
constexpr auto kLegacyOperators = std::to_array<LegacyOperator>({
    {"EQ", Operator::kEqual, 1, 1, LegacyOperator::Takes::kAnything},
    {"NE", Operator::kNotEqual, 1, 1, LegacyOperator::Takes::kAnything},
    {"LT", Operator::kLess},
    {"LE", Operator::kAtMost},
    {"GT", Operator::kGreater},
    {"GE", Operator::kAtLeast},
    {"CONTAINS", Operator::kContains},
    {"NOT_CONTAINS", Operator::kNot},
    {"BEGINS_WITH", Operator::kBeginsWith, 1, 1, LegacyOperator::Takes::kBytes},
    {"BETWEEN", Operator::kBetween, 2, 2},
    {"IN", Operator::kIn, 1, SIZE_MAX},
    {"NULL", Operator::kNotExists, 0, 0},
    {"NOT_NULL", Operator::kExists, 0, 0},
});

bool OperatorTakes(const LegacyOperator& legacy, Type type) {
  return legacy.takes == LegacyOperator::Takes::kAnything || type == Type::kString ||
         type == Type::kBinary ||
         (type == Type::kNumber && legacy.takes == LegacyOperator::Takes::kScalars);
}

Expression OnAttribute(Operator op, std::string_view attribute,
                       std::span<const std::string> values = {}) {
  Expression made{.op = op};
  made.operands.push_back(Expression::OfAttribute(attribute));
  for (const std::string& value : values)
    made.operands.push_back(Expression::OfValue(Value(value)));
  return made;
}

// Reads one legacy parameter. Requires that it has its shape.
class LegacyReader {
 public:
  LegacyReader(std::string_view parameter, Validation* validation)
      : parameter_(parameter), validation_(*validation) {}

  Expression Projection(Json names) {
    Expression projection{.op = Operator::kProjection};
    std::set<std::string_view> seen;
    for (const Json name : names.elements()) {
      if (!Count(name.text().size())) break;
      CheckAttributeName(name.text(), &validation_);
      if (!seen.insert(name.text()).second) {
        validation_.RefuseParameter("Duplicate value in attribute name: {}", name.text());
      }
      projection.operands.push_back(Expression::OfAttribute(name.text()));
    }
    return projection;
  }

  Expression Update(Json updates) {
    Expression update{.op = Operator::kUpdate};
    for (const auto [attribute, entry] : updates.members()) {
      if (!Count(attribute.size())) break;
      CheckAttributeName(attribute, &validation_);
      update.operands.push_back(Action(attribute, entry));
    }
    return update;
  }

  Expression Condition(Json entries, bool is_any) {
    Expression all{.op = is_any ? Operator::kOr : Operator::kAnd};
    for (const auto [attribute, entry] : entries.members()) {
      if (!Count(attribute.size())) break;
      CheckAttributeName(attribute, &validation_);
      const tables::KeyComparison test =
          parameter_ == "Expected" ? Expectation(attribute, entry) : Comparison(attribute, entry);
      if (test.op != Operator::kNot) {
        all.operands.push_back(OnAttribute(test.op, attribute, test.values));
        continue;
      }
      Expression lacks = Expression::Of(Operator::kNot,
                                        {OnAttribute(Operator::kContains, attribute, test.values)});
      if (parameter_ == "Expected") {
        lacks = Expression::Of(Operator::kAnd, {OnAttribute(Operator::kExists, attribute), lacks});
      }
      all.operands.push_back(std::move(lacks));
    }
    return all;
  }

  tables::KeyComparison Comparison(std::string_view attribute, Json entry) {
    std::vector<std::string> values;
    for (const Json value : entry["AttributeValueList"].elements()) {
      if (validation_.ok()) values.push_back(Read(value));
    }
    return Compare(attribute, entry["ComparisonOperator"].text(), std::move(values));
  }

 private:
  bool Count(size_t bytes) {
    bytes_ += bytes;
    if (++parts_ > kLegacyPartsMax || bytes_ > kLegacyBytesMax) {
      validation_.RefuseParameter("{} has more than {} entries and values, or more than {} bytes",
                                  parameter_, kLegacyPartsMax, kLegacyBytesMax);
    }
    return validation_.ok();
  }

  std::string Read(Json json) {
    std::string value = ReadValue(json, &validation_);
    Count(value.size());
    return value;
  }

  Expression Action(std::string_view attribute, Json entry) {
    const std::string_view action = entry["Action"].text();
    if (!entry["Value"]) {
      if (action != "DELETE") {
        validation_.RefuseParameter(
            "Only DELETE action is allowed when no attribute value is specified");
      }
      return OnAttribute(Operator::kRemove, attribute);
    }
    const std::string value = Read(entry["Value"]);
    const Type type = Value(value).type();
    const bool is_set = tables::ElementTypeOf(type) != Type::kNone;
    Operator op = Operator::kSet;
    if (action == "DELETE") {
      op = Operator::kLegacyDelete;
      if (!is_set) {
        validation_.RefuseParameter("DELETE action with value is not supported for the type {}",
                                    tables::NameOf(type));
      }
    } else if (action == "ADD") {
      op = Operator::kLegacyAdd;
      if (!is_set && type != Type::kNumber && type != Type::kList) {
        validation_.RefuseParameter("ADD action is not supported for the type {}",
                                    tables::NameOf(type));
      }
    }
    return OnAttribute(op, attribute, {&value, 1});
  }

  tables::KeyComparison Expectation(std::string_view attribute, Json entry) {
    const Json value = entry["Value"];
    const Json list = entry["AttributeValueList"];
    const Json exists = entry["Exists"];
    std::string_view name = entry["ComparisonOperator"].text();
    const auto refuse = [&](std::string_view why) {
      validation_.RefuseParameter("{} for Attribute: {}", why, attribute);
    };
    if (value && list) refuse("Value and AttributeValueList cannot be used together");
    if (!name.empty()) {
      if (exists) refuse("Exists and ComparisonOperator cannot be used together");
      if (!value && !list && !name.ends_with("NULL")) {
        refuse(fmt::format("Value or AttributeValueList must be used with ComparisonOperator: {}",
                           name));
      }
      if (!value) return Comparison(attribute, entry);
    } else if (list) {
      refuse("AttributeValueList can only be used with a ComparisonOperator");
    } else if (exists && !exists.is_true()) {
      if (value) refuse("Value cannot be used when Exists is false");
      return Compare(attribute, "NULL", {});
    } else {
      if (!value)
        refuse(fmt::format("Value must be provided when Exists is {}", exists ? "true" : "null"));
      name = "EQ";
    }
    return Compare(attribute, name, {Read(value)});
  }

  tables::KeyComparison Compare(std::string_view attribute, std::string_view name,
                                std::vector<std::string> values) {
    const auto* const legacy = std::ranges::find(kLegacyOperators, name, &LegacyOperator::name);
    if (legacy == kLegacyOperators.end()) {
      validation_.RefuseParameter("A ComparisonOperator is required for Attribute: {}", attribute);
      return {};
    }
    if (values.size() < legacy->values_min || values.size() > legacy->values_max) {
      validation_.RefuseParameter("Invalid number of argument(s) for the {} ComparisonOperator",
                                  name);
    }
    const Type type = values.empty() ? Type::kString : Value(values.front()).type();
    if (std::ranges::any_of(values, [&](const auto& each) { return Value(each).type() != type; })) {
      validation_.RefuseParameter("AttributeValues inside AttributeValueList must be of same type");
    }
    if (!OperatorTakes(*legacy, type)) {
      validation_.RefuseParameter("ComparisonOperator {} is not valid for {} AttributeValue type",
                                  name, tables::NameOf(type));
    }
    if (validation_.ok() && legacy->op == Operator::kBetween && values[0] > values[1]) {
      validation_.Refuse(
          "The BETWEEN condition was provided a range where the lower bound is greater than the "
          "upper bound");
    }
    return {std::string(attribute), legacy->op, std::move(values)};
  }

  const std::string_view parameter_;
  Validation& validation_;
  size_t parts_ = 0;
  size_t bytes_ = 0;
};

void ReadLegacy(Json request, const ExpressionParameters& parameters, Expressions* read,
                Validation* validation) {
  for (const std::string_view name : parameters.legacy) {
    const Json given = name.empty() ? Json() : request[name];
    if (!given || name == "KeyConditions") continue;
    LegacyReader reader(name, validation);
    if (name == "ConditionalOperator") {
      if (read->condition) continue;
      validation->Refuse(
          "ConditionalOperator can only be used when Filter or Expected has two or more elements");
    } else if (name == "AttributesToGet") {
      read->projection = reader.Projection(given);
    } else if (name == "AttributeUpdates") {
      read->update = reader.Update(given);
    } else if (given.size() > 0) {
      read->condition = reader.Condition(given, request["ConditionalOperator"].text() == "OR");
    }
  }
}

bool TakesValues(std::string_view expression) {
  return !expression.empty() && expression != "ProjectionExpression";
}

tables::Placeholders ReadPlaceholders(Json names, Json values, Validation* validation) {
  tables::Placeholders placeholders;
  size_t bytes = 0;
  const auto count = [&](size_t more) {
    bytes += more;
    if (bytes <= kPlaceholdersBytesMax) return;
    validation->Refuse(
        "The combined size of ExpressionAttributeNames and ExpressionAttributeValues has exceeded "
        "the maximum allowed size");
  };
  if (names && names.size() == 0) validation->Refuse("ExpressionAttributeNames must not be empty");
  for (const auto [key, name] : names.members()) {
    if (!validation->ok()) break;
    count(key.size() + name.text().size());
    validation->Check(placeholders.DefineName(key, name.text()));
    CheckAttributeName(name.text(), validation);
  }
  if (values && values.size() == 0) {
    validation->Refuse("ExpressionAttributeValues must not be empty");
  }
  for (const auto [key, json] : values.members()) {
    if (!validation->ok()) break;
    Validation own;
    std::string value = ReadValue(json, &own);
    count(key.size() + value.size());
    validation->Check(placeholders.DefineValue(key, std::move(value)));
    if (own.ok()) continue;
    ApiError error = own.error().error();
    if (error.type == ErrorType::kValidation) {
      error.message = fmt::format("ExpressionAttributeValues contains invalid value: {} for key {}",
                                  error.message, key);
    }
    validation->Refuse(std::move(error));
  }
  return placeholders;
}

template <class Predicate>
std::string JoinNames(std::span<const std::string_view> names, std::string_view separator,
                      Predicate is_wanted) {
  std::string joined;
  for (const std::string_view name : names) {
    if (!name.empty() && is_wanted(name)) joined.append(joined.empty() ? "" : separator) += name;
  }
  return joined;
}

}  // namespace

void CheckExpressionStyle(Json request, const ExpressionParameters& parameters,
                          Validation* validation) {
  const auto is_given = [&](std::string_view name) { return !name.empty() && request[name]; };
  if (std::ranges::any_of(parameters.modern, is_given)) {
    // KeyConditions can be combined with the other expressions.
    const std::string legacy = JoinNames(parameters.legacy, ", ", [&](std::string_view name) {
      return is_given(name) && (name != "KeyConditions" || is_given("KeyConditionExpression"));
    });
    if (!legacy.empty()) {
      validation->Refuse(
          "Can not use both expression and non-expression parameters in the same request: "
          "Non-expression parameters: {{{}}} Expression parameters: {{{}}}",
          legacy, JoinNames(parameters.modern, ", ", is_given));
    }
  } else if (is_given("ExpressionAttributeNames")) {
    validation->Refuse("ExpressionAttributeNames can only be specified when using expressions");
  }
  const auto takers = std::ranges::count_if(parameters.modern, TakesValues);
  const auto uses_values = [&](std::string_view name) {
    return TakesValues(name) && is_given(name);
  };
  if (takers > 0 && is_given("ExpressionAttributeValues") &&
      std::ranges::none_of(parameters.modern, uses_values)) {
    validation->Refuse(
        "ExpressionAttributeValues can only be specified when using expressions: {} {} null",
        JoinNames(parameters.modern, " and ", TakesValues), takers > 1 ? "are" : "is");
  }
}

Expressions ReadExpressions(Json request, const ExpressionParameters& parameters,
                            Validation* validation) {
  Expressions read;
  ReadLegacy(request, parameters, &read, validation);
  const bool takes_values = std::ranges::any_of(parameters.modern, TakesValues);
  tables::Placeholders placeholders =
      ReadPlaceholders(request["ExpressionAttributeNames"],
                       takes_values ? request["ExpressionAttributeValues"] : Json(), validation);
  for (const auto& [name, kind, target] : kExpressionMembers) {
    if (!validation->ok() || std::ranges::count(parameters.modern, name) == 0) continue;
    if (const Json text = request[name]) {
      read.*target = validation->Take(tables::ParseExpression(kind, text.text(), &placeholders));
    }
  }
  if (validation->ok()) validation->Check(placeholders.CheckAllUsed());
  return read;
}

std::vector<tables::KeyComparison> ReadKeyComparisons(Json request, const Expressions& expressions,
                                                      Validation* validation) {
  if (!validation->ok()) return {};
  if (expressions.key_condition) {
    return validation->Take(tables::KeyComparisonsOf(*expressions.key_condition));
  }
  std::vector<tables::KeyComparison> comparisons;
  LegacyReader reader("KeyConditions", validation);
  for (const auto [attribute, entry] : request["KeyConditions"].members()) {
    // The caller refuses three.
    if (comparisons.size() < 3) comparisons.push_back(reader.Comparison(attribute, entry));
  }
  return comparisons;
}

}  // namespace eddy::dynamodb
