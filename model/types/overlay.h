// The keys of a program while it runs (node/features/commands/programs/program.h): what they held
// when it began, as its own commands have changed them since. Nothing is written here. `Changes`
// says which siblings the program has removed and added, so that what is stored is what its reply
// describes, whatever has reached the keys in the meantime.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/text/short_less.h"
#include "model/record/record.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/edit_series.h"
#include "model/types/elements.h"

namespace eddy::types {

class Overlay {
 public:
  using Records = std::map<std::string, lattice::Record, ShortLess>;

  struct Edit {
    std::string key;
    std::string words;  // packed (base/text/words.h)
    uint64_t random = 0;
  };

  // Of `terms` what is the same for all commands: the times.
  Overlay(Records records, const EditTerms& terms, uint64_t random);

  WallTime now() const { return terms_.now; }

  // This key lies in several records. Borrowed: it tells itself what it lacks and what is to be
  // changed, and what it says without all of it means nothing.
  void Add(std::string key, ChunkedKey* large) { large_.emplace(std::move(key), large); }

  // Sees each command and its reply, and returns the reply that the program gets.
  using Review =
      std::function<std::string(std::string_view key, std::string_view words, std::string reply)>;
  void ReviewWith(Review review) { review_ = std::move(review); }

  using Guess = std::function<lattice::Record(std::string_view key)>;
  void GuessWith(Guess guess) { guess_ = std::move(guess); }
  // Is to give a large key the chunks that it lacks, and to return whether it has.
  using GuessChunks = std::function<bool(std::string_view key)>;
  void GuessChunksWith(GuessChunks guess) { guess_chunks_ = std::move(guess); }
  // Is called before a key that is still unchanged is loaded from so many words. It may return the
  // key as a large one, as for Add, which saves the second run that Outgrown would cause.
  using Enlarge = std::function<ChunkedKey*(std::string_view key, size_t words)>;
  void EnlargeWith(Enlarge enlarge) { enlarge_ = std::move(enlarge); }

  // Short commands can add much, such as SETRANGE and COPY. The one that makes it more than
  // `bytes_max` takes everything back, and it and all later ones answer with `refusal`.
  void LimitGrowth(size_t bytes_max) { added_bytes_max_ = bytes_max; }
  // By all commands so far. Negative if they have removed more.
  int64_t added_bytes() const { return added_bytes_; }
  // An error with its code; empty: there is none.
  const std::string& refusal() const { return refusal_; }
  // For a caller that does not need `edits`.
  void KeepNoEdits() { keeps_edits_ = false; }
  // Whether a command has created this small key, even if another has deleted it again.
  bool HasCreated(std::string_view key) const;

  // What the command answers (model/types/reply.h). Requires one that is known
  // (model/types/command.h). A key that was not given is noted as lacking, and is absent unless
  // there is a guess for it.
  std::string Run(std::string_view key, std::string_view packed_words);
  // The same, for a caller that has unpacked the words already.
  std::string Run(std::string_view key, std::string_view packed_words,
                  std::span<const std::string_view> words);

  // For a caller that can delete all keys of the database at once.
  void AllowFlush() { may_flush_ = true; }
  // Deletes the keys that it has, and takes all others for absent. False: that is not allowed.
  bool Flush();
  bool has_flushed() const { return has_flushed_; }

  // The keys that were given, or lacking.
  std::vector<std::string> Names() const;
  bool Has(std::string_view key) const { return records_.contains(key) || large_.contains(key); }
  // For draws of the program's own: the same when it is run anew with more keys.
  uint64_t seed() const { return seed_; }
  void set_seed(uint64_t seed) { seed_ = seed; }

  // Nothing is to be changed after all.
  void TakeBack() {
    edits_.clear();
    taken_back_ = true;
  }
  bool taken_back() const { return taken_back_; }

  // Keys that have so many elements now that they are to lie in several records.
  std::vector<std::string> Outgrown(const ChunkLimits& limits);
  // Likewise, even if the changes are taken back.
  std::vector<std::string> GrownBeyond(const ChunkLimits& limits);
  const std::vector<std::string>& lacking() const { return lacking_; }
  // By key, except for the large ones.
  std::vector<std::pair<std::string_view, ChunkEdit>> Changes();
  // The commands that may have changed a small key. On the same state and with the same draws they
  // come to the same result, which a transaction makes sure of by the key's version.
  const std::vector<Edit>& edits() const { return edits_; }
  // Whether some command needs room on the disk.
  bool grows() const { return grows_; }

 private:
  // A small key on which a command has run.
  struct Used {
    Used(lattice::Record* used, const EditTerms& terms) : record(*used), series(used, terms) {}

    const lattice::Record& record;
    EditSeries series;
    std::optional<std::vector<lattice::Dot>> dots_before = {};  // once it is edited
    size_t bytes = 0;                                           // from then on; an upper bound
    bool has_held = false;                                      // something, after one of the edits
  };

  Used& Use(std::string_view key);
  void PrepareLoad(std::string_view key, size_t words);
  std::string RunOnLarge(std::string_view key, ChunkedKey* large,
                         std::span<const std::string_view> words);
  std::string RunOnSmall(std::string_view key, std::span<const std::string_view> words,
                         std::string_view packed_words, Manner manner);

  Records records_;
  Review review_;
  Guess guess_;
  GuessChunks guess_chunks_;
  Enlarge enlarge_;
  std::map<std::string_view, Used, ShortLess> used_;  // by key, of `records_`
  std::map<std::string, ChunkedKey*, std::less<>> large_;
  EditTerms terms_;
  Random random_;
  uint64_t seed_ = 0;
  std::vector<std::string> lacking_;
  std::vector<Edit> edits_;
  size_t edits_bytes_ = 0;
  int64_t added_bytes_ = 0;
  size_t added_bytes_max_ = SIZE_MAX;
  std::string refusal_;
  bool keeps_edits_ = true;
  bool taken_back_ = false;
  bool grows_ = false;
  bool may_flush_ = false;
  bool has_flushed_ = false;
};

// All edits of one key as one command on it.
std::string PackEdits(const std::vector<const Overlay::Edit*>& edits);

}  // namespace eddy::types
