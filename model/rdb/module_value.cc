#include "model/rdb/module_value.h"

#include <string_view>

namespace eddy::rdb {

std::string ModuleName(uint64_t id) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  constexpr unsigned kVersionBits = 10;
  constexpr unsigned kLetterBits = 6;
  std::string name;
  for (unsigned shift = 64 - kLetterBits; shift >= kVersionBits; shift -= kLetterBits) {
    name += kLetters[id >> shift & (kLetters.size() - 1)];
  }
  return name;
}

void SkipModuleValue(Input* input) {
  enum : uint64_t { kModuleEnd, kSigned, kUnsigned, kFloat, kDouble, kBytes };
  while (input->ok()) {
    switch (input->Length()) {
      case kModuleEnd:
        return;
      case kSigned:
      case kUnsigned:
        input->Length();
        break;
      case kFloat:
        input->LittleEndian(4);
        break;
      case kDouble:
        input->LittleEndian(8);
        break;
      case kBytes:
        input->SkipText();
        break;
      default:
        input->Damaged("a module's value with an unknown opcode");
    }
  }
}

void SkipKeyMetadata(Input* input) {
  for (uint64_t classes = input->Length(); classes > 0 && input->ok(); --classes) {
    input->LittleEndian(4);  // the name and version of the class
    SkipModuleValue(input);
  }
}

}  // namespace eddy::rdb
