#include "storage/records/lifetime.h"

#include <chrono>
#include <cstdint>

#include <gtest/gtest.h>

#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

TEST(Lifetime, ARecordIsNoGarbageWhileAnOlderSiblingLives) {
  const WallTime soon{std::chrono::seconds(5)};
  for (const lattice::Metadata& metadata :
       {lattice::Metadata(), lattice::Metadata({.content_type = "text/plain"})}) {
    lattice::Record record;
    for (const uint64_t writer : {1U, 2U}) {
      lattice::Sibling sibling;
      sibling.dot = {.actor = {writer, writer}, .counter = 1};
      sibling.timestamp = {writer};
      sibling.expires_at = writer == 2 ? soon : lattice::Sibling::kNever;
      sibling.metadata = metadata;
      lattice::CausalContext context;
      context.Add({.actor = sibling.dot.actor, .after = 0, .last = 1});
      record.Join(lattice::Record::FromParts(context, {sibling}).value());
    }
    ASSERT_EQ(record.siblings().size(), 2U);
    const Lifetime lifetime = LifetimeOf(EncodeRecord(record), /*is_chunk=*/false);
    EXPECT_EQ(lifetime.garbage_at, Lifetime::kNever);
    // A Redis client sees only the last writer's value.
    EXPECT_EQ(lifetime.visible_until, soon);
  }
}

}  // namespace
}  // namespace eddy::storage
