#include "base/text/words.h"

#include "base/bytes.h"

namespace eddy {

std::string PackWords(std::span<const std::string_view> words) {
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += VarintBytes(word.size()) + word.size();
  std::string packed;
  AppendAtMost(&packed, bytes, [&](ByteWriter* writer) {
    for (const std::string_view word : words) writer->Bytes(word);
  });
  return packed;
}

std::optional<std::vector<std::string_view>> UnpackWords(std::string_view packed) {
  constexpr size_t kWordsUsual = 8;
  std::vector<std::string_view> words;
  words.reserve(kWordsUsual);
  ByteReader reader(packed);
  while (reader.ok() && !reader.rest().empty()) words.push_back(reader.Bytes());
  if (!reader.ok() || words.empty()) return std::nullopt;
  return words;
}

std::string_view FirstWord(std::string_view packed) { return ByteReader(packed).Bytes(); }

}  // namespace eddy
