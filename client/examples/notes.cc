// Notes on several devices, each of which works without a network:
//
//   notes phone.db write shopping milk
//   notes laptop.db write shopping bread
//   notes phone.db sync NODES
//   notes laptop.db sync NODES
//   notes laptop.db show                        shopping: milk | bread
//   notes laptop.db write shopping "milk, bread"
//   notes laptop.db delete shopping
//
// A note that was written on two devices shows both texts, until somebody who has seen both writes
// it.
#include <iostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <eddy/replica.h>

namespace {

int Report(const eddy::Reply& reply) {
  if (!reply) std::cerr << reply.error() << "\n";
  return reply ? 0 : 1;
}

int Show(eddy::Replica& notes) {
  const eddy::Reply titles = notes.Keys();
  for (const std::string_view title : titles.values()) {
    const eddy::Reply note = notes.Get(title);
    if (!note) return Report(note);
    std::cout << title;
    const char* between = ": ";
    for (const std::string_view text : note.values())
      std::cout << std::exchange(between, " | ") << text;
    std::cout << "\n";
  }
  return Report(titles);
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  const auto is = [&](std::string_view verb, size_t size) {
    return words.size() == size && words[1] == verb;
  };
  if (!is("write", 4) && !is("delete", 3) && !is("show", 2) && !is("sync", 3)) {
    std::cerr << "usage: notes FILE write TITLE TEXT | delete TITLE | show | sync NODES\n";
    return 2;
  }
  eddy::Replica notes({.path = words[0], .bucket = "notes"});
  if (words[1] == "write")
    return Report(notes.Update(words[2], [&](const eddy::Values&) { return words[3]; }));
  if (words[1] == "delete") return Report(notes.Delete(words[2]));
  if (words[1] == "show") return Show(notes);
  eddy::Client client(words[2]);
  return Report(notes.Sync(client));
}
