#include "server/api/json_input.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

namespace eddy::server {

namespace {

// Builds each array and object once its end is known, and moves the values into it.
class JsonBuilder final : public nlohmann::json_sax<nlohmann::ordered_json> {
 public:
  using Value = nlohmann::ordered_json;

  Value TakeResult() { return std::move(values_.front()); }
  size_t error_position() const { return error_position_; }

  bool null() override { return Add(nullptr); }
  bool boolean(bool value) override { return Add(value); }
  bool number_integer(number_integer_t value) override { return Add(value); }
  bool number_unsigned(number_unsigned_t value) override { return Add(value); }
  bool number_float(number_float_t value, const string_t& /*text*/) override { return Add(value); }
  bool string(string_t& value) override { return Add(std::move(value)); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool key(string_t& name) override { return Add(std::move(name)); }
  bool start_object(size_t /*size*/) override { return Open(); }
  bool start_array(size_t /*size*/) override { return Open(); }

  bool end_object() override {
    Value object = Value::object();
    auto& members = object.get_ref<Value::object_t&>();
    members.reserve((values_.size() - starts_.back()) / 2);
    for (size_t i = starts_.back(); i < values_.size(); i += 2) {
      members[values_[i].get_ref<const std::string&>()] = std::move(values_[i + 1]);
    }
    return Close(std::move(object));
  }

  bool end_array() override {
    Value array = Value::array();
    for (size_t i = starts_.back(); i < values_.size(); ++i) array.push_back(std::move(values_[i]));
    return Close(std::move(array));
  }

  bool parse_error(size_t position, const std::string& /*token*/,
                   const Value::exception& /*error*/) override {
    error_position_ = position;
    return false;
  }

 private:
  bool Add(Value value) {
    values_.push_back(std::move(value));
    return true;
  }
  bool Open() {
    starts_.push_back(values_.size());
    return true;
  }
  bool Close(Value container) {
    values_.resize(starts_.back());
    starts_.pop_back();
    return Add(std::move(container));
  }

  std::vector<Value> values_;   // of all open containers; of an object, names and values in turn
  std::vector<size_t> starts_;  // of each open container in values_
  size_t error_position_ = 0;
};

}  // namespace

Result<nlohmann::ordered_json> ParseJsonInput(std::string_view text, const JsonLimits& limits) {
  if (Status ok = CheckJsonLimits(text, limits); !ok) return std::unexpected(ok.error());
  JsonBuilder builder;
  if (nlohmann::ordered_json::sax_parse(text, &builder)) return builder.TakeResult();
  return Fail(
      Code::kInvalidArgument,
      fmt::format("the text is not valid JSON: syntax error at byte {}", builder.error_position()));
}

}  // namespace eddy::server
