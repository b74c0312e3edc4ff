// Records, votes and patches as replicas store and send them, and the typed contents of records.
//
// An input is a record, and then either another record or the pieces of a patch. The encoding is
// canonical, all decoders agree, and commands run on whatever they accept.
#include <string>

#include "base/check.h"
#include "model/record/excerpt.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "tests/fuzz/target.h"
#include "tests/fuzz/typed_key.h"

namespace eddy::fuzz {

namespace {

constexpr size_t kPatchHeadBytes = 1 + sizeof(Digest);

Result<lattice::Record> DecodeEveryWay(std::string_view encoded) {
  auto record = storage::DecodeRecord(encoded);
  auto excerpt = storage::DecodeExcerpt(encoded);
  CHECK(excerpt.has_value() == record.has_value());
  CHECK(storage::DecodeOutline(encoded).has_value() == record.has_value());
  const auto view = storage::ViewRecord(encoded);
  CHECK(view.has_value() == record.has_value());
  if (!record) return record;
  CHECK(view->siblings.size() == record->siblings().size() && view->marks == record->marks());

  const auto voted = storage::DecodeVoted(encoded);
  CHECK(voted && storage::EncodeVoted(*voted) == encoded);
  CHECK(storage::EncodeRecord(*record) == voted->record);
  CHECK(storage::SiblingsIn(voted->record) == record->siblings().size());

  excerpt->Read([](const lattice::SiblingView& sibling) { return sibling.dot.counter % 3 == 0; });
  if (const auto patch = storage::EncodePatch(*excerpt, encoded)) {
    CHECK(storage::ApplyPatch(*patch, encoded) == encoded);
  }
  CHECK(excerpt->ReadAll() == *record);
  return record;
}

void RunPatchPieces(std::string_view pieces, std::string_view base) {
  std::string patch = storage::PatchWriter(base).Finish({});
  patch.resize(kPatchHeadBytes);
  patch += pieces;
  const size_t expected_bytes = storage::PatchedBytes(patch);
  const auto patched = storage::ApplyPatch(patch, base);
  if (!patched) return;
  CHECK(patched->size() == expected_bytes);
  (void)DecodeEveryWay(*patched);
}

bool RunRecord(std::string_view input) {
  const auto [first, second] = SplitParts(input);
  auto record = DecodeEveryWay(first);
  if (!record) return false;
  RunPatchPieces(second, first);

  const auto later = DecodeEveryWay(second);
  if (storage::IsVoted(first) || storage::IsVoted(second)) {
    const auto joined = storage::JoinVoted(second, first);
    if (later) CHECK(joined && storage::DecodeRecord(*joined));
  } else if (!second.empty()) {
    const auto succession = storage::CompareRecords(second, first);
    CHECK(succession.has_value() == later.has_value());
    if (later) {
      CHECK(!succession->includes || later->Includes(*record));
      record->Join(*later);
      CheckStorable(*record);
    }
  }
  TypedKey(*std::move(record)).Exercise();
  return true;
}

Inputs RecordSeeds() {
  const lattice::Round round{.number = 2,
                             .proposer = {.actor = {.high = 0, .low = 1}, .counter = 3}};
  Inputs seeds;
  for (const std::string_view script : SampleScripts()) {
    TypedKey key;
    key.RunScript(script.substr(0, script.rfind('\n', script.size() / 3)));
    const std::string earlier = storage::EncodeRecord(key.record());
    TypedKey other(key.record());
    other.RunScript(script);
    const std::string later = storage::EncodeRecord(other.record());
    seeds.push_back(later);
    seeds.push_back(JoinParts(earlier, later));

    storage::PatchWriter patch(later);
    patch.Add(later.substr(0, 1), std::string_view(later).substr(later.empty() ? 0 : 1));
    seeds.push_back(JoinParts(later, std::move(patch).Finish({}).substr(kPatchHeadBytes)));

    storage::Voted voted{.accepted = {round, 1}, .promised = round, .record = earlier};
    const std::string vote = storage::EncodeVoted(voted);
    voted.holder = "holder";
    voted.held = earlier;
    seeds.push_back(JoinParts(vote, storage::EncodeVoted(voted)));
  }
  return seeds;
}

}  // namespace

Target RecordTarget() { return {.name = "record", .run = RunRecord, .seeds = RecordSeeds}; }

}  // namespace eddy::fuzz
