#include "model/record/metadata.h"

#include <string>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::lattice {
namespace {

TEST(Metadata, ShowsNothingOfBytesThatNoWriteWouldHavePassed) {
  std::string upper_case;
  for (const char* text : {"", "Owner", "ann"}) AppendBytes(&upper_case, text);
  for (const Metadata& forged :
       {Metadata(Metadata::Fields{.content_type = "a\r\nSet-Cookie: b"}),
        Metadata(Metadata::Fields{.entries = {{"a: b\nc", "d"}}}), Metadata(upper_case),
        Metadata("\x7f"), Metadata(std::string(1, '\0'))}) {
    EXPECT_FALSE(forged.Check().has_value());
    EXPECT_EQ(forged.Shown(), Metadata::Fields());
  }
}

TEST(Metadata, StaysWithItsSiblingInAnEncodedRecord) {
  Record record;
  record.Put({}, {.dot = {{1, 1}, 1}, .value = "plain"}, {});
  EXPECT_FALSE(storage::HasMetadata(storage::EncodeRecord(record)));
  const Metadata metadata(Metadata::Fields{"text/html", {{"Owner", "ann"}}});
  record.Put({}, {.dot = {{1, 2}, 1}, .value = "page", .metadata = metadata}, {});
  const std::string encoded = storage::EncodeRecord(record);
  EXPECT_TRUE(storage::HasMetadata(encoded));
  EXPECT_EQ(storage::DecodeRecord(encoded), record);
  EXPECT_EQ(storage::DecodeOutline(encoded)->siblings().back().metadata.Shown(),
            (Metadata::Fields{"text/html", {{"owner", "ann"}}}));
}

}  // namespace
}  // namespace eddy::lattice
