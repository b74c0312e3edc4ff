// The parameters of a request that say what to test, change or show: expressions with their
// placeholders, or the legacy parameters, which become the same trees. Pure.
#pragma once

#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "model/tables/expression.h"
#include "model/tables/expression_parser.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"

namespace eddy::dynamodb {

// Which of them an operation has, in the order in which messages list them.
struct ExpressionParameters {
  std::array<std::string_view, 3> modern;
  std::array<std::string_view, 4> legacy = {};
};

struct Expressions {
  std::optional<tables::Expression> update;
  std::optional<tables::Expression> condition;  // or the filter
  std::optional<tables::Expression> key_condition;
  std::optional<tables::Expression> projection;
};

// Refuses a mixture of both styles, and placeholders without an expression.
void CheckExpressionStyle(Json request, const ExpressionParameters& parameters,
                          Validation* validation);
// All but the legacy KeyConditions.
Expressions ReadExpressions(Json request, const ExpressionParameters& parameters,
                            Validation* validation);

// From `expressions.key_condition`, or else from KeyConditions, which may have any operator.
std::vector<tables::KeyComparison> ReadKeyComparisons(Json request, const Expressions& expressions,
                                                      Validation* validation);

}  // namespace eddy::dynamodb
