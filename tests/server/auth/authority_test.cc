// Who may log in and do what at a node's doors, by the settings; and for every command of the Redis
// door, that a key outside a user's patterns is refused.
#include "server/auth/authority.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "base/random.h"
#include "base/text/words.h"
#include "model/types/key_steps.h"
#include "server/api/door_access.h"
#include "server/api/redis/resp_access.h"
#include "server/auth/acl/hashed/password.h"

namespace eddy::server {
namespace {

using ::testing::HasSubstr;

class AuthorityTest : public ::testing::Test {
 protected:
  // Without the authority hearing of it. No rules: the user is dropped.
  void Decide(const std::string& user, const std::optional<std::string>& rules) {
    cluster::SettingsChange change{.name = "user/" + user};
    if (rules) change.value = '"' + *rules + '"';
    if (const auto* now = settings_.Find(change.name)) change.seen = now->version;
    settings_ = *settings_.With(
        {.id = std::to_string(settings_.version()), .by = {}, .at = {}, .changes = {change}});
  }
  void Set(const std::string& user, const std::string& rules) {
    Decide(user, rules);
    ASSERT_TRUE(authority_.Follow(settings_).has_value());
  }
  std::string Denied(const std::vector<std::string_view>& words) {
    return RespDenial(&authority_, {{"ann", "10.0.0.1:1"}, database_}, *FindRespCommand(words),
                      words);
  }

