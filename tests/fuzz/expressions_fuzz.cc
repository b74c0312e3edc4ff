// The expressions of tables: a text or a travelling expression, and then an item.
//
// Whatever parses travels unchanged. Any expression can be evaluated on any bytes, and a parsed one
// turns a well-formed item into another.
#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "model/tables/expression.h"
#include "model/tables/expression_parser.h"
#include "tests/fuzz/target.h"
#include "tests/model/tables/notation.h"

namespace eddy::fuzz {

namespace {

using tables::ExpressionKind;

// Returns whether all results are well formed.
bool EvaluateEveryWay(const tables::Expression& expression, tables::Value item) {
  const auto is_item = [](std::string_view bytes) { return tables::Value(bytes).IsWellFormed(); };
  tables::Holds(expression, item);
  tables::TouchedAttributes(expression);
  const Result<std::string> updated = tables::ApplyUpdate(expression, item);
  const std::string old = tables::ProjectUpdated(expression, item, tables::Image::kOld);
  const std::string projected = tables::Project(expression, item);
  return (!updated || is_item(*updated)) && (old.empty() || is_item(old)) && is_item(projected);
}

bool RunExpressions(std::string_view input) {
  static const tables::Placeholders kPlaceholders = tables::notation::SamplePlaceholders();
  const auto [text, item_bytes] = SplitParts(input);
  const tables::Value item(item_bytes);
  const bool is_item = item.type() == tables::Type::kMap && item.IsWellFormed();
  CHECK(item.StoredBytes() <= item.ValueBytes() && item.Depth() > 0);

  bool accepted = false;
  tables::Placeholders placeholders = kPlaceholders;
  for (const ExpressionKind kind :
       {ExpressionKind::kUpdate, ExpressionKind::kCondition, ExpressionKind::kProjection}) {
    const Result<tables::Expression> parsed = tables::ParseExpression(kind, text, &placeholders);
    if (!parsed) continue;
    accepted = true;
    std::string bytes;
    tables::AppendExpression(&bytes, *parsed);
    ByteReader reader(bytes);
    CHECK(tables::ReadExpression(&reader) == *parsed && reader.AtEnd());
    CHECK(EvaluateEveryWay(*parsed, item) || !is_item);
    if (kind != ExpressionKind::kCondition) continue;
    const auto comparisons = tables::KeyComparisonsOf(*parsed);
    CHECK(!comparisons || !comparisons->empty());
  }

  ByteReader reader(text);
  const std::optional<tables::Expression> read = tables::ReadExpression(&reader);
  if (read) EvaluateEveryWay(*read, item);
  return accepted || read;
}

Inputs ExpressionSeeds() {
  const std::string item =
      tables::notation::Encoded("{a:1,b:-2.5,l:[1,{k:'ab'},[]],m:{k:<1,3>},s:'abc',t:<'a'>}");
  const std::initializer_list<std::pair<ExpressionKind, std::string_view>> texts = {
      {ExpressionKind::kUpdate, "SET a = if_not_exists(a, :one) + b, l[7] = :m REMOVE l[0], s"},
      {ExpressionKind::kUpdate, "SET l = list_append(l, :l) ADD m.k :ns, b :two DELETE t :ss"},
      {ExpressionKind::kCondition, "#a BETWEEN :one AND :big AND begins_with(s, :s)"},
      {ExpressionKind::kCondition, "NOT (size(l) IN (a, :two) OR contains(l[1].k, :t)) AND a <> b"},
      {ExpressionKind::kCondition, "attribute_type(a, :N) AND attribute_not_exists(x) OR s <= :b"},
      {ExpressionKind::kProjection, "a, l[1].k, l[2], #dotted"}};
  Inputs seeds;
  for (const auto& [kind, text] : texts) {
    std::string bytes;
    tables::AppendExpression(&bytes, tables::notation::Parsed(kind, text).value());
    seeds.push_back(JoinParts(text, item));
    seeds.push_back(JoinParts(bytes, item));
  }
  return seeds;
}

}  // namespace

Target ExpressionsTarget() {
  return {.name = "expressions", .run = RunExpressions, .seeds = ExpressionSeeds};
}

}  // namespace eddy::fuzz
