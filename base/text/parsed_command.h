// A packed command (base/text/words.h) together with its words. The key leader unpacks a command
// once, and passes it in this form to the queue, the collections and the store.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace eddy {

class ParsedCommand {
 public:
  ParsedCommand() = default;
  // Both conversions are implicit, so that it can stand wherever the packed form does.
  ParsedCommand(std::string packed);                      // NOLINT(google-explicit-constructor)
  operator std::string_view() const { return packed(); }  // NOLINT(google-explicit-constructor)

  ParsedCommand(const ParsedCommand& other) : ParsedCommand(std::string(other.packed())) {}
  ParsedCommand& operator=(const ParsedCommand& other) { return *this = ParsedCommand(other); }
  ParsedCommand(ParsedCommand&&) = default;
  ParsedCommand& operator=(ParsedCommand&&) = default;

  // What these two return stays valid when the command is moved.
  std::string_view packed() const { return parsed_ ? parsed_->packed : std::string_view(); }
  // None if PackWords has not made the bytes.
  std::span<const std::string_view> unpacked() const {
    return parsed_ ? parsed_->words : std::span<const std::string_view>();
  }

  // Of the packed form.
  size_t size() const { return packed().size(); }
  bool empty() const { return parsed_ == nullptr; }

 private:
  struct Parsed {
    std::string packed;
    std::vector<std::string_view> words;
  };

  std::unique_ptr<Parsed> parsed_;
};

}  // namespace eddy
