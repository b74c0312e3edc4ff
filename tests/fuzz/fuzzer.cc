// The libFuzzer program behind `./dev fuzz`. libFuzzer ignores options that start with two dashes,
// so ours do:
//
//   --target=NAME   the target to run
//   --seeds=DIR     write the target's seeds into this folder first
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <span>
#include <string>
#include <string_view>

#include <fmt/core.h>

#include "base/check.h"
#include "tests/fuzz/target.h"

namespace {

// libFuzzer passes no context to its callback.
const eddy::fuzz::Target* chosen_target = nullptr;

std::string_view OptionValue(std::span<char*> arguments, std::string_view prefix) {
  for (const std::string_view argument : arguments) {
    if (argument.starts_with(prefix)) return argument.substr(prefix.size());
  }
  return {};
}

void WriteSeeds(const eddy::fuzz::Target& target, const std::filesystem::path& folder) {
  std::filesystem::create_directories(folder);
  size_t number = 0;
  for (const std::string& seed : target.seeds()) {
    std::ofstream file(folder / fmt::format("seed-{}", ++number), std::ios::binary);
    CHECK(static_cast<bool>(file << seed << std::flush));
  }
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  const std::span arguments(*argv, static_cast<size_t>(*argc));
  const auto targets = eddy::fuzz::AllTargets();
  const auto found =
      std::ranges::find(targets, OptionValue(arguments, "--target="), &eddy::fuzz::Target::name);
  if (found == targets.end()) {
    fmt::print(stderr, "eddy-fuzz needs --target=NAME; ./dev fuzz --help lists the targets\n");
    std::exit(2);
  }
  chosen_target = &*found;
  if (const std::string_view folder = OptionValue(arguments, "--seeds="); !folder.empty()) {
    WriteSeeds(*chosen_target, folder);
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  chosen_target->run({reinterpret_cast<const char*>(data), size});
  return 0;
}
