// libeddy against real nodes: libeddy_probe NODES [OPTION=VALUE ..]. Ends with 0 when each kind of
// request does what eddy/client.h says, and otherwise says which did not.
#include <cstdio>
#include <string>
#include <string_view>

#include "eddy/client.h"

namespace eddy {
namespace {

int failures = 0;

void Expect(bool holds, std::string_view what, const Reply& reply) {
  if (holds) return;
  ++failures;
  std::printf("%s: %s, %s\n", std::string(what).c_str(),
              eddy_code_name(static_cast<int>(reply.code())), reply.error().c_str());
}

void Probe(Client& client) {
  const Reply none = client.Get("probe", "key");
  Expect(none && !none.value(), "nothing is stored", none);
  const Reply first =
      client.Do(Put{.bucket = "probe", .key = "key", .value = "1", .if_version = ""});
  Expect(static_cast<bool>(first), "a key is free", first);
  const Reply taken =
      client.Do(Put{.bucket = "probe", .key = "key", .value = "2", .if_version = ""});
  Expect(taken.code() == ErrorCode::kConflict, "a key is taken", taken);
  const Reply read = client.Get("probe", "key");
  Expect(read.value() == "1", "the first value", read);
  Expect(read.version() == first.version() && taken.version() == first.version(), "one version",
         read);

  (void)client.Put("probe", "key", "2");
  const Reply beside = client.Get("probe", "key");
  Expect(beside.values().size() == 2, "siblings", beside);
  const Reply merged = client.Update("probe", "key", [](const Values& values) {
    std::string all;
    for (const std::string_view value : values) all += value;
    return all;
  });
  const Reply whole = client.Get("probe", "key");
  Expect(merged && whole.value() == "12", "a merge", merged);
  const Reply gone =
      client.Do(Delete{.bucket = "probe", .key = "key", .if_version = whole.version()});
  const Reply after = client.Get("probe", "key");
  Expect(gone && !after.value(), "a deletion", gone);

  const Reply sum = client.Run("redis", "probe", {"HINCRBY", "apples", "2"});
  Expect(sum.item().integer() == 2, "a command that changes", sum);
  const Reply all = client.Run("redis", "probe", {"HGETALL"});
  Expect(all.item().size() == 2 && all.item()[0].text() == "apples", "one that looks", all);
  const Reply wrong = client.Run("redis", "probe", {"INCR"});
  Expect(wrong.code() == ErrorCode::kInvalidArgument, "one that Redis refuses", wrong);
  const Reply unknown = client.Run("redis", "probe", {"NOSUCH"});
  Expect(unknown.code() == ErrorCode::kUnsupported, "one that there is not", unknown);

  const std::string large(5'000'000, 'x');
  const Reply stored = client.Put("probe", "large", large);
  const Reply same = client.Get("probe", "large");
  Expect(stored && same.value() == large, "a large value", same);
}

}  // namespace
}  // namespace eddy

int main(int count, char** words) {
  eddy::Options options;
  for (int i = 2; i < count; ++i) {
    const std::string option = words[i];
    const size_t end = option.find('=');
    options.emplace_back(option.substr(0, end), option.substr(end + 1));
  }
  eddy::Client client(count > 1 ? words[1] : "", options);
  eddy::Probe(client);
  return eddy::failures == 0 ? 0 : 1;
}
