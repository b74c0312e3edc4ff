#include "tests/fuzz/typed_key.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "base/check.h"
#include "model/types/collection.h"
#include "model/types/command.h"
#include "model/types/elements.h"
#include "model/types/excerpt_edit.h"
#include "model/types/reply.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::fuzz {

namespace {

// In the order of types::Type. Only the commands of streams name their key.
constexpr std::array<std::string_view, types::kTypes> kSampleScripts = {
    "TYPE\nEXISTS\nTTL\nEDDY.EXPIRED\nEDDY.REVISION\nEDDY.DUMP\nDEL",

    "GET\nINCRBY 5\nDECRBY 2\nINCRBYFLOAT 0.5\nPEXPIRE 9000 NX\nPTTL\nEXPIRETIME\nAPPEND x\n"
    "GETRANGE 0 -2\nSETRANGE 2 ab\nSETBIT 9 1\nBITCOUNT 0 -1 BIT\nBITPOS 1 0 -1\n"
    "BITFIELD OVERFLOW SAT INCRBY i5 #1 3 GET u4 0\nGETEX PX 500\nEDDY.SHOW\nSET 1 KEEPTTL GET",

    "HGETALL\nHSET a 1 b text\nHINCRBY a 2\nHINCRBYFLOAT c 0.5\nHPEXPIRE 9000 NX FIELDS 1 a\n"
    "HTTL FIELDS 2 a b\nHEXPIRETIME FIELDS 1 a\nHRANDFIELD -2 WITHVALUES\nHSCAN 0 MATCH [a-c]*\n"
    "HDEL b\nEXPIRE 100\nTTL",

    "SMEMBERS\nSADD a b c\nSMISMEMBER a d\nSRANDMEMBER 2\nSSCAN 0 COUNT 5\nSPOP 1\nSREM a",

    "ZRANGE 0 -1 WITHSCORES\nZADD GT CH 1 a 2 b -inf c\nZINCRBY 1.5 a\nZRANK a\nZCOUNT (1 +inf\n"
    "ZRANGE +inf 0 BYSCORE REV LIMIT 1 2\nZRANGEBYLEX [a +\nGEOADD 13.4 52.5 d\nGEOPOS a d\n"
    "GEOHASH a\nGEODIST a d km\nGEOSEARCH FROMLONLAT 13 52 BYRADIUS 900 km ASC COUNT 2\n"
    "ZPOPMIN 1\nZREMRANGEBYRANK 0 0",

    "LRANGE 0 -1\nRPUSH a b c\nLPUSH d\nLINSERT AFTER a e\nLSET -1 f\nLPOS a RANK -1 COUNT 2\n"
    "LMOVE LEFT RIGHT\nLREM -1 b\nLTRIM 0 -2\nLINDEX 1\nRPOP 1",

    "PFCOUNT\nPFADD a b c\nPFCOUNT\nEDDY.PFJOIN abc",

    "XRANGE k - +\nXADD k * a 1\nXADD k MAXLEN ~ 9 1800000000000-* b 2\nXGROUP|CREATE k g 0\n"
    "XREADGROUP k g c > 2 ACK\nXREADGROUP k g c 0 0 ACK\nXPENDING k g\nXPENDING k g IDLE 0 - + 9\n"
    "XCLAIM k g d 0 1800000000000-0 IDLE 5 RETRYCOUNT 2\nXAUTOCLAIM k g e 0 0 COUNT 1\n"
    "XINFO|STREAM k FULL\nXINFO|STREAM k\nXINFO|GROUPS k\nXINFO|CONSUMERS k g\n"
    "XREVRANGE k + (5 COUNT 1\nXGROUP|DELCONSUMER k g c\nXSETID k 1900000000000 ENTRIESADDED 7\n"
    "XACK k g 1-1\nXDEL k 1-1\nXTRIM k MINID 5"};

std::vector<std::string_view> SplitAt(char separator, std::string_view text) {
  std::vector<std::string_view> pieces;
  while (true) {
    pieces.push_back(text.substr(0, text.find(separator)));
    if (pieces.back().size() == text.size()) return pieces;
    text.remove_prefix(pieces.back().size() + 1);
  }
}

// A reply is exactly one value, or the client would wait for more, or read the rest as the next.
types::ReplyValue OnlyValueOf(std::string_view reply) {
  using enum types::ReplyKind;
  types::ReplyReader reader(reply);
  for (int64_t missing = 1; missing > 0; --missing) {
    const auto value = reader.Next();
    CHECK(value.has_value());
    if (value->kind == kArray || value->kind == kSet) missing += value->number;
    if (value->kind == kMap || value->kind == kPairs) missing += 2 * value->number;
  }
  CHECK(!reader.Next());
  return *types::ReplyReader(reply).Next();
}

// A store decodes only the elements that an edit needs, and sends the other replicas a patch.
void CheckEditOfExcerpt(std::span<const std::string_view> words, const types::EditTerms& terms,
                        std::string_view stored, std::string_view reply,
                        const lattice::Record& edited) {
  lattice::Excerpt excerpt = storage::DecodeExcerpt(stored).value();
  CHECK(types::EditExcerpt(words, terms, &excerpt) == reply);
  if (const auto patch = storage::EncodePatch(excerpt, stored)) {
    CHECK(storage::ApplyPatch(*patch, stored) == storage::EncodeRecord(edited));
  }
  CHECK(excerpt.ReadAll() == edited);
}

}  // namespace

