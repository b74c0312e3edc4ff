#include "server/api/dynamodb/requests/shape.h"

#include <algorithm>
#include <string>

#include "base/text/encodings.h"
#include "base/text/text.h"

namespace eddy::dynamodb {

namespace {

using ShapeKind = Shape::Kind;

constexpr size_t kViolationsMax = 10;
// Each look-up of a member passes those before it.
constexpr size_t kMembersMax = 100;
constexpr size_t kShownBytesMax = 4096;
constexpr std::string_view kNamePattern =
    "Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+";

std::string LowerFirst(std::string_view name) {
  return LowerCase(name.substr(0, 1)).append(name.substr(1));
}

std::string TooShort(int64_t min) {
  return fmt::format("Member must have length greater than or equal to {}", min);
}

std::string TooLong(int64_t max) {
  return fmt::format("Member must have length less than or equal to {}", max);
}

bool IsChoice(std::string_view choices, std::string_view text) {
  while (true) {
    const size_t comma = choices.find(',');
    if (choices.substr(0, comma) == text) return true;
    if (comma == std::string_view::npos) return false;
    choices.remove_prefix(comma + 2);
  }
}

// As Java prints it. A large value is cut short, with its brackets closed.
void Show(std::string* out, Json value, const Shape& shape) {
  bool is_first = true;
  const auto part = [&](std::string_view label, Json inner, const Shape& inner_shape) {
    if (out->size() > kShownBytesMax) return;
    if (!std::exchange(is_first, false)) out->append(", ");
    if (!label.empty()) out->append(label.substr(0, kShownBytesMax)).push_back('=');
    Show(out, inner, inner_shape);
  };
  if (!value) {
    out->append("null");
  } else if (shape.kind == ShapeKind::kAttributeValue) {
    out->append("AttributeValue");
  } else if (shape.kind == ShapeKind::kStructure) {
    out->append(shape.name).push_back('(');
    for (const Field& field : shape.fields) {
      part(LowerFirst(field.name), value[field.name], *field.shape);
    }
    out->push_back(')');
  } else if (shape.element != nullptr) {
    out->push_back(shape.kind == ShapeKind::kList ? '[' : '{');
    for (const Json element : value.elements()) part("", element, *shape.element);
    for (const auto [name, inner] : value.members()) part(name, inner, *shape.element);
    out->push_back(shape.kind == ShapeKind::kList ? ']' : '}');
  } else if (value.kind() == Json::Kind::kBoolean) {
    out->append(value.is_true() ? "true" : "false");
  } else if (value.kind() == Json::Kind::kString) {
    out->append(value.text().substr(0, kShownBytesMax));
  } else {
    out->append(std::to_string(value.integer()));
  }
}

// A value, and where it is in the request.
struct Place {
  std::string Path() const {
    const std::string outer = parent == nullptr ? "" : parent->Path() + ".";
    if (position > 0) return fmt::format("{}{}.member", outer, position);
    if (is_entry) return fmt::format("{}{}.member", outer, name.substr(0, kShownBytesMax));
    return outer + (hides_value ? std::string(name) : LowerFirst(name));
  }

  Json value;
  const Shape& shape;
  const Place* parent = nullptr;
  std::string_view name = {};
  bool is_entry = false;  // of a map
  size_t position = 0;    // in a list, from 1
  bool hides_value = false;
};

class ShapeCheck {
 public:
  explicit ShapeCheck(Validation* validation) : validation_(*validation) {}

  void VisitField(Json structure, const Field& field, const Place* parent) {
    const Place place{.value = structure[field.name],
                      .shape = *field.shape,
                      .parent = parent,
                      .name = field.name,
                      .hides_value = (field.flags & Field::kHidesValue) != 0 ||
                                     (parent != nullptr && parent->hides_value)};
    if (place.value) return Visit(place);
    if ((field.flags & Field::kRequired) != 0) Note(place, "Member must not be null");
    if ((field.flags & Field::kNamedIfMissing) != 0) {
      validation_.Refuse("The parameter '{}' is required but was not present in the request",
                         field.name);
    }
  }

