#include "storage/records/record_sketch.h"

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "model/types/command.h"
#include "model/types/elements.h"
#include "storage/features/log/clearings.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

TEST(RecordSketch, ShowsTheTypeAndGenerationOfItsRecordUntilThatExpires) {
  using Command = std::vector<std::string_view>;
  const std::string large(2000, 'v');
  const std::vector<std::vector<Command>> histories = {
      {Command{"SET", large}},
      {Command{"SET", large, "EX", "5"}},
      {Command{"SADD", large}, Command{"EXPIRE", "5"}},
      {Command{"ZADD", "1", large}},
      {Command{"RPUSH", large}},
      {Command{"PFADD", large}},
      {Command{"XADD", "s", "1", "f", large}},
      {Command{"HSETEX", "EX", "8", "FIELDS", "1", "a", large},
       Command{"HSETEX", "EX", "3", "FIELDS", "1", "b", large}}};
  Clearings clearings;
  clearings.Add({.generation = 77});
  for (const std::vector<Command>& history : histories) {
    SCOPED_TRACE(std::string(history.front().front()));
    lattice::Record record;
    types::EditTerms terms = types::kScratchTerms;
    terms.now = WallTime(std::chrono::seconds(1000));
    for (const Command& command : history) {
      types::Edit(command, terms, &record);
      terms.first_counter += 100;
    }
    std::string encoded = EncodeRecord(record);
    clearings.Stamp("", &encoded);
    const std::string sketch = SketchOf(encoded);
    EXPECT_LT(sketch.size(), 100U);
    EXPECT_EQ(GenerationOf(sketch), 77U);
    const lattice::Record shown = DecodeRecord(sketch).value();
    for (int seconds = 0; seconds < 10; ++seconds) {
      const WallTime now = terms.now + std::chrono::seconds(seconds);
      EXPECT_EQ(types::Elements(shown, now).type(), types::Elements(record, now).type());
    }
  }
}

}  // namespace
}  // namespace eddy::storage
