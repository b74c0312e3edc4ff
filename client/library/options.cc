#include "client/library/options.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <limits>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/address.h"

namespace eddy::library {

namespace {

using Take = Status (*)(std::string_view value, eddy_options* options);

struct Option {
  std::string_view name;
  Take take;
};

Result<int> ParseNumber(std::string_view value) {
  int number = 0;
  const auto [end, error] = std::from_chars(value.begin(), value.end(), number);
  if (error != std::errc() || end != value.end() || number < 1) {
    return Fail(Code::kInvalidArgument,
                fmt::format("give a whole number from 1 to {}", std::numeric_limits<int>::max()));
  }
  return number;
}

template <auto Member>
Status TakeText(std::string_view value, eddy_options* options) {
  std::invoke(Member, options->client) = value;
  return {};
}

template <auto Member>
Status TakeMilliseconds(std::string_view value, eddy_options* options) {
  const auto number = ParseNumber(value);
  if (!number) return std::unexpected(number.error());
  std::invoke(Member, options->client) = std::chrono::milliseconds(*number);
  return {};
}

template <auto Member>
Status TakeFile(std::string_view value, eddy_options* options) {
  std::invoke(Member, options->tls_files) = value;
  options->tls = true;
  return {};
}

Status TakeSwitch(std::string_view value, bool* on) {
  if (value != "on" && value != "off") {
    return Fail(Code::kInvalidArgument, "give 'on' or 'off'");
  }
  *on = value == "on";
  return {};
}

constexpr auto kOptions = std::to_array<Option>({
    {"attempt_timeout_ms", TakeMilliseconds<&client::ClientOptions::attempt_timeout>},
    {"attempts_max",
     [](std::string_view value, eddy_options* options) -> Status {
       const auto number = ParseNumber(value);
       if (!number) return std::unexpected(number.error());
       options->client.attempts_max = *number;
       return {};
     }},
    {"cluster", TakeText<&client::ClientOptions::cluster>},
    {"connect_timeout_ms", TakeMilliseconds<&client::ClientOptions::connect_timeout>},
    {"in_flight_max",
     [](std::string_view value, eddy_options* options) -> Status {
       const auto number = ParseNumber(value);
       if (!number) return std::unexpected(number.error());
       options->in_flight_max = static_cast<size_t>(*number);
       return {};
     }},
    {"password", TakeText<&client::ClientOptions::password>},
    {"routing",
     [](std::string_view value, eddy_options* options) {
       return TakeSwitch(value, &options->client.ring_aware);
     }},
    {"software", TakeText<&client::ClientOptions::software>},
    {"timeout_ms", TakeMilliseconds<&client::ClientOptions::timeout>},
    {"tls", [](std::string_view value,
               eddy_options* options) { return TakeSwitch(value, &options->tls); }},
    {"tls_ca", TakeFile<&tls::Files::authority>},
    {"tls_certificate", TakeFile<&tls::Files::certificate>},
    {"tls_key", TakeFile<&tls::Files::key>},
    {"user", TakeText<&client::ClientOptions::user>},
});

Status SetOption(std::string_view name, std::string_view value, eddy_options* options) {
  const auto option = std::ranges::find(kOptions, name, &Option::name);
  if (option == kOptions.end()) {
    std::string names;
    for (const Option& known : kOptions) {
      names += fmt::format("{}{}", names.empty() ? "" : ", ", known.name);
    }
    return Fail(Code::kInvalidArgument,
                fmt::format("no option is called '{}'; there are {}", name, names));
  }
  const Status taken = option->take(value, options);
  if (taken) return {};
  return Fail(taken.error().code,
              fmt::format("option {}: '{}' is invalid: {}", name, value, taken.error().text));
}

}  // namespace

Status SetNodes(std::string_view nodes, eddy_options* options) {
  while (true) {
    const size_t comma = nodes.find(',');
    std::string_view one = nodes.substr(0, comma);
    one.remove_prefix(std::min(one.find_first_not_of(' '), one.size()));
    const auto address = client::ParseAddress(one);
    if (!address) return std::unexpected(address.error());
    options->client.nodes.push_back(*address);
    if (comma == std::string_view::npos) return {};
    nodes.remove_prefix(comma + 1);
  }
}

}  // namespace eddy::library

eddy_options* eddy_options_new() { return new eddy_options; }

void eddy_options_free(eddy_options* options) { delete options; }

int eddy_options_set(eddy_options* options, const char* name, const char* value) {
  const eddy::Status set =
      eddy::library::SetOption(name == nullptr ? "" : name, value == nullptr ? "" : value, options);
  if (set) return EDDY_OK;
  if (!options->wrong) options->wrong = set.error();
  return static_cast<int>(set.error().code);
}
