#include "base/text/parsed_command.h"

#include <utility>

#include "base/text/words.h"

namespace eddy {

ParsedCommand::ParsedCommand(std::string packed) {
  if (packed.empty()) return;
  parsed_ = std::make_unique<Parsed>();
  parsed_->packed = std::move(packed);
  if (auto words = UnpackWords(parsed_->packed)) parsed_->words = *std::move(words);
}

}  // namespace eddy