  void Report() {
    if (count_ == 0) return;
    validation_.Refuse("{} validation error{} detected: {}", count_, count_ == 1 ? "" : "s", text_);
  }

 private:
  void Visit(const Place& place) {
    const Shape& shape = place.shape;
    if (!place.value || !validation_.ok() || count_ == kViolationsMax) return;
    if (!CheckKind(place.value, shape.kind, &validation_)) return;
    if (place.value.kind() == Json::Kind::kString) return VisitString(place);
    if (shape.kind == ShapeKind::kInteger || shape.kind == ShapeKind::kLong) {
      return VisitNumber(place);
    }
    for (const Field& field : shape.fields) VisitField(place.value, field, &place);
    if (shape.element == nullptr) return;
    if (shape.kind == ShapeKind::kMapByTable) {
      CheckTables(place);
    } else {
      CheckLength(place, static_cast<int64_t>(place.value.size()));
    }
    size_t position = 0;
    for (const Json element : place.value.elements()) {
      Visit({element, *shape.element, &place, {}, false, ++position, place.hides_value});
    }
    for (const auto [name, value] : place.value.members()) {
      Visit({value, *shape.element, &place, name, true, 0, place.hides_value});
    }
  }

  void VisitString(const Place& place) {
    const Shape& shape = place.shape;
    std::string_view text = place.value.text();
    if (shape.kind == ShapeKind::kTableName) {
      if (text.empty()) return Note(place, TooShort(1));
      text = TableNameIn(text);
    }
    if (shape.kind != ShapeKind::kString && !HasOnlyNameCharacters(text)) Note(place, kNamePattern);
    if (shape.max != INT64_MAX) CheckLength(place, static_cast<int64_t>(CountCharacters(text)));
    if (!shape.choices.empty() && !IsChoice(shape.choices, text)) {
      Note(place, fmt::format("Member must satisfy enum value set: [{}]", shape.choices));
    }
  }

  void VisitNumber(const Place& place) {
    const Shape& shape = place.shape;
    if (place.value.integer() < shape.min) {
      Note(place, fmt::format("Member must have value greater than or equal to {}", shape.min));
    } else if (place.value.integer() > shape.max) {
      Note(place, fmt::format("Member must have value less than or equal to {}", shape.max));
    }
  }

  void CheckLength(const Place& place, int64_t length) {
    if (length < place.shape.min) Note(place, TooShort(place.shape.min));
    if (length > place.shape.max) Note(place, TooLong(place.shape.max));
  }

  void CheckTables(const Place& place) {
    bool names_fit = true;
    bool lengths_fit = true;
    for (const auto [given, value] : place.value.members()) {
      const std::string_view name = TableNameIn(given);
      const auto length = static_cast<int64_t>(value.size());
      names_fit &= name.size() >= 3 && name.size() <= 255 && HasOnlyNameCharacters(name);
      lengths_fit &= length >= place.shape.min && length <= place.shape.max;
    }
    if (!names_fit) {
      Note(place, fmt::format("Map keys must satisfy constraint: [{}, {}, {}]", TooLong(255),
                              TooShort(3), kNamePattern));
    }
    if (!lengths_fit) {
      Note(place, fmt::format("Map value must satisfy constraint: [{}, {}]",
                              TooLong(place.shape.max), TooShort(place.shape.min)));
    }
  }

  void Note(const Place& place, std::string_view constraint) {
    if (count_ == kViolationsMax) return;
    std::string shown;
    if (!place.hides_value) {
      Show(&shown, place.value, place.shape);
      shown = place.value ? " '" + shown + "'" : " null";
    }
    text_ += fmt::format("{}Value{} at '{}' failed to satisfy constraint: {}",
                         count_++ == 0 ? "" : "; ", shown, place.Path(), constraint);
  }

