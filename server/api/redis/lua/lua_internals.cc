#include "server/api/redis/lua/lua_internals.h"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <new>
#include <span>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/hash.h"

// The leading fields of Lua's structures, under the names that its symbols are mangled with.
// NOLINTBEGIN(readability-identifier-naming)
struct TString {
  TString* next;  // in its bucket
  uint8_t type;
  uint8_t color;
  uint8_t keyword;
  uint32_t hash;
  size_t size;  // of the text, which follows with a zero behind it
};

struct lua_TValue {
  uint64_t bits;
  int type;
};

struct Node {
  lua_TValue value;
  lua_TValue key;
  Node* next;
};

struct Table {
  void* next;
  std::array<uint8_t, 3> type_color_flags;
  uint8_t nodes_log2;
  std::array<void*, 2> metatable_array;
  Node* nodes;
};

struct global_State {
  TString** buckets;  // of all strings
  uint32_t strings;
  int bucket_count;
  lua_Alloc allocate;
  void* allocator_data;
  uint8_t white;  // the color of new objects; the other white marks garbage
};

struct lua_State {
  std::array<void*, 4> before_global;
  global_State* global;
  std::array<void*, 16> before_protected_call;
  void* protected_call;
};

void luaD_throw(lua_State* lua, int status);
void luaS_resize(lua_State* lua, int bucket_count);
// NOLINTEND(readability-identifier-naming)

// Declares Lua's function as Real<Name>, and Wrapped<Name> as what Lua calls in its place.
#define EDDY_LUA_WRAP(Name, symbol, Returned, ...)            \
  Returned Real##Name(__VA_ARGS__) __asm__("__real_" symbol); \
  Returned Wrapped##Name(__VA_ARGS__) __asm__("__wrap_" symbol)