  Now now_{.monotonic = MonotonicTime(std::chrono::seconds(1)),
           .wall = WallTime(std::chrono::hours(1))};
  uint32_t database_ = 0;
  cluster::Settings settings_;
  Authority authority_{[this] { return now_; }, false};
};

TEST_F(AuthorityTest, NobodyIsAskedForAnythingBeforeThereAreUsers) {
  EXPECT_TRUE(authority_.IsUnlimited({"default", "10.0.0.1:1"}));
  EXPECT_TRUE(authority_.LogIn("default", "whatever", "10.0.0.1:1").has_value());
}

TEST_F(AuthorityTest, OtherMachinesAreShutOutWhileEverybodyMayDoEverything) {
  authority_.ShutOutOthers(true);
  authority_.SetOwnAddresses({"10.0.0.1", "[fd00::1]"});
  const access::Command get{"get", access::kRead};
  for (const char* here : {"127.0.0.1:1", "[::1]:1", "10.0.0.1:1", "[fd00::1]:1"}) {
    EXPECT_TRUE(authority_.IsUnlimited({"default", here})) << here;
  }
  for (const char* elsewhere : {"10.0.0.10:1", "10.0.0.2:1", "[fd00::2]:1", ""}) {
    EXPECT_FALSE(authority_.IsUnlimited({"default", elsewhere})) << elsewhere;
    const Status refused = authority_.Check({"default", elsewhere}, {get});
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().text, kMustLogIn);
    EXPECT_EQ(authority_.RightsOf({"default", elsewhere}), nullptr);
  }
  Set("ann", "on ~* +@all #" + access::HashDrawn("secret"));
  EXPECT_TRUE(authority_.IsUnlimited({"ann", "10.0.0.2:1"}));
  Set("default", "on nopass ~* +@read");
  EXPECT_FALSE(authority_.Allows({"default", "10.0.0.2:1"}, {get}))
      << "a restriction opens nothing";
  EXPECT_TRUE(authority_.Allows({"default", "10.0.0.1:1"}, {get}));
  EXPECT_TRUE(authority_.LetsEverybodyIn()) << "the doctor goes on warning";
  Set("default", "on nopass -@all");
  EXPECT_FALSE(authority_.LetsEverybodyIn());
}

TEST_F(AuthorityTest, RemovingARightAllowsNothingThatWasRefused) {
  const std::vector<std::string> removals = {
      "off",    "resetpass",  "resetkeys", "resetchannels", "nocommands", "clearselectors",
      "reset",  "-flushall",  "-get",      "-@dangerous",   "-@read",     "-@admin",
      "-@slow", "-client|id", "-admin",    "-select|0",     "-@json"};
  std::vector<std::string> any = {"on",       "nopass",    "allkeys",     "%R~a*",  "%W~a*",
                                  "~@shop/*", "&news",     "allchannels", "+@all",  "+@all",
                                  "+@read",   "+select|0", "+client",     "+admin", "(+get ~b*)"};
  any.insert(any.end(), removals.begin() + 2, removals.end());
  const std::vector<std::vector<std::string_view>> commands = {{"GET", "a1"},
                                                               {"GET", "b1"},
                                                               {"INCR", "a1"},
                                                               {"FLUSHALL"},
                                                               {"SELECT", "0"},
                                                               {"CLIENT", "ID"},
                                                               {"MONITOR"},
                                                               {"SUBSCRIBE", "news"},
                                                               {"KEYS", "*"},
                                                               {"ACL", "SETUSER", "x"},
                                                               {"EDDY.GET", "shop", "k"}};
  // What clients here and elsewhere get, without a login and as `ann`.
  const auto allowed = [&] {
    std::vector<bool> answers;
    for (const char* from : {"127.0.0.1:1", "10.0.0.2:1"}) {
      for (const std::string_view user : {authority_.UserOf(""), std::string_view("ann")}) {
        for (const auto& words : commands) {
          answers.push_back(
              RespDenial(&authority_, {{user, from}}, *FindRespCommand(words), words).empty());
        }
        for (const char* call : {"settings.show", "settings.change", "keys.top", "process.show"}) {
          answers.push_back(MayCall(&authority_, user, {.call = call}, from).has_value());
        }
      }
    }
    return answers;
  };
  Random random(41);
  size_t narrowed = 0;
  for (int round = 0; round < 400; ++round) {
    authority_.ShutOutOthers(random.Below(2) == 0);
    authority_.TrustLocal(random.Below(8) == 0);
    std::string rules = random.Below(2) == 0 ? std::string(kOpenDefault) : "on nopass";
    for (uint64_t left = random.Below(5); left > 0; --left) {
      rules += " " + any[random.Below(any.size())];
    }
    const std::string user = random.Below(3) == 0 ? "ann" : "default";
    Set(user, rules);
    const std::vector<bool> before = allowed();
    rules += " " + removals[random.Below(removals.size())];
    Set(user, rules);
    const std::vector<bool> after = allowed();
    for (size_t i = 0; i < after.size(); ++i) {
      ASSERT_TRUE(before[i] || !after[i]) << user << " " << rules << ", question " << i;
    }
    if (after != before) ++narrowed;
  }
  EXPECT_GT(narrowed, 100U);
}

TEST_F(AuthorityTest, AUserIsRevokedAlsoIfItIsBackBeforeTheNodeHearsOfIt) {
  Set("ann", "on nopass +get");
  Set("bob", "on nopass +get");
  Set("eve", "on nopass +get");
  EXPECT_EQ(authority_.TakeChanges(), std::nullopt) << "new users have no connections";
  Set("ann", "on nopass +set");
  EXPECT_EQ(authority_.TakeChanges(), RevokedUsers());
  // The node misses the versions in between.
  Decide("ann", std::nullopt);
  Decide("ann", "on nopass +set");
  Decide("bob", "off");
  Decide("bob", "on nopass +get");
  Set("eve", "on nopass +set");
  EXPECT_EQ(authority_.TakeChanges(), (RevokedUsers{"ann", "bob"}));
  // It misses more than the history keeps.
  Decide("ann", std::nullopt);
  Decide("ann", "on nopass +set");
  for (size_t i = 0; i < cluster::Settings::kMadeMax; ++i) Decide("other", "off");
  Set("other", "off");
  EXPECT_EQ(authority_.TakeChanges(), RevokedUsers{"ann"});
}

TEST_F(AuthorityTest, AUserThatCannotBeReadIsOffAndTheOthersCount) {
  Decide("ann", "on nopass +@all a-rule-of-a-later-version");
  Decide("default", "off");
  EXPECT_THAT(authority_.Follow(settings_).error().text, HasSubstr("user ann"));
  EXPECT_EQ(authority_.RightsOf({"ann", "a"}), nullptr);
  EXPECT_FALSE(authority_.LetsEverybodyIn());
}

TEST_F(AuthorityTest, AScriptIsTrustedOnlyIfItsOwnNodeTrustsTheClient) {
  Set("ann", "on nopass ~a* +eval");
  const Caller local{"ann", "127.0.0.1:1"};
  EXPECT_EQ(authority_.NameToForward(local), "ann");
  authority_.TrustLocal(true);
  EXPECT_FALSE(authority_.IsUnlimited({"ann", "127.0.0.1:1", true})) << "another node's loopback";
  const std::string_view forwarded = authority_.NameToForward(local);
  authority_.TrustLocal(false);
  EXPECT_TRUE(authority_.IsUnlimited({forwarded, "127.0.0.1:1", true}));
  EXPECT_FALSE(authority_.IsUnlimited({forwarded, "127.0.0.1:1"}));
  EXPECT_FALSE(authority_.LogIn(forwarded, "", "127.0.0.1:1").has_value());
}

TEST_F(AuthorityTest, WhereTheDefaultUserHasAPasswordEverybodyHasToLogIn) {
  Set("default", "on ~* +@all #" + access::HashDrawn("secret"));
  EXPECT_FALSE(authority_.LetsEverybodyIn());
  const std::string_view nobody = authority_.UserOf("");
  EXPECT_FALSE(authority_.IsUnlimited({nobody, "a"}));
  const Status refused = authority_.Check({nobody, "a"}, {{"get", access::kRead}});
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().text, kMustLogIn);
  EXPECT_TRUE(authority_.LogIn("default", "secret", "a").has_value());
  EXPECT_TRUE(authority_.IsUnlimited({"default", "a"}));
}