  Validation& validation_;
  size_t count_ = 0;
  std::string text_;
};

struct Conversion {
  Json::Kind from;
  std::string_view java_type = {};  // empty: it is no scalar
};

Conversion ConversionTo(ShapeKind kind) {
  if (kind <= ShapeKind::kBinary) return {Json::Kind::kString, "String"};
  if (kind == ShapeKind::kBoolean) return {Json::Kind::kBoolean, "Boolean"};
  if (kind == ShapeKind::kInteger) return {Json::Kind::kInteger, "Integer"};
  if (kind == ShapeKind::kLong) return {Json::Kind::kInteger, "Long"};
  return {kind == ShapeKind::kList ? Json::Kind::kArray : Json::Kind::kObject};
}

std::string WhyNotConvertible(Json value, ShapeKind kind) {
  const std::string_view type = ConversionTo(kind).java_type;
  const Json::Kind given = value.kind();
  if (given == Json::Kind::kObject) return "Start of structure or map found where not expected";
  if (given == Json::Kind::kArray) {
    return type.empty() ? "Start of list found where not expected"
                        : fmt::format("Unrecognized collection type class java.lang.{}", type);
  }
  if (kind == ShapeKind::kAttributeValue) return "Unexpected value type in payload";
  if (kind == ShapeKind::kBinary) return "only base-64-encoded strings are convertible to bytes";
  if (type.empty()) return "Unexpected field type";
  std::string_view token = value.is_true() ? "TRUE" : "FALSE";
  if (given == Json::Kind::kString) token = "STRING";
  if (given == Json::Kind::kInteger) token = "NUMBER";
  if (given == Json::Kind::kDecimal) token = "DECIMAL";
  return fmt::format("{}_VALUE cannot be converted to {}", token, type);
}

}  // namespace

bool CheckKind(Json value, Shape::Kind kind, Validation* validation) {
  if (kind == ShapeKind::kStructure && value.kind() == Json::Kind::kObject &&
      value.size() > kMembersMax) {
    validation->Refuse("A structure of the request has more than {} members", kMembersMax);
    return false;
  }
  const Json::Kind given = value.kind();
  const Json::Kind wanted = ConversionTo(kind).from;
  if (given == wanted || given == Json::Kind::kNull) return true;
  if (given == Json::Kind::kDecimal && wanted == Json::Kind::kInteger) return true;
  validation->Refuse({ErrorType::kSerialization, WhyNotConvertible(value, kind)});
  return false;
}

void CheckShape(Json request, const Shape& shape, Validation* validation) {
  if (!CheckKind(request, shape.kind, validation)) return;
  ShapeCheck check(validation);
  for (const Field& field : shape.fields) {
    check.VisitField(request, field, nullptr);
    // A wrong table name is reported alone.
    if (field.name == "TableName") check.Report();
  }
  check.Report();
}

std::optional<TableArn> ParseTableArn(std::string_view text) {
  constexpr std::string_view kTable = "table/";
  if (!text.starts_with("arn:")) return std::nullopt;
  std::array<std::string_view, 5> parts;
  for (std::string_view& part : parts) {
    const size_t colon = text.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    part = text.substr(0, colon);
    text.remove_prefix(colon + 1);
  }
  if (parts[2] != "dynamodb" || !text.starts_with(kTable)) return std::nullopt;
  return TableArn{.account = parts[4], .table = text.substr(kTable.size())};
}

std::string_view TableNameIn(std::string_view name_or_arn) {
  const std::optional<TableArn> arn = ParseTableArn(name_or_arn);
  return arn ? arn->table : name_or_arn;
}

bool HasOnlyNameCharacters(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (ToLower(c) >= 'a' && ToLower(c) <= 'z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == '-';
  });
}

}  // namespace eddy::dynamodb
