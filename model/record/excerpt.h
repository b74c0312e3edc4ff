// A record of which only some siblings are decoded. A command names one element of a hundred; the
// others stay the bytes that they are, borrowed, and are written again as such
// (storage/records/record_patch.h).
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "model/record/record.h"
#include "model/record/sibling_bytes.h"

namespace eddy::lattice {

class Excerpt {
 public:
  // Encoded siblings of one actor that follow each other. They are sound, and each has a field.
  struct Run {
    Dot first;
    std::string_view bytes;
    size_t siblings = 0;
  };
  // To the last run, if it goes on with this sibling.
  static void Append(const Dot& dot, std::string_view bytes, std::vector<Run>* runs) {
    if (runs->empty() || runs->back().bytes.end() != bytes.begin() ||
        runs->back().first.actor != dot.actor) {
      return runs->push_back({.first = dot, .bytes = bytes, .siblings = 1});
    }
    Run& last = runs->back();
    last.bytes = {last.bytes.begin(), bytes.end()};
    ++last.siblings;
  }

  Excerpt() = default;
  explicit Excerpt(Record record, std::vector<Run> unread = {})
      : record_(std::move(record)), unread_(std::move(unread)) {}

  // The whole context, all marks, and the siblings that were read. It may be edited. Unless it is
  // whole it must not be sent or joined: its context would say that the others were removed.
  Record& record() { return record_; }
  const Record& record() const { return record_; }
  bool whole() const { return unread_.empty(); }
  // In the order of their dots.
  std::span<const Run> unread() const { return unread_; }

  // `visit(SiblingView)` for each that is not read.
  template <class Visit>
  void Skim(Visit visit) const {
    for (const Run& run : unread_) {
      Walk(run, [&](const SiblingView& sibling, std::string_view /*bytes*/) { visit(sibling); });
    }
  }
  // False: no sibling that is not read has these bytes in it. Quicker than to skim.
  bool MayHold(std::string_view bytes) const;

  // Reads those for which `wanted(SiblingView)`. The record's siblings may move.
  template <class Wanted>
  void Read(Wanted wanted) {
    std::vector<Run> left;
    std::vector<Sibling> read;
    for (const Run& run : unread_) {
      const char* begin = run.bytes.data();  // of those since the last one that was wanted
      size_t passed = 0;
      Walk(run, [&](const SiblingView& sibling, std::string_view bytes) {
        if (!wanted(sibling)) return void(++passed);
        AppendRun(run.first.actor, {begin, bytes.data()}, std::exchange(passed, 0), &left);
        begin = bytes.data() + bytes.size();
        sibling.CopyTo(&read.emplace_back());
      });
      AppendRun(run.first.actor, {begin, run.bytes.data() + run.bytes.size()}, passed, &left);
    }
    unread_ = std::move(left);
    Admit(std::move(read));
  }
  Record& ReadAll();

 private:
  // Left to itself, g++ makes a call of each small read.
  template <class Visit>
  [[gnu::flatten]] static void Walk(const Run& run, Visit visit) {
    const ActorId actor = run.first.actor;
    for (std::string_view rest = run.bytes; !rest.empty();) {
      ParseSibling(rest, true, [&](size_t bytes, uint64_t /*actor_index*/, SiblingView sibling) {
        CHECK(bytes > 0);
        sibling.dot.actor = actor;
        visit(sibling, std::string_view(rest.data(), bytes));
        rest = {rest.data() + bytes, rest.size() - bytes};
      });
    }
  }
  // Does nothing if there are no siblings.
  static void AppendRun(ActorId actor, std::string_view bytes, size_t siblings,
                        std::vector<Run>* runs);
  void Admit(std::vector<Sibling> read);

  Record record_;
  std::vector<Run> unread_;
};

}  // namespace eddy::lattice
