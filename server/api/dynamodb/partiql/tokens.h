// The tokens of a PartiQL statement, and the errors that point at one. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/text/text.h"
#include "server/api/dynamodb/requests/api_error.h"

namespace eddy::dynamodb::partiql {

inline constexpr std::string_view kMalformed = "Statement wasn't well formed, can't be processed: ";

struct Token {
  enum class Kind : uint8_t { kWord, kQuotedName, kString, kNumber, kSymbol, kEnd };

  // Whether it is this keyword, in any case, or this symbol.
  bool Is(std::string_view spelling) const {
    return text.size() == spelling.size() && WordIs(text, spelling);
  }
  // Without its quotes, if it has any.
  std::string Unquoted() const;

  Kind kind = Kind::kEnd;
  std::string_view text = {};  // as it was written
};

// Skips spaces and comments. After a refusal it stands at the end of the text, so that every loop
// and recursion of a parser ends. Borrows the text.
class TokenReader {
 public:
  TokenReader(std::string_view text, Validation* validation);

  const Token& next() const { return next_; }
  Token Take();
  bool Accept(std::string_view spelling) {
    if (!next_.Is(spelling)) return false;
    Take();
    return true;
  }
  void Expect(std::string_view spelling);
  // Takes the name of a table, an index or an attribute. Keywords are names only in quotes.
  std::string TakeName();

  Validation* validation() const { return validation_; }
  void Refuse(std::string_view message);
  // Adds the token's position as DynamoDB does: " at LINE:COLUMN:LENGTH", in characters.
  void RefuseAt(const Token& token, std::string_view message);
  // The grammar does not allow the next token here.
  void RefuseNext(std::string_view expected);

 private:
  void Advance();
  void SkipSpaces();

  const std::string_view text_;
  Validation* const validation_;
  std::string_view rest_;  // after `next_`
  Token next_;
};

}  // namespace eddy::dynamodb::partiql
