// string.find, match, gmatch and gsub, by section 5.4.1 of Lua 5.1's manual. Lua's own matcher
// backtracks without running an instruction, so nothing could end a pattern that takes years.
#include <algorithm>
#include <array>
#include <cctype>
#include <cstring>
#include <string_view>

#include "server/api/redis/lua/lua_internals.h"
#include "server/api/redis/lua/lua_libraries.h"
#include "server/api/redis/lua/lua_sandbox.h"

namespace eddy::server {

namespace {

constexpr size_t kNoMatch = std::string_view::npos;

// Of %a and its kin; any other letter stands for itself.
bool IsOfLuaClass(unsigned char letter, unsigned char name) {
  const auto unless_capital = [name](int is) { return (is != 0) == (name >= 'a'); };
  switch (std::tolower(name)) {
    case 'a':
      return unless_capital(std::isalpha(letter));
    case 'c':
      return unless_capital(std::iscntrl(letter));
    case 'd':
      return unless_capital(std::isdigit(letter));
    case 'l':
      return unless_capital(std::islower(letter));
    case 'p':
      return unless_capital(std::ispunct(letter));
    case 's':
      return unless_capital(std::isspace(letter));
    case 'u':
      return unless_capital(std::isupper(letter));
    case 'w':
      return unless_capital(std::isalnum(letter));
    case 'x':
      return unless_capital(std::isxdigit(letter));
    case 'z':
      return unless_capital(letter == 0 ? 1 : 0);
    default:
      return letter == name;
  }
}

// `item`: a letter, a dot, a class, or a set in its brackets.
bool IsOfLuaItem(unsigned char letter, std::string_view item) {
  const auto at = [item](size_t i) { return static_cast<unsigned char>(item[i]); };
  if (item[0] == '%') return IsOfLuaClass(letter, at(1));
  if (item[0] != '[') return item[0] == '.' || at(0) == letter;
  const bool negated = item[1] == '^';
  bool found = false;
  for (size_t i = negated ? 2 : 1; !found && i + 1 < item.size(); ++i) {
    if (item[i] == '%') {
      found = IsOfLuaClass(letter, at(++i));
    } else if (item[i + 1] == '-' && i + 3 < item.size()) {
      found = at(i) <= letter && letter <= at(i + 2);
      i += 2;
    } else {
      found = at(i) == letter;
    }
  }
  return found != negated;
}

// NOLINTBEGIN(misc-no-recursion): as deep as kDepthMax.
class PatternMatcher {
 public:
  // Borrows both texts. A pattern ends at its first zero.
  PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern, bool may_anchor)
      : lua_(lua),
        text_(text),
        anchored_(may_anchor && pattern.starts_with('^')),
        pattern_(pattern.substr(0, pattern.find('\0')).substr(anchored_ ? 1 : 0)) {}

  // The first match from there on.
  bool Find(size_t from) {
    for (begin_ = from; begin_ <= text_.size(); ++begin_) {
      captured_ = 0;
      end_ = Match(begin_, pattern_, 0);
      if (end_ != kNoMatch || anchored_) return end_ != kNoMatch;
    }
    return false;
  }
  bool anchored() const { return anchored_; }

  // Of that match.
  size_t begin() const { return begin_; }
  size_t end() const { return end_; }
  size_t next() const { return std::max(end_, begin_ + 1); }
  std::string_view whole() const { return text_.substr(begin_, end_ - begin_); }
  // The whole is the first where the pattern has none.
  void PushCapture(size_t number) const {
    if (number == 0 && captured_ == 0) return PushLuaText(lua_, whole());
    if (number >= captured_) luaL_error(lua_, "invalid capture index");
    const auto [begin, size] = captures_[number];
    if (size == kOpen) luaL_error(lua_, "unfinished capture");
    size == kPosition ? lua_pushinteger(lua_, static_cast<lua_Integer>(begin + 1))
                      : PushLuaText(lua_, text_.substr(begin, size));
  }
  int PushCaptures(size_t at_least) const {
    luaL_checkstack(lua_, LUA_MAXCAPTURES, "too many captures");
    const size_t count = std::max(captured_, at_least);
    for (size_t number = 0; number < count; ++number) PushCapture(number);
    return static_cast<int>(count);
  }

  void Spend(size_t steps) {
    constexpr size_t kStepsUnseen = 10'000;
    steps_ += steps;
    if (steps_ < kStepsUnseen) return;
    steps_ = 0;
    KeepToLuaTime(lua_);
  }

 private:
  static constexpr int kDepthMax = 1000;
  static constexpr size_t kOpen = SIZE_MAX;
  static constexpr size_t kPosition = SIZE_MAX - 1;
  struct Capture {
    size_t begin;
    size_t size;  // or one of the two above
  };