TEST_F(AuthorityTest, AWrongPasswordAndNobodyAreTheSame) {
  Set("ann", "on ~* +@all #" + access::HashDrawn("secret"));
  EXPECT_TRUE(authority_.LogIn("ann", "secret", "a").has_value());
  const auto wrong = authority_.LogIn("ann", "guess", "a");
  const auto nobody = authority_.LogIn("bob", "secret", "a");
  ASSERT_FALSE(wrong.has_value() || nobody.has_value());
  EXPECT_EQ(wrong.error(), nobody.error());
  EXPECT_EQ(authority_.denials().size(), 2u);
  Set("ann", "off ~* +@all #" + access::HashDrawn("secret"));
  EXPECT_FALSE(authority_.LogIn("ann", "secret", "a").has_value()) << "she was right before";
}

TEST_F(AuthorityTest, ADrawnPasswordSaysWhoseItIs) {
  const std::string token = access::NewPassword();
  Set("ann", "on ~* +@all #" + access::HashDrawn(token));
  Set("bob", "on ~* +@all #" + access::HashDrawn("chosen") + " " + access::HashChosen("slowly"));
  EXPECT_EQ(authority_.LogInByToken(token, "a").value_or(""), "ann");
  for (const std::string& wrong : {std::string("chosen"), std::string("slowly"), std::string(),
                                   access::NewPassword(), token + "0"}) {
    EXPECT_FALSE(authority_.LogInByToken(wrong, "a").has_value()) << wrong;
  }
  Set("bob", "on ~* +@all #" + access::HashDrawn(token));
  EXPECT_FALSE(authority_.LogInByToken(token, "a").has_value()) << "it is two users'";
  Set("bob", "off ~* +@all #" + access::HashDrawn(token));
  EXPECT_EQ(authority_.LogInByToken(token, "a").value_or(""), "ann");
  Set("ann", "off ~* +@all #" + access::HashDrawn(token));
  EXPECT_FALSE(authority_.LogInByToken(token, "a").has_value());
}

