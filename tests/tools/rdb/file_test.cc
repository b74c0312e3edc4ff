#include "model/rdb/file.h"

#include <algorithm>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/structures/number.h"
#include "model/types/structures/registers.h"
#include "model/types/structures/stream.h"
#include "tests/tools/rdb/writer.h"

namespace eddy::rdb {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using types::Type;

struct Contents {
  std::map<std::string, std::string> keys;  // "database name": its value
  std::optional<Error> error;
  std::vector<std::string> left_out;
  std::vector<std::string> libraries;  // their names
  bool is_append_only_base = false;
};

// Of a stream, whose elements are read as those of a key.
std::string ShownStream(const types::Collection& collection) {
  std::vector<lattice::Sibling> siblings =
      types::SiblingsOf(collection, lattice::Sibling::kNever, {1});
  lattice::CausalContext context;
  for (const lattice::Sibling& sibling : siblings) {
    context.Add({sibling.dot.actor, sibling.dot.counter - 1, sibling.dot.counter});
  }
  const auto record = lattice::Record::FromParts(std::move(context), std::move(siblings));
  types::Elements key(*record, WallTime::min());
  const types::Stream stream(&key);
  std::string text = fmt::format("last {} deleted {} added {}", TextOf(stream.last()),
                                 TextOf(stream.deleted_max()), stream.added());
  for (const auto& entry : stream.Range({})) {
    const auto words = *UnpackWords(entry.element->value);
    text += fmt::format(", {} {}", TextOf(entry.id), fmt::join(words, " "));
  }
  for (const auto& [name, group] : stream.groups()) {
    text += fmt::format("; {} last {} read {}", name, TextOf(group.last), group.read.value_or(0));
    for (const auto& [consumer, known] : group.consumers) text += " " + consumer;
    for (const auto& [id, pending] : group.pending) {
      text += fmt::format(", {} {} {}", TextOf(id), pending.consumer, pending.deliveries);
    }
  }
  return text;
}

std::string Shown(const Value& value) {
  if (value.refused) return "refused: " + value.refused->text;
  const types::Collection& collection = value.collection;
  if (collection.type == Type::kNone) return value.bytes;
  if (collection.type == Type::kStream) return ShownStream(collection);
  if (collection.type == Type::kHyperLogLog) {
    const types::Registers registers(collection.elements.at(0).value);
    return fmt::format("about {}", registers.Estimate());
  }
  std::vector<std::string> elements;
  for (const auto& element : collection.elements) {
    std::string one = collection.type == Type::kList ? element.value : element.name;
    if (collection.type == Type::kHash) one += "=" + element.value;
    if (collection.type == Type::kSortedSet) one += "=" + types::FormatScore(element.score);
    if (element.expires_at != lattice::Sibling::kNever) {
      one += fmt::format(" until {}", element.expires_at.time_since_epoch().count());
    }
    elements.push_back(std::move(one));
  }
  if (collection.type != Type::kList) std::ranges::sort(elements);
  return fmt::format("{} {}", types::NameOf(collection.type), fmt::join(elements, ","));
}

Contents Read(std::string_view bytes) {
  Input input(bytes);
  File file(&input);
  Contents contents;
  for (;;) {
    const auto key = file.Next();
    if (!key) {
      contents.error = key.error();
      break;
    }
    if (!*key) break;
    std::string shown = Shown((*key)->value);
    if ((*key)->expires_at != lattice::Sibling::kNever) {
      shown += fmt::format(" until {}", (*key)->expires_at.time_since_epoch().count());
    }
    contents.keys[fmt::format("{} {}", (*key)->database, (*key)->name)] = std::move(shown);
  }
  contents.left_out = file.left_out();
  for (const std::string& code : file.libraries())
    contents.libraries.emplace_back(LibraryName(code));
  contents.is_append_only_base = file.is_append_only_base();
  return contents;
}

std::string Series(std::string_view type, int count, const std::function<std::string(int)>& one) {
  std::vector<std::string> all;
  for (int i = 0; i < count; ++i) all.push_back(one(i));
  std::ranges::sort(all);
  return fmt::format("{} {}", type, fmt::join(all, ","));
}

// What tests/cluster/support/redis_data.py puts into a server.
std::map<std::string, std::string> Filled() {
  std::string repeats;
  for (int i = 0; i < 50; ++i) repeats += "apples and pears, ";
  std::string long_list = "list ";
  for (int i = 0; i < 20; ++i) long_list += fmt::format("element {},", i);
  long_list += std::string(9000, 'x');
  for (int i = 0; i < 20; ++i) long_list += fmt::format(",{}", i);
  return {
      {"0 text", "two apples"},
      {"0 bytes", std::string("\0\xff\r\n", 4)},
      {"0 empty", ""},
      {"0 n7", "7"},
      {"0 n-300", "-300"},
      {"0 n70000", "70000"},
      {"0 n-5000000000", "-5000000000"},
      {"0 repeats", repeats},
      {"0 12345", "by number"},
      {"0 until 2100", "then gone until 4102444800000"},
      {"0 list", "list b,7,-8000,a,b,1000000000000,"},
      {"0 list:long", long_list},
      {"0 set", "set 12,apple,pear"},
      {"0 set:long", Series("set", 20, [](int i) { return fmt::format("member {}", i); })},
      {"0 set:16", "set -16384,1,16384"},
      {"0 set:32", "set -1073741824,1,1073741824"},
      {"0 set:64", "set -4611686018427387904,1,4611686018427387904"},
      {"0 zset", "zset ann=5,bob=-inf,cleo=0.1,dan=inf,eve=1e+300"},
      {"0 zset:long",
       Series("zset", 20,
              [](int i) { return fmt::format("member {}={}", i, types::FormatScore(i / 7.0)); })},
      {"0 hash", "hash =none,apples=2,pears=" + std::string(60, 'x')},
      {"0 hash:long",
       Series("hash", 20, [](int i) { return fmt::format("field {}={}", i, i * i); })},
      {"0 visitors:few", "about 30"},
      {"0 visitors:many", "about 19891"},
      {"0 stream",
       "last 2000-0 deleted 1001-1 added 9, 1000-1 sort pear count 0, 1000-2 sort pear count 1, "
       "1000-3 sort pear count 2, 1001-2 sort pear count 4, 1001-3 sort pear count 5, "
       "1002-1 sort pear count 6, 1002-2 sort pear count 7, 2000-0 other fields; "
       "idle last 1001-2 read 0; packers last 1001-3 read 0 ann bob, 1000-1 ann 1, 1000-3 ann 1, "
       "1001-2 bob 1, 1001-3 bob 1"},
      {"0 stream:empty", "last 5-5 deleted 5-5 added 1"},
      {"3 text", "in database 3"},
  };
}

std::string FileNamed(const std::string& name) {
  std::ifstream file(EDDY_RDB_DATA "/" + name + ".rdb", std::ios::binary);
  EXPECT_TRUE(file.is_open()) << name;
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(File, OfEachServerHasWhatWasPutIntoIt) {
  for (const std::string name : {"redis-6.2", "redis-7.0", "redis-7.2", "redis-7.4", "redis-8.6",
                                 "redis-8.8", "valkey-9.0", "valkey-9.1"}) {
    SCOPED_TRACE(name);
    Contents contents = Read(FileNamed(name));
    EXPECT_FALSE(contents.error) << contents.error->text;
    auto expected = Filled();
    if (name < "redis-7") {
      // It did not count yet what was ever added.
      std::string& stream = expected["0 stream"];
      stream.replace(0, stream.find(','), "last 2000-0 deleted 0-0 added 8");
      expected["0 stream:empty"] = "last 5-5 deleted 0-0 added 0";
    }
    if (name > "redis-7.3") {
      expected["0 hash:expiring"] = "hash f0=0,f1=1 until 4102444800000,f2=2";
      expected["0 hash:expiring:long"] = Series("hash", 12, [](int i) {
        return fmt::format("f{0}={0}{1}", i, i == 1 ? " until 4102444800000" : "");
      });
    }
    if (name > "redis-7") {
      EXPECT_THAT(contents.libraries, ElementsAre("mylib"));
    }
    if (name == "redis-8.8") {
      expected["0 array"] = "refused: it is an array, a type that Eddy lacks";
      expected["0 vectors"] = "refused: it belongs to the module vectorset, which Eddy lacks";
      expected["0 stream:released"] =
          "last 2-0 deleted 0-0 added 2, 1-0 n 1, 2-0 n 2; packers last 2-0 read 2 ann, 1-0  1, "
          "2-0 ann 1";
    }
    expected["0 list:16378"] = "list " + std::string(16378, 'x') + ",after";
    expected["0 stream:16378"] =
        "last 1-0 deleted 0-0 added 1, 1-0 body " + std::string(16378, 'x');
    EXPECT_THAT(contents.left_out, ElementsAre());
    EXPECT_FALSE(contents.is_append_only_base);
    for (const auto& [key, value] : expected) EXPECT_EQ(contents.keys[key], value) << key;
    EXPECT_EQ(contents.keys.size(), expected.size());
  }
}

const std::string kSmallFile = FileOf(
    "\xfa" + Plain("redis-ver") + Plain("7.2.0") + "\xfe" + Length(2) + "\xfb" + Length(3) +
    Length(1) + '\0' + Plain("apples") + Numbered(2) + "\xfc" + LittleEndian(4102444800000, 8) +
    '\x10' + Plain("pears") + Plain(Pack(Packing::kListpack, {"green", "1", "red", "many"})) +
    '\0' + Plain("figs") + Compressed(std::string(100, 'f')));

TEST(File, WithOneByteChangedIsRefused) {
  ASSERT_FALSE(Read(kSmallFile).error) << Read(kSmallFile).error->text;
  ASSERT_EQ(Read(kSmallFile).keys.size(), 3U);
  for (size_t at = 0; at < kSmallFile.size(); ++at) {
    for (const int change : {1, 2, 4, 8, 16, 32, 64, 128, 255}) {
      std::string damaged = kSmallFile;
      damaged[at] = static_cast<char>(damaged[at] ^ change);
      const Contents contents = Read(damaged);
      ASSERT_TRUE(contents.error) << "byte " << at << " changed by " << change;
      EXPECT_EQ(contents.error->code, Code::kCorruption);
    }
  }
}

TEST(File, ThatIsCutOffIsRefusedWithThePlace) {
  for (size_t size = 0; size < kSmallFile.size(); ++size) {
    const Contents contents = Read(kSmallFile.substr(0, size));
    ASSERT_TRUE(contents.error) << size;
    EXPECT_THAT(contents.error->text, HasSubstr(fmt::format("byte {}: ", size)));
  }
}

TEST(File, WithMoreBehindItsEndIsRefused) {
  EXPECT_THAT(Read(kSmallFile + "*1\r\n").error->text, HasSubstr("BGREWRITEAOF"));
}

TEST(File, MayEndWithTheMarkOfAReplicationStream) {
  const std::string mark(40, 'c');
  EXPECT_FALSE(Read(kSmallFile + mark).error);
  EXPECT_TRUE(Read(kSmallFile + mark + "c").error);
  EXPECT_TRUE(Read(kSmallFile + mark.substr(1)).error);
}

TEST(File, KnowsThatItIsTheBaseOfAnAppendOnlyDirectory) {
  EXPECT_TRUE(Read(FileOf("\xfa" + Plain("aof-base") + Numbered(1))).is_append_only_base);
}

TEST(File, TellsTheTwoMeaningsOfOpcode243Apart) {
  const std::string key = '\0' + Plain("apples") + Plain("two");
  const Contents redis =
      Read(FileOf("\xf3" + Length(1) + "meta" + Length(2) + Length(7) + Length(0) + key));
  EXPECT_FALSE(redis.error);
  EXPECT_EQ(redis.keys.at("0 apples"), "two");
  EXPECT_THAT(redis.left_out, ElementsAre(HasSubstr("metadata")));
  const Contents valkey =
      Read(FileOf("\xf3" + Plain("job") + Length(1) + Length(7) + Length(9) + key, "VALKEY080"));
  EXPECT_FALSE(valkey.error);
  EXPECT_EQ(valkey.keys.at("0 apples"), "two");
}

TEST(File, OfOldVersionsHasNoChecksum) {
  const std::string keys = "\xfe" + Length(0) + "\xfd" + LittleEndian(4102444800, 4) + '\0' +
                           Plain("apples") + Plain("two");
  const Contents contents = Read("REDIS0003" + keys + "\xff");
  EXPECT_FALSE(contents.error);
  EXPECT_EQ(contents.keys.at("0 apples"), "two until 4102444800000");
}

TEST(File, IsKnownByItsFirstBytes) {
  EXPECT_TRUE(BeginsFile("REDIS0011\xfa"));
  EXPECT_TRUE(BeginsFile("VALKEY080\xfa"));
  EXPECT_FALSE(BeginsFile("REDIS"));
  EXPECT_FALSE(BeginsFile("{\"key\":\"REDIS0011\"}"));
}

}  // namespace
}  // namespace eddy::rdb