  // Each of these returns where the match ends that begins `at`.
  size_t Match(size_t at, std::string_view rest, int depth) {
    if (depth > kDepthMax) luaL_error(lua_, "pattern too complex");
    for (Spend(1); at != kNoMatch && !rest.empty(); Spend(1)) {
      if (rest[0] == '(') return MatchOpening(at, rest.substr(1), depth + 1);
      if (rest[0] == ')') return MatchClosing(at, rest.substr(1), depth + 1);
      if (rest == "$") return at == text_.size() ? at : kNoMatch;
      const std::string_view item = TakeItem(&rest);
      if (item == "%b") {
        at = MatchBalanced(at, &rest);
      } else if (item == "%f") {
        at = MatchFrontier(at, &rest);
      } else if (item[0] == '%' && item[1] >= '0' && item[1] <= '9') {
        at = MatchCaptured(at, static_cast<size_t>(item[1] - '1'));
      } else if (!rest.empty() && std::string_view("?*+-").contains(rest[0])) {
        return MatchRepeated(at, item, rest, depth + 1);
      } else {
        at = Fits(at, item) ? at + 1 : kNoMatch;
      }
    }
    return at;
  }

  size_t MatchRepeated(size_t at, std::string_view item, std::string_view rest, int depth) {
    const char how = rest[0];
    rest.remove_prefix(1);
    for (; how == '-'; ++at) {
      const size_t end = Match(at, rest, depth);
      if (end != kNoMatch || !Fits(at, item)) return end;
    }
    size_t count = 0;
    while ((how != '?' || count == 0) && Fits(at + count, item)) ++count;
    for (; count > 0; --count) {
      if (const size_t end = Match(at + count, rest, depth); end != kNoMatch) return end;
    }
    return how == '+' ? kNoMatch : Match(at, rest, depth);
  }

  size_t MatchOpening(size_t at, std::string_view rest, int depth) {
    if (captured_ == captures_.size()) luaL_error(lua_, "too many captures");
    const bool is_position = rest.starts_with(')');
    captures_[captured_++] = {at, is_position ? kPosition : kOpen};
    const size_t end = Match(at, rest.substr(is_position ? 1 : 0), depth);
    if (end == kNoMatch) --captured_;
    return end;
  }

  size_t MatchClosing(size_t at, std::string_view rest, int depth) {
    size_t open = captured_;
    while (open > 0 && captures_[open - 1].size != kOpen) --open;
    if (open == 0) luaL_error(lua_, "invalid pattern capture");
    Capture& capture = captures_[open - 1];
    capture.size = at - capture.begin;
    const size_t end = Match(at, rest, depth);
    if (end == kNoMatch) capture.size = kOpen;
    return end;
  }

  size_t MatchBalanced(size_t at, std::string_view* rest) {
    if (rest->size() < 2) luaL_error(lua_, "unbalanced pattern");
    const char opens = (*rest)[0];
    const char closes = (*rest)[1];
    rest->remove_prefix(2);
    if (!text_.substr(at).starts_with(opens)) return kNoMatch;
    for (size_t open = 1; ++at < text_.size(); Spend(1)) {
      if (text_[at] == closes && --open == 0) return at + 1;
      if (text_[at] == opens) ++open;
    }
    return kNoMatch;
  }

  size_t MatchFrontier(size_t at, std::string_view* rest) {
    if (!rest->starts_with('[')) luaL_error(lua_, "missing '[' after '%%f' in pattern");
    const std::string_view set = TakeItem(rest);
    return !IsOfLuaItem(LetterAt(at - 1), set) && IsOfLuaItem(LetterAt(at), set) ? at : kNoMatch;
  }

  size_t MatchCaptured(size_t at, size_t number) {
    if (number >= captured_ || captures_[number].size == kOpen) {
      luaL_error(lua_, "invalid capture index");
    }
    const auto [begin, size] = captures_[number];
    if (size == kPosition) return kNoMatch;
    Spend(size);
    return text_.substr(at, size) == text_.substr(begin, size) ? at + size : kNoMatch;
  }

  std::string_view TakeItem(std::string_view* rest) {
    size_t size = rest->front() == '%' ? 2 : 1;
    if (size > rest->size()) luaL_error(lua_, "malformed pattern (ends with '%%')");
    if (rest->front() == '[') {
      // A bracket that comes first belongs to the set.
      const size_t first = size = rest->starts_with("[^") ? 2 : 1;
      while (size < rest->size() && (size == first || (*rest)[size] != ']')) {
        size += (*rest)[size] == '%' ? 2U : 1U;
      }
      if (++size > rest->size()) luaL_error(lua_, "malformed pattern (missing ']')");
      Spend(size);
    }
    const std::string_view item = rest->substr(0, size);
    rest->remove_prefix(size);
    return item;
  }

  // Zero outside of the text.
  unsigned char LetterAt(size_t at) const {
    return static_cast<unsigned char>(at < text_.size() ? text_[at] : '\0');
  }
  bool Fits(size_t at, std::string_view item) {
    Spend(item.size());
    return at < text_.size() && IsOfLuaItem(LetterAt(at), item);
  }

