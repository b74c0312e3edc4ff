// RDB files and Redis's DUMP payloads.
//
// An input is read as a file and as a payload, as it is and with a correct checksum appended. A
// file gives the same keys however it is cut into reads, and every collection can be stored.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"
#include "model/rdb/checksum.h"
#include "model/rdb/file.h"
#include "model/rdb/value.h"
#include "model/types/collection.h"
#include "tests/fuzz/target.h"
#include "tests/fuzz/typed_key.h"
#include "tests/tools/rdb/writer.h"

namespace eddy::fuzz {

namespace {

constexpr size_t kRdbChecksumBytes = 8;

struct RdbKeys {
  std::vector<rdb::Key> keys;
  bool whole = false;
};

RdbKeys ReadRdbFile(rdb::Input* input) {
  rdb::File file(input);
  RdbKeys read;
  while (true) {
    auto next = file.Next();
    if (!next || !*next) {
      read.whole = next.has_value();
      return read;
    }
    read.keys.push_back(**std::move(next));
  }
}

auto RdbFields(const rdb::Key& key) {
  return std::tie(key.database, key.name, key.expires_at, key.value.bytes, key.value.collection,
                  key.value.refused);
}

void StoreRdbValue(const rdb::Value& value) {
  if (value.collection.type == types::Type::kNone) return;
  auto siblings = types::SiblingsOf(value.collection, lattice::Sibling::kNever, {});
  CHECK(!siblings.empty());
  lattice::CausalContext context;
  context.Add({siblings.back().dot.actor, 0, siblings.back().dot.counter});
  const auto record = lattice::Record::FromParts(std::move(context), std::move(siblings));
  CHECK(record.has_value());
  CheckStorable(*record);
}

bool IsRdbFile(std::string_view bytes) {
  if (!rdb::BeginsFile(bytes)) return false;
  rdb::Input at_once(bytes);
  const RdbKeys read = ReadRdbFile(&at_once);
  rdb::Input in_pieces([rest = bytes](char* into, size_t /*size*/) mutable -> Result<size_t> {
    const size_t copied = rest.copy(into, 7);
    rest.remove_prefix(copied);
    return copied;
  });
  const RdbKeys again = ReadRdbFile(&in_pieces);
  CHECK(again.whole == read.whole);
  CHECK(std::ranges::equal(again.keys, read.keys, {}, RdbFields, RdbFields));
  for (const rdb::Key& key : read.keys) StoreRdbValue(key.value);
  return read.whole;
}

bool IsRdbDump(std::string_view bytes) {
  const auto value = rdb::ReadDump(bytes);
  if (value) StoreRdbValue(*value);
  return value.has_value();
}

bool RunRdb(std::string_view input) {
  const std::string sealed =
      std::string(input) + rdb::LittleEndian(rdb::Checksum(input), kRdbChecksumBytes);
  return IsRdbFile(sealed) || IsRdbDump(sealed) || IsRdbFile(input) || IsRdbDump(input);
}

// One small file for each key of a file that a real server wrote.
void AddKeysOfRdbFile(const std::filesystem::path& path, std::set<std::string>* seeds) {
  constexpr size_t kSeedBytesMax = 1024;
  std::ostringstream contents;
  contents << std::ifstream(path, std::ios::binary).rdbuf();
  const std::string bytes = contents.str();
  rdb::Input input(bytes);
  rdb::File file(&input);
  for (size_t begin = rdb::kMagicBytes; file.Next().value(); begin = input.position()) {
    const std::string part = bytes.substr(begin, input.position() - begin);
    if (part.size() > kSeedBytesMax) continue;
    seeds->insert(bytes.substr(0, rdb::kMagicBytes) + part + '\xff');
  }
}

Inputs RdbSeeds() {
  using enum rdb::Packing;
  std::set<std::string> seeds;
  for (const auto& file : std::filesystem::directory_iterator(EDDY_TESTS_DIR "/tools/rdb/data")) {
    AddKeysOfRdbFile(file, &seeds);
  }
  // Payloads, also in the encodings that only old servers wrote.
  const auto add_dump = [&](char type, const std::string& value) {
    seeds.insert(type + value + rdb::LittleEndian(11, 2));
  };
  const rdb::Texts pairs = {"a", "1", "-70000", "300", std::string(70, 'x'), "5000000000"};
  add_dump(0, rdb::Compressed(std::string(100, 'x')));
  add_dump(1, rdb::Length(2) + rdb::Plain("a") + rdb::Numbered(-300));
  add_dump(3, rdb::Length(1) + rdb::Plain("a") + rdb::Plain("1.5"));
  add_dump(9, rdb::Plain(rdb::Pack(kZipmap, pairs)));
  add_dump(11, rdb::Plain(rdb::Pack(kIntset, {"-5", "70000"})));
  for (const char type : {'\x0a', '\x0c', '\x0d'}) {
    add_dump(type, rdb::Plain(rdb::Pack(kZiplist, pairs)));
  }
  for (const char type : {'\x10', '\x11', '\x14', '\x17'}) {
    add_dump(type, rdb::Plain(rdb::Pack(kListpack, {"a", "1", "2", "3", "4", "5"})));
  }
  return {seeds.begin(), seeds.end()};
}

}  // namespace

Target RdbTarget() { return {.name = "rdb", .run = RunRdb, .seeds = RdbSeeds}; }

}  // namespace eddy::fuzz
