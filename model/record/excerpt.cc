#include "model/record/excerpt.h"

#include <algorithm>
#include <cstring>
#include <iterator>

namespace eddy::lattice {

bool Excerpt::MayHold(std::string_view bytes) const {
  return std::ranges::any_of(unread_, [&](const Run& run) {
    return bytes.empty() ||
           memmem(run.bytes.data(), run.bytes.size(), bytes.data(), bytes.size()) != nullptr;
  });
}

Record& Excerpt::ReadAll() {
  if (whole()) return record_;
  // An edit mostly adds one, which must not move all others.
  size_t room = record_.siblings().size() + 1;
  for (const Run& run : unread_) room += run.siblings;
  std::vector<Sibling> read;
  read.reserve(room);
  Skim([&](const SiblingView& sibling) { sibling.CopyTo(&read.emplace_back()); });
  unread_.clear();
  Admit(std::move(read));
  return record_;
}

void Excerpt::AppendRun(ActorId actor, std::string_view bytes, size_t siblings,
                        std::vector<Run>* runs) {
  if (siblings == 0) return;
  runs->push_back({{actor, ParseSibling(bytes, true).view.dot.counter}, bytes, siblings});
}

void Excerpt::Admit(std::vector<Sibling> read) {
  if (read.empty()) return;
  const auto middle = std::ssize(read);
  std::ranges::move(record_.siblings_, std::back_inserter(read));
  std::ranges::inplace_merge(read, read.begin() + middle, {}, &Sibling::dot);
  record_.siblings_ = std::move(read);
}

}  // namespace eddy::lattice