void CheckStorable(const lattice::Record& record) {
  CHECK(storage::DecodeRecord(storage::EncodeRecord(record)) == record);
}

std::span<const std::string_view> SampleScripts() { return kSampleScripts; }

TypedKey::TypedKey(lattice::Record record) : record_(std::move(record)), actor_{.high = 1} {
  const auto& intervals = record_.context().intervals();
  while (std::ranges::count(intervals, actor_, &lattice::Interval::actor) > 0) ++actor_.low;
}

std::string TypedKey::Run(std::span<const std::string_view> words) {
  std::string reply;
  if (types::MannerOf(words.front()) == types::Manner::kLooks) {
    reply = types::Look(words, record_, kNow, counter_);
  } else {
    const types::EditTerms terms{.author = {.actor = actor_, .history = {}},
                                 .first_counter = counter_ + 1,
                                 .dots = types::DotsFor(words),
                                 .timestamp = {counter_ + 1},
                                 .now = kNow,
                                 .random = counter_};
    counter_ += terms.dots;
    const std::string stored = storage::EncodeRecord(record_);
    reply = types::Edit(words, terms, &record_);
    CheckStorable(record_);
    CheckEditOfExcerpt(words, terms, stored, reply, record_);
  }
  const types::ReplyValue value = OnlyValueOf(reply);
  if (value.kind == types::ReplyKind::kError) ++errors_;
  return std::string(value.text);
}

bool TypedKey::RunScript(std::string_view script) {
  const uint64_t errors_before = errors_;
  for (const std::string_view line : SplitAt('\n', script)) {
    const std::vector<std::string_view> words = SplitAt(' ', line);
    if (types::MannerOf(words.front()) != types::Manner::kUnknown) {
      Run(words);
    } else if (!line.empty()) {
      ++errors_;
    }
  }
  return errors_ == errors_before;
}

void TypedKey::Exercise() {
  const types::Collection shown = types::CollectionOf(types::Elements(record_, kNow));
  for (const auto& element : shown.elements) CHECK(!std::isnan(element.score));
  RunScript(kSampleScripts.at(static_cast<size_t>(shown.type)));
  constexpr std::array<std::string_view, 1> kDump = {"DUMP"};
  const std::string payload = Run(kDump);
  if (payload.empty()) return;
  TypedKey copy;
  CHECK(copy.Run(std::to_array<std::string_view>({"RESTORE", "0", payload})) == "OK");
  CHECK(copy.Run(kDump).size() == payload.size());
}

}  // namespace eddy::fuzz