namespace eddy::server {

EDDY_LUA_WRAP(Intern, "_Z12luaS_newlstrP9lua_StatePKcm", TString*, lua_State*, const char*, size_t);
EDDY_LUA_WRAP(Resize, "_Z13luaM_realloc_P9lua_StatePvmm", void*, lua_State*, void*, size_t, size_t);
EDDY_LUA_WRAP(Collect, "_Z9luaC_stepP9lua_State", void, lua_State*);
EDDY_LUA_WRAP(SetKey, "_Z8luaH_setP9lua_StateP5TablePK10lua_TValue", lua_TValue*, lua_State*,
              Table*, const lua_TValue*);
EDDY_LUA_WRAP(SetIndex, "_Z11luaH_setnumP9lua_StateP5Tablei", lua_TValue*, lua_State*, Table*, int);
EDDY_LUA_WRAP(GetIndex, "lua_rawgeti", void, lua_State*, int, int);
EDDY_LUA_WRAP(Next, "lua_next", int, lua_State*, int);
EDDY_LUA_WRAP(ToNumber, "lua_tonumber", lua_Number, lua_State*, int);
EDDY_LUA_WRAP(ToInteger, "lua_tointeger", lua_Integer, lua_State*, int);
EDDY_LUA_WRAP(Resume, "lua_resume", int, lua_State*, int);

namespace {

constexpr uint8_t kBothWhites = 3;

// Lua hashes at most 32 bytes of a string, so similar strings take quadratic time. A string of up
// to this size gets the hash that it has in Redis, which decides the order of pairs and of cjson.
constexpr size_t kRedisHashBytesMax = 64;
// A longer string is hashed by its ends until it meets a similar one, so that appending to a long
// string costs no more than the copy.
constexpr size_t kWholeHashBytesMax = 2048;
constexpr size_t kHashedEndBytes = 128;

// A smaller table is rehashed quickly even if all its keys collide.
constexpr int kLargeTableLog2 = 11;
// About a tenth of a second.
constexpr uint64_t kRehashComparisonsMax = 30'000'000;

uint32_t WholeStringHash(std::string_view text) { return static_cast<uint32_t>(Hash64(text)); }

uint32_t FirstStringHash(std::string_view text) {
  if (text.size() > kWholeHashBytesMax) {
    return static_cast<uint32_t>(Hash64(text.substr(text.size() - kHashedEndBytes),
                                        Hash64(text.substr(0, kHashedEndBytes), text.size())));
  }
  if (text.size() > kRedisHashBytesMax) return WholeStringHash(text);
  auto hash = static_cast<uint32_t>(text.size());
  for (const char* at = text.data() + text.size(); at != text.data();) {
    hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(*--at);
  }
  return hash;
}

TString*& StringBucket(const global_State& global, uint32_t hash) {
  return global.buckets[hash & static_cast<uint32_t>(global.bucket_count - 1)];
}

struct StringLookup {
  TString* found = nullptr;
  bool hash_is_taken = false;  // by another string
};

StringLookup LookUpString(const global_State& global, std::string_view text, uint32_t hash) {
  StringLookup lookup;
  for (TString* each = StringBucket(global, hash); each != nullptr; each = each->next) {
    if (each->hash != hash) continue;
    if (std::string_view(reinterpret_cast<char*>(each + 1), each->size) == text) return {each};
    lookup.hash_is_taken = true;
  }
  return lookup;
}

TString* AddString(lua_State* lua, std::string_view text, uint32_t hash) {
  global_State& global = *lua->global;
  void* const block = WrappedResize(lua, nullptr, 0, sizeof(TString) + text.size() + 1);
  TString*& bucket = StringBucket(global, hash);
  auto* const added = new (block) TString{.next = bucket,
                                          .type = LUA_TSTRING,
                                          .color = static_cast<uint8_t>(global.white & kBothWhites),
                                          .keyword = 0,
                                          .hash = hash,
                                          .size = text.size()};
  char* const copy = reinterpret_cast<char*>(added + 1);
  copy[text.copy(copy, text.size())] = '\0';
  bucket = added;
  if (++global.strings > static_cast<uint32_t>(global.bucket_count)) {
    luaS_resize(lua, global.bucket_count * 2);
  }
  return added;
}

// Lua moves all keys of a table to its new nodes in one step, which takes quadratic time if they
// collide there. Keys that are addresses are left out, because a script cannot choose them.
uint64_t RehashComparisons(const Table& table, size_t new_nodes) {
  const auto mask = static_cast<uint32_t>(new_nodes - 1);
  std::vector<uint32_t> chain_lengths(new_nodes + 1);
  uint64_t comparisons = 0;
  for (const Node& node : std::span(table.nodes, size_t{1} << table.nodes_log2)) {
    if (node.value.type == LUA_TNIL) continue;
    const uint64_t bits = node.key.bits;
    if (node.key.type == LUA_TNUMBER) {
      comparisons += chain_lengths[static_cast<uint32_t>(bits + (bits >> 32)) % (mask | 1)]++;
    } else if (node.key.type == LUA_TSTRING) {
      comparisons += chain_lengths[std::bit_cast<const TString*>(bits)->hash & mask]++;
    }
  }
  return comparisons;
}

// The block that a table allocates for its nodes, unlike that for its array, has such a size.
bool IsSizeOfManyNodes(size_t bytes) {
  const size_t nodes = bytes / sizeof(Node);
  return bytes % sizeof(Node) == 0 && std::has_single_bit(nodes) && nodes >> kLargeTableLog2 != 0;
}

template <auto kRealSet, class Key>
lua_TValue* SetInTable(lua_State* lua, Table* table, Key key) {
  LuaContext& context = LuaContext::Of(lua);
  context.Step(lua);
  if (table->nodes_log2 < kLargeTableLog2) return kRealSet(lua, table, key);
  struct Growing {
    ~Growing() { noted = nullptr; }
    const Table*& noted;
  };
  const Growing growing{context.growing = table};
  return kRealSet(lua, table, key);
}

}  // namespace

TString* WrappedIntern(lua_State* lua, const char* bytes, size_t size) {
  const std::string_view text(bytes, size);
  LuaContext& context = LuaContext::Of(lua);
  // Lua looks this text up after it has caught a stop, and before it has cleaned up.
  if (text != "not enough memory") context.Step(lua);
  const global_State& global = *lua->global;
  uint32_t hash = FirstStringHash(text);
  StringLookup lookup = LookUpString(global, text, hash);
  if (lookup.found == nullptr && size > kWholeHashBytesMax) {
    auto similar = context.similar_strings[hash % context.similar_strings.size()];
    if (lookup.hash_is_taken) similar = true;
    if (similar) {
      hash = WholeStringHash(text);
      lookup = LookUpString(global, text, hash);
    }
  }
  if (lookup.found == nullptr) return AddString(lua, text, hash);
  // Garbage that has not been freed yet is in use again.
  if ((lookup.found->color & ~global.white & kBothWhites) != 0) lookup.found->color ^= kBothWhites;
  return lookup.found;
}

void* WrappedResize(lua_State* lua, void* block, size_t before, size_t after) {
  if (after > before) {
    LuaContext& context = LuaContext::Of(lua);
    context.BeforeGrowth(lua, after - before);
    if (context.growing != nullptr && IsSizeOfManyNodes(after) &&
        RehashComparisons(*context.growing, after / sizeof(Node)) > kRehashComparisonsMax) {
      context.Stop(lua, LuaLimit::kKeyCollisions);
    }
  }
  return RealResize(lua, block, before, after);
}

void WrappedCollect(lua_State* lua) {
  LuaContext& context = LuaContext::Of(lua);
  context.Step(lua);
  context.CheckMemory(lua);
  RealCollect(lua);
}

lua_TValue* WrappedSetKey(lua_State* lua, Table* table, const lua_TValue* key) {
  return SetInTable<RealSetKey>(lua, table, key);
}

lua_TValue* WrappedSetIndex(lua_State* lua, Table* table, int index) {
  return SetInTable<RealSetIndex>(lua, table, index);
}

void WrappedGetIndex(lua_State* lua, int table, int index) {
  LuaContext::Of(lua).Step(lua);
  RealGetIndex(lua, table, index);
}

int WrappedNext(lua_State* lua, int table) {
  LuaContext::Of(lua).Step(lua);
  return RealNext(lua, table);
}

// Each of thousands of arguments may be a long string of digits.
lua_Number WrappedToNumber(lua_State* lua, int index) {
  LuaContext::Of(lua).Step(lua);
  return RealToNumber(lua, index);
}

lua_Integer WrappedToInteger(lua_State* lua, int index) {
  LuaContext::Of(lua).Step(lua);
  return RealToInteger(lua, index);
}

int WrappedResume(lua_State* coroutine, int arguments) {
  LuaContext& context = LuaContext::Of(coroutine);
  lua_State* const caller = context.SwitchTo(coroutine);
  const int status = RealResume(coroutine, arguments);
  context.SwitchTo(caller);
  return status;
}

LuaContext& LuaContext::Of(lua_State* lua) {
  return static_cast<LuaContext&>(*static_cast<LuaLimits*>(lua->global->allocator_data));
}

void RaiseLuaStop(lua_State* lua) {
  if (lua->protected_call != nullptr) luaD_throw(lua, LUA_ERRMEM);
}

void CheckLuaLayout(lua_State* lua) {
  void* data = nullptr;
  CHECK(lua_getallocf(lua, &data) == lua->global->allocate && data == lua->global->allocator_data);
  CHECK(lua->protected_call == nullptr);
  const auto check = [](lua_State* inside) {
    CHECK(inside->protected_call != nullptr);
    lua_createtable(inside, 0, 1);
    lua_pushboolean(inside, 1);
    lua_setfield(inside, -2, "key");
    const Table& table = *static_cast<const Table*>(lua_topointer(inside, -1));
    CHECK(table.nodes_log2 == 0 && table.nodes->value.type == LUA_TBOOLEAN);
    CHECK(std::bit_cast<TString*>(table.nodes->key.bits) == RealIntern(inside, "key", 3));
    return 0;
  };
  CHECK(lua_cpcall(lua, check, nullptr) == 0);
}

}  // namespace eddy::server
