// What the owners of a key with elements do not have in common, in words: who lacks what another
// has, and who still has what was removed. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "model/record/record.h"

namespace eddy::insight {

struct CopyOfElements {
  std::string node;
  // Fields stand for themselves, whatever their names: values and marks are not looked at.
  lattice::Record record;
};

// By node, in the order of `copies`; nothing where all have the same elements. `names` are those of
// fields that people know; elements of other fields, as of a list, are counted.
std::vector<std::string> DifferencesOf(const std::vector<CopyOfElements>& copies,
                                       const std::map<std::string, std::string>& names);

}  // namespace eddy::insight
