// How get and explain print vector clocks: with the names of the writers, or as they are stored.
#pragma once

#include <string>
#include <string_view>

#include "tools/ctl/verb.h"

namespace eddy::tools {

inline constexpr std::string_view kReadableClocks = "readable";
inline constexpr std::string_view kStoredClocks = "stored";

// `usual`: what the help names as the default. `*form` stays as it is unless the option is given.
inline Option AddClocksOption(Verb verb, std::string* form, const std::string& usual) {
  return verb
      .Take("--clocks", form,
            "readable: name the writers; stored: print actor ids and dots [" + usual + "]")
      .Value("FORM")
      .OneOf({std::string(kReadableClocks), std::string(kStoredClocks)});
}

}  // namespace eddy::tools