TEST_F(AuthorityTest, TenThousandUsersFitAndAreReadOnce) {
  const std::string hash = access::HashChosen("secret");
  for (int next = 0; next < 10'000;) {
    cluster::SettingsOrder order{.id = std::to_string(next), .by = "ann", .at = {}, .changes = {}};
    for (const int end = next + 500; next < end; ++next) {
      order.changes.push_back(
          {.name = "user/app-" + std::to_string(next),
           .value = "\"on " + hash + " ~app-" + std::to_string(next) + ":* +@all -@dangerous\""});
    }
    const auto with = settings_.With(order);
    ASSERT_TRUE(with.has_value()) << with.error().text;
    settings_ = *with;
  }
  ASSERT_TRUE(authority_.Follow(settings_).has_value());
  EXPECT_EQ(authority_.users().size(), 10'000u);
  EXPECT_TRUE(authority_.LogIn("app-9999", "secret", "a").has_value());
  EXPECT_TRUE(authority_.Find("app-9999")->MayUse({"redis", "app-9999:1", access::Touch::kBoth}));
  EXPECT_FALSE(authority_.Find("app-9999")->MayUse({"redis", "app-1:1", access::Touch::kBoth}));
  Set("app-9999", "off");
  EXPECT_FALSE(authority_.LogIn("app-9999", "secret", "a").has_value());
  EXPECT_EQ(*UsersOf(settings_, &authority_), *UsersOf(settings_)) << "those that are known, too";
}

TEST_F(AuthorityTest, AStormOfGuessesCostsLittle) {
  Set("ann", "on ~* +@all " + access::HashChosen("secret"));
  ASSERT_TRUE(authority_.LogIn("ann", "secret", "a").has_value());
  size_t tried = 0;
  for (int i = 0; i < 10'000; ++i) {
    const auto guess = authority_.LogIn("ann", std::to_string(i), "b");
    ASSERT_FALSE(guess.has_value());
    if (guess.error().code != Code::kBusy) ++tried;
  }
  EXPECT_LE(tried, 3u) << "each takes milliseconds";
  EXPECT_TRUE(authority_.LogIn("ann", "secret", "a").has_value())
      << "who was right is let in still";
  EXPECT_EQ(authority_.denials().size(), 1u) << "equal ones are one";
}

TEST_F(AuthorityTest, EveryCommandRefusesAKeyOutsideThePattern) {
  Set("ann", "on nopass ~mine:* ~@shop/mine:* +@all");
  const std::set<std::string_view> keyless = {"KEYS", "RANDOMKEY", "SCAN", "WAIT", "WAITAOF"};
  const std::set<std::string_view> groups = {"bitmap",     "eddy",        "generic", "geo",
                                             "hash",       "hyperloglog", "list",    "set",
                                             "sorted-set", "string"};
  for (const RespCommand& command : RespCommands()) {
    const int counted_at = command.keys_counted_at;
    if (command.first_key == 0 && counted_at == 0) {
      EXPECT_TRUE(!groups.contains(command.group) || keyless.contains(command.name) ||
                  command.handler == nullptr || command.name.ends_with("|HELP"))
          << command.name;
      continue;
    }
    // As many words as it takes, all keys her own, and then one after the other not.
    std::vector<std::string_view> words(
        static_cast<size_t>(std::max({std::abs(command.arity), counted_at + 2, 3})), "mine:1");
    words[0] = command.name.substr(0, command.name.find('|'));
    if (command.IsSubcommand()) words[1] = command.name.substr(words[0].size() + 1);
    if (command.group == "eddy" && command.first_key != 1) words[1] = "shop";
    std::vector<int> keys;
    if (counted_at != 0) {
      words[static_cast<size_t>(counted_at)] = "1";
      keys.push_back(counted_at + 1);
    }
    EXPECT_EQ(Denied(words), "") << command.name;
    const int last =
        command.last_key < 0 ? static_cast<int>(words.size()) + command.last_key : command.last_key;
    for (int at = command.first_key; at != 0 && at <= last; at += command.key_step) {
      keys.push_back(at);
    }
    for (const int at : keys) {
      auto stolen = words;
      stolen[static_cast<size_t>(at)] = "theirs:1";
      EXPECT_THAT(Denied(stolen), HasSubstr("NOPERM No permissions to access a key"))
          << command.name << " at " << at;
    }
  }
}

TEST_F(AuthorityTest, WhatIsStoredFromOtherKeysReadsThem) {
  Set("ann", "on nopass %W~out +@all");
  const std::vector<std::vector<std::string_view>> all = {{"SUNIONSTORE", "out", "in"},
                                                          {"ZUNIONSTORE", "out", "1", "in"},
                                                          {"BITOP", "NOT", "out", "in"},
                                                          {"COPY", "in", "out"}};
  for (const auto& words : all) EXPECT_THAT(Denied(words), HasSubstr("NOPERM")) << words[0];
  Set("ann", "on nopass %W~out %R~in +@all");
  for (const auto& words : all) EXPECT_EQ(Denied(words), "") << words[0];
  EXPECT_THAT(Denied({"RENAME", "in", "out"}), HasSubstr("NOPERM")) << "it takes the key away";
}

TEST_F(AuthorityTest, WhoAsksForAValueOneByOneReadsIt) {
  Set("ann", "on nopass %W~out +@all");
  EXPECT_EQ(Denied({"SET", "out", "if", "EX", "1"}), "");
  EXPECT_EQ(Denied({"DELEX", "out"}), "");
  for (const std::vector<std::string_view>& words :
       {std::vector<std::string_view>{"SET", "out", "v", "ifeq", "w"},
        {"SET", "out", "v", "EX", "1", "IFDNE", "0123456789abcdef"},
        {"DELEX", "out", "IFNE", "w"},
        {"DELIFEQ", "out", "w"}}) {
    EXPECT_THAT(Denied(words), HasSubstr("NOPERM")) << words[0];
  }
}

TEST_F(AuthorityTest, WhatAnOptionStoresIsWrittenAndTheRestIsRead) {
  Set("ann", "on nopass %R~in %W~out +@all");
  for (const std::vector<std::string_view>& words :
       {std::vector<std::string_view>{"SORT", "in", "BY", "nosort", "STORE"},
        {"GEORADIUS", "in", "1", "1", "1", "m", "COUNT", "1", "STOREDIST"},
        {"GEORADIUSBYMEMBER", "in", "store", "1", "m", "STORE"}}) {
    auto stores = words;
    stores.push_back("out");
    EXPECT_EQ(Denied(stores), "") << words[0];
    stores.back() = "in";
    EXPECT_THAT(Denied(stores), HasSubstr("NOPERM")) << words[0];
    stores[1] = "out";
    stores.back() = "out";
    EXPECT_THAT(Denied(stores), HasSubstr("NOPERM")) << words[0];
  }
  EXPECT_THAT(Denied({"GEOSEARCHSTORE", "in", "out", "", "", "", "", ""}), HasSubstr("NOPERM"));
}

TEST_F(AuthorityTest, SortReadsKeysByPatternOnlyForWhoMayReadAll) {
  Set("ann", "on nopass ~mine:* +@all");
  EXPECT_EQ(Denied({"SORT", "mine:1", "GET", "#", "BY", "nosort"}), "");
  EXPECT_THAT(Denied({"SORT", "mine:1", "GET", "mine:*"}), HasSubstr("NOPERM"));
  EXPECT_THAT(Denied({"SORT_RO", "mine:1", "LIMIT", "0", "1", "by", "w:*"}), HasSubstr("NOPERM"));
  Set("ann", "on nopass ~* +@all");
  EXPECT_EQ(Denied({"SORT", "mine:1", "GET", "mine:*"}), "");
}

TEST_F(AuthorityTest, AKeyGoesOnlyToADatabaseWhereItsUserMayWrite) {
  Set("ann", "on nopass ~@redis:3/* +@all");
  database_ = 3;
  EXPECT_EQ(Denied({"MOVE", "k", "3"}), "");
  EXPECT_THAT(Denied({"MOVE", "k", "4"}), HasSubstr("NOPERM"));
  EXPECT_EQ(Denied({"COPY", "k", "other"}), "");
  EXPECT_THAT(Denied({"COPY", "k", "other", "REPLACE", "DB", "0"}), HasSubstr("NOPERM"));
}

TEST_F(AuthorityTest, APatternIsForEveryDatabaseAndNobodyEmptiesWhatIsNotHis) {
  Set("ann", "on nopass ~mine:* +@all");
  database_ = 3;
  EXPECT_EQ(Denied({"GET", "mine:1"}), "");
  EXPECT_THAT(Denied({"GET", "theirs:1"}), HasSubstr("NOPERM"));
  EXPECT_THAT(Denied({"FLUSHDB"}), HasSubstr("NOPERM"));
  Set("ann", "on nopass ~@redis:3/* +@all");
  EXPECT_EQ(Denied({"FLUSHDB"}), "");
  EXPECT_THAT(Denied({"FLUSHALL"}), HasSubstr("NOPERM"));
  Set("ann", "on nopass ~* +@all -@dangerous");
  EXPECT_THAT(Denied({"KEYS", "*"}), HasSubstr("NOPERM"));
}

TEST_F(AuthorityTest, ChannelsAreForWhoMayUseThem) {
  Set("ann", "on nopass +@all");
  EXPECT_EQ(Denied({"SUBSCRIBE", "a", "b"}), "") << "as version 0.1 stored all channels";
  Set("ann", "on nopass &news.* +@all");
  EXPECT_EQ(Denied({"SUBSCRIBE", "news.a", "news.b"}), "");
  EXPECT_EQ(Denied({"PUBLISH", "news.a", "other"}), "");
  EXPECT_EQ(Denied({"PSUBSCRIBE", "news.*"}), "");
  EXPECT_EQ(Denied({"UNSUBSCRIBE", "other"}), "");
  for (const std::vector<std::string_view>& words :
       {std::vector<std::string_view>{"SUBSCRIBE", "news.a", "other"},
        {"PUBLISH", "other", "x"},
        {"SSUBSCRIBE", "other"},
        {"PSUBSCRIBE", "news.a*"}}) {
    EXPECT_THAT(Denied(words), HasSubstr("NOPERM No permissions to access a channel")) << words[0];
  }
}

TEST_F(AuthorityTest, AWriteThatShowsTheOldValueReadsIt) {
  Set("ann", "on nopass %W~* +@all");
  EXPECT_EQ(Denied({"SET", "k", "v"}), "");
  for (const std::vector<std::string_view>& words : {std::vector<std::string_view>{"GET", "k"},
                                                     {"GETSET", "k", "v"},
                                                     {"GETDEL", "k"},
                                                     {"INCR", "k"},
                                                     {"GETEX", "k", "PERSIST"},
                                                     {"SET", "k", "v", "NX", "get"}}) {
    EXPECT_THAT(Denied(words), HasSubstr("NOPERM")) << words[0];
  }
}

TEST_F(AuthorityTest, CommandsAreHeldToTheirRightsAtTheOtherDoorsToo) {
  Set("ann", "on nopass ~mine:* +@all -del");
  const auto may = [&](const std::vector<std::string_view>& words) {
    wire::ClientRequest request{.bucket = "redis", .key = "mine:1"};
    request.action = wire::EditAction{.words = PackWords(words)};
    return MayRequest(&authority_, "ann", request, "10.0.0.1:1").has_value();
  };
  EXPECT_TRUE(may({"HSET", "f", "v"}));
  EXPECT_FALSE(may({"DEL"}));
  // They name keys, and a user, of their own.
  EXPECT_FALSE(may({"EDDY.RUN", "program", "mine:1"}));
  wire::ClientRequest list{.bucket = "redis", .key = "*"};
  list.action = wire::ListAction{};
  EXPECT_FALSE(MayRequest(&authority_, "ann", list, "10.0.0.1:1").has_value());
}

TEST_F(AuthorityTest, WhoeverMayReadMayFollow) {
  Set("ann", "on nopass ~mine:* +@all -@admin");
  const auto may = [&](const storage::ChangesWanted& wanted) {
    return MayFollow(&authority_, "ann", wanted, "10.0.0.1:1").has_value();
  };
  EXPECT_TRUE(may({.bucket = "redis", .key = "mine:1"}));
  EXPECT_FALSE(may({.bucket = "redis", .key = "yours"}));
  EXPECT_FALSE(may({.bucket = "redis"}));
  Set("bob", "on nopass allkeys +@all -@admin");
  const auto call = [&](const char* arguments) {
    const wire::AdminRequest request{
        .id = {}, .call = "changes.next", .arguments = std::string(arguments)};
    return MayCall(&authority_, "bob", request, "10.0.0.1:1").has_value();
  };
  EXPECT_TRUE(call(R"({"bucket_base64":"cmVkaXM="})"));
  EXPECT_FALSE(call("no json"));
  EXPECT_FALSE(MayFollow(nullptr, "", {.bucket = "~transactions"}, "127.0.0.1:1").has_value());
}

TEST_F(AuthorityTest, NobodyReachesWhatNodesKeepForThemselves) {
  const auto may = [&](std::string_view bucket, auto action) {
    wire::ClientRequest request{.bucket = std::string(bucket), .key = "k"};
    request.action = std::move(action);
    const Status ok = MayRequest(nullptr, "", request, "127.0.0.1:1");
    return ok ? std::string() : ok.error().text;
  };
  const auto edit = [](const std::vector<std::string_view>& words) {
    return wire::EditAction{.words = PackWords(words)};
  };
  EXPECT_EQ(may("carts", wire::PutAction{.value = "v"}), "");
  EXPECT_THAT(may("~transactions", wire::PutAction{.value = "v"}), HasSubstr("Eddy's own"));
  EXPECT_THAT(may("~transactions", wire::GetAction{}), HasSubstr("Eddy's own"));
  EXPECT_THAT(may("carts", wire::GetAction{.words = edit({"EDDY.READS"}).words}),
              HasSubstr("only nodes"));
  EXPECT_EQ(may("money", edit({"INCR"})), "");
  for (const char* word : {"EDDY.HOLD", "EDDY.SETTLE", "EDDY.ROUND", "EDDY.TEND", "EDDY.JOIN",
                           "EDDY.CHUNK", "EDDY.ALL", "EDDY.RUN", "EDDY.RESTORED"}) {
    EXPECT_THAT(may("money", edit({word, "x", "y"})), HasSubstr("no such command")) << word;
  }
  const auto step = [](std::string bucket) {
    const types::KeyStep steps[] = {{std::move(bucket), "k", {"EDDY.ABORT"}}};
    return wire::EditAction{.words = types::PackSteps(steps)};
  };
  EXPECT_EQ(may("money", step("money")), "");
  EXPECT_THAT(may("money", step("~transactions")), HasSubstr("Eddy's own"));
}

TEST_F(AuthorityTest, ACertificateLogsInAsTheUserOfItsName) {
  EXPECT_EQ(authority_.UserOf("ann"), "default");
  Set("ann", "on ~* +@all");
  Set("bob", "off ~* +@all nopass");
  EXPECT_EQ(authority_.UserOf("ann"), "ann") << "a password is not needed";
  EXPECT_EQ(authority_.UserOf("bob"), "default");
  EXPECT_EQ(authority_.UserOf(""), "default");
}

TEST_F(AuthorityTest, NobodyLocksOutEverybody) {
  Set("default", "off");
  EXPECT_FALSE(SomebodyMayChangeSettings(*UsersOf(settings_)));
  Set("ann", "on +@all -@dangerous ~* nopass");
  EXPECT_FALSE(SomebodyMayChangeSettings(*UsersOf(settings_)));
  Set("root", "on +@all");
  EXPECT_FALSE(SomebodyMayChangeSettings(*UsersOf(settings_)))
      << "without a password nobody comes in";
  Set("root", "on +@all #" + access::HashDrawn("x"));
  EXPECT_TRUE(SomebodyMayChangeSettings(*UsersOf(settings_)));
  const Authority trusting = [&] {
    Authority made([this] { return now_; }, true);
    EXPECT_TRUE(made.Follow(settings_).has_value());
    return made;
  }();
  EXPECT_TRUE(trusting.IsUnlimited({"default", "127.0.0.1:9"}));
  EXPECT_FALSE(trusting.IsUnlimited({"default", "10.0.0.1:9"}));
}

}  // namespace
}  // namespace eddy::server
