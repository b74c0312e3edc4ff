#include "model/types/chunks/chunk_ranks.h"

#include <cstddef>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/chunks/chunk_book.h"
#include "model/types/chunks/chunks.h"

namespace eddy::types {
namespace {

Contents FieldsAndMembers(size_t fields, size_t members) {
  Contents contents;
  contents.counts[Type::kHash] = fields;
  contents.counts[Type::kSet] = members;
  contents.siblings = fields + members;
  return contents;
}

void ExpectPlacesOfAWalk(ChunkBook* book, Type type) {
  size_t rank = 0;
  for (const auto& [chunk, contents] : book->chunks()) {
    for (size_t within = 0; within < contents.counts[type]; ++within) {
      const ChunkBook::Place place = book->PlaceOf(type, rank++);
      ASSERT_EQ(place.chunk, chunk);
      ASSERT_EQ(place.rank, within);
    }
  }
}

TEST(ChunkRanks, FindWhatAWalkFindsAfterChangesThatAreKeptOrTakenBack) {
  Random random(1);
  ChunkBook book("id");
  for (int round = 0; round < 60; ++round) {
    for (int change = 0; change < 30; ++change) {
      std::string chunk = ChunkOf(std::to_string(random.Below(300)), random.Chance(1, 2) ? 1 : 2);
      // A restore can bring any name.
      if (random.Chance(1, 10)) chunk.resize(1 + random.Below(7), 'x');
      const size_t fields = random.Below(2);
      book.Set(chunk, FieldsAndMembers(fields, random.Below(3)));
    }
    const Type type = round % 10 == 9 ? Type::kHash : Type::kSet;
    ExpectPlacesOfAWalk(&book, type);
    random.Chance(1, 3) ? book.TakeBack() : book.Keep();
    ExpectPlacesOfAWalk(&book, type);
  }
}

TEST(ChunkRanks, LeaveFewerThanSixteenChunksToWalk) {
  constexpr size_t kChunks = 8192;
  const auto first = CursorAt(std::string("\2\0\0\0\0", 5));
  ChunkRanks ranks(Type::kSet);
  for (size_t i = 0; i < kChunks; ++i) {
    ranks.Change(ChunkAt(first + i), {}, FieldsAndMembers(0, 1).counts);
  }
  for (size_t rank = 0; rank < kChunks; ++rank) {
    ASSERT_LT(rank - ranks.StartOf(rank).elements_before, 16U);
  }
}

}  // namespace
}  // namespace eddy::types