  lua_State* const lua_;
  const std::string_view text_;
  const bool anchored_;
  const std::string_view pattern_;
  size_t steps_ = 0;  // since the last look at the clock
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t captured_ = 0;
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
};
// NOLINTEND(misc-no-recursion)

// The third argument counts from 1, or from the end.
size_t SearchBegin(lua_State* lua, std::string_view text) {
  const auto size = static_cast<lua_Integer>(text.size());
  const lua_Integer given = luaL_optinteger(lua, 3, 1);
  return static_cast<size_t>(
      std::clamp<lua_Integer>(given < 0 ? size + given : given - 1, 0, size));
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int PushBounds(lua_State* lua, size_t begin, size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int FindPattern(lua_State* lua) {
  const std::string_view text = LuaTextAt(lua, 1);
  const std::string_view pattern = LuaTextAt(lua, 2);
  const size_t from = SearchBegin(lua, text);
  if (lua_toboolean(lua, 4) != 0 || pattern.find_first_of("^$*+?.([%-") >= pattern.find('\0')) {
    // In linear time, which string_view::find is not.
    const void* const found =
        memmem(text.data() + from, text.size() - from, pattern.data(), pattern.size());
    if (found == nullptr) return PushNoMatch(lua);
    const auto begin = static_cast<size_t>(static_cast<const char*>(found) - text.data());
    return PushBounds(lua, begin, begin + pattern.size());
  }
  PatternMatcher matcher(lua, text, pattern, true);
  if (!matcher.Find(from)) return PushNoMatch(lua);
  const int bounds = PushBounds(lua, matcher.begin(), matcher.end());
  return bounds + matcher.PushCaptures(0);
}

int MatchPattern(lua_State* lua) {
  const std::string_view text = LuaTextAt(lua, 1);
  PatternMatcher matcher(lua, text, LuaTextAt(lua, 2), true);
  return matcher.Find(SearchBegin(lua, text)) ? matcher.PushCaptures(1) : PushNoMatch(lua);
}

// Its upvalues: the text, the pattern, and where it goes on.
int MatchNext(lua_State* lua) {
  PatternMatcher matcher(lua, LuaTextAt(lua, lua_upvalueindex(1)),
                         LuaTextAt(lua, lua_upvalueindex(2)), false);
  if (!matcher.Find(static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3))))) return 0;
  lua_pushinteger(lua, static_cast<lua_Integer>(matcher.next()));
  lua_replace(lua, lua_upvalueindex(3));
  return matcher.PushCaptures(1);
}

int MatchEach(lua_State* lua) {
  LuaTextAt(lua, 1);
  LuaTextAt(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, MatchNext, 3);
  return 1;
}

void AddText(luaL_Buffer* out, std::string_view text) {
  luaL_addlstring(out, text.data(), text.size());
}

// What gsub's third argument makes of a match.
void AddReplacement(lua_State* lua, PatternMatcher* matcher, luaL_Buffer* out) {
  if (lua_isstring(lua, 3) != 0) {
    const std::string_view text = LuaTextAt(lua, 3);
    matcher->Spend(text.size());
    for (size_t i = 0; i < text.size(); ++i) {
      const bool escaped = text[i] == '%';
      const char letter = escaped && ++i == text.size() ? '\0' : text[i];
      if (escaped && letter >= '1' && letter <= '9') {
        matcher->PushCapture(static_cast<size_t>(letter - '1'));
        luaL_addvalue(out);
      } else {
        AddText(out, escaped && letter == '0' ? matcher->whole() : std::string_view(&letter, 1));
      }
    }
    return;
  }
  // A function in C runs no instruction, however long it takes.
  LuaContext::Of(lua).Step(lua);
  if (lua_istable(lua, 3)) {
    matcher->PushCapture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher->PushCaptures(1), 1);
  }
  if (lua_isstring(lua, -1) != 0) return luaL_addvalue(out);
  if (lua_toboolean(lua, -1) != 0) {
    luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  lua_pop(lua, 1);
  AddText(out, matcher->whole());
}

int ReplaceMatches(lua_State* lua) {
  const std::string_view text = LuaTextAt(lua, 1);
  PatternMatcher matcher(lua, text, LuaTextAt(lua, 2), true);
  luaL_argcheck(lua, lua_isstring(lua, 3) != 0 || lua_isfunction(lua, 3) || lua_istable(lua, 3), 3,
                "string/function/table expected");
  lua_Integer limit = luaL_optinteger(lua, 4, PTRDIFF_MAX);
  if (matcher.anchored()) limit = std::min<lua_Integer>(limit, 1);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  lua_Integer count = 0;
  size_t copied = 0;
  for (size_t from = 0; count < limit && matcher.Find(from); from = matcher.next(), ++count) {
    AddText(&out, text.substr(copied, matcher.begin() - copied));
    AddReplacement(lua, &matcher, &out);
    copied = matcher.end();
  }
  AddText(&out, text.substr(copied));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

constexpr auto kPatternFunctions = std::to_array<luaL_Reg>({
    {"find", FindPattern},
    {"gfind", MatchEach},
    {"gmatch", MatchEach},
    {"gsub", ReplaceMatches},
    {"match", MatchPattern},
    {nullptr, nullptr},
});

}  // namespace

void OpenLuaPatterns(lua_State* lua) {
  luaL_register(lua, "string", kPatternFunctions.data());
  lua_pop(lua, 1);
}

}  // namespace eddy::server
