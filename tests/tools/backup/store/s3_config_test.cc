// What an s3:// URL and the AWS_* variables mean. Nothing is sent.
#include "tools/backup/store/s3_config.h"

#include <fstream>
#include <map>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/storage/temp_dir.h"

namespace eddy::tools {
namespace {

using AwsVariables = std::map<std::string, std::string>;

Result<S3Config> S3ConfigWith(const std::string& url, AwsVariables variables = {},
                              const std::string& endpoint = "") {
  variables.emplace("AWS_ACCESS_KEY_ID", "id");
  variables.emplace("AWS_SECRET_ACCESS_KEY", "secret");
  return MakeS3Config(url, endpoint, [&](const char* name) { return variables[name]; });
}

TEST(S3Config, AddressesAmazonByRegionAndBucket) {
  EXPECT_EQ(S3ConfigWith("s3://b")->bucket_url, "https://b.s3.us-east-1.amazonaws.com");
  EXPECT_EQ(S3ConfigWith("s3://a.b", {{"AWS_DEFAULT_REGION", "eu-west-1"}})->bucket_url,
            "https://s3.eu-west-1.amazonaws.com/a.b");
  EXPECT_EQ(S3ConfigWith("s3://b", {{"AWS_REGION", "cn-north-1"}, {"AWS_DEFAULT_REGION", "x"}})
                ->bucket_url,
            "https://b.s3.cn-north-1.amazonaws.com.cn");
}

TEST(S3Config, ChoosesFipsAndDualStackEndpoints) {
  const auto urls = [](const AwsVariables& variables) {
    const S3Config config = S3ConfigWith("s3://b", variables).value();
    return config.bucket_url + " " + config.sts_url;
  };
  EXPECT_EQ(urls({{"AWS_USE_FIPS_ENDPOINT", "True"}}),
            "https://b.s3-fips.us-east-1.amazonaws.com https://sts-fips.us-east-1.amazonaws.com");
  EXPECT_EQ(urls({{"AWS_USE_DUALSTACK_ENDPOINT", "true"}}),
            "https://b.s3.dualstack.us-east-1.amazonaws.com https://sts.us-east-1.api.aws");
  EXPECT_EQ(
      urls({{"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true"}, {"AWS_ENDPOINT_URL", "http://x"}}),
      urls({}));
  EXPECT_THAT(S3ConfigWith("s3://b", {{"AWS_USE_FIPS_ENDPOINT", "true"}}, "http://x")->warnings,
              testing::ElementsAre(testing::HasSubstr("use_fips_endpoint")));
}

TEST(S3Config, MovesToAnotherRegionButToNoOtherHost) {
  S3Config amazon = S3ConfigWith("s3://us-east-1").value();
  for (const char* name : {"", "example.invalid", "x/", "a@b"})
    EXPECT_FALSE(amazon.MoveToRegion(name));
  EXPECT_TRUE(amazon.MoveToRegion("eu-west-1"));
  EXPECT_EQ(amazon.bucket_url, "https://us-east-1.s3.eu-west-1.amazonaws.com");
  S3Config own = S3ConfigWith("s3://b", {}, "http://store").value();
  EXPECT_TRUE(own.MoveToRegion("eu-west-1"));
  EXPECT_EQ(own.bucket_url + " " + own.region, "http://store/b eu-west-1");
}

TEST(S3Config, PrefersTheOptionThenTheS3VariableThenTheGeneralOne) {
  AwsVariables variables = {{"AWS_ENDPOINT_URL", "http://general/"}};
  EXPECT_EQ(S3ConfigWith("s3://b", variables)->bucket_url, "http://general/b");
  variables["AWS_ENDPOINT_URL_S3"] = "https://s3:9000";
  EXPECT_EQ(S3ConfigWith("s3://b", variables)->bucket_url, "https://s3:9000/b");
  EXPECT_EQ(S3ConfigWith("s3://b", variables, "http://option/path")->bucket_url,
            "http://option/path/b");
}

TEST(S3Config, ReadsProfilesAndRefusesThoseThatLeadToNoCredentials) {
  const TempDir directory;
  std::ofstream(directory / "config") << R"([profile  vault]
# region = wrong
s3 =
  addressing_style = virtual
Region=eu-test-1
services = own
role_arn = outer
source_profile = keys
[services own]
s3 =
  endpoint_url = https://store.invalid
[profile keys]
credential_process = get-keys --for=eddy
[profile loop]
role_arn = role
source_profile = loop
[profile sso]
sso_session = company
)";
  AwsVariables variables = {{"AWS_CONFIG_FILE", directory / "config"}, {"AWS_PROFILE", "vault"}};
  const EnvironmentLookup environment = [&](const char* name) { return variables[name]; };
  const S3Config config = MakeS3Config("s3://b", "", environment).value();
  EXPECT_EQ(config.bucket_url, "https://b.store.invalid");
  EXPECT_EQ(config.region, "eu-test-1");
  EXPECT_EQ(config.sts_url, "");
  const AwsLogin login = AwsProfile::Load("", environment).value().Login(environment).value();
  EXPECT_THAT(login.process, testing::ElementsAre("get-keys", "--for=eddy"));
  EXPECT_EQ(login.roles.at(0).arn, "outer");
  for (const char* name : {"loop", "sso", "missing"}) {
    EXPECT_THAT(MakeS3Config("s3://b", "", environment, name).error().text,
                testing::HasSubstr(name));
  }
}

TEST(S3Config, ReadsProfilesAsEditorsSaveThemAndPeopleTypeThem) {
  const TempDir directory;
  AwsVariables variables = {{"AWS_CONFIG_FILE", directory / "config"}};
  const EnvironmentLookup environment = [&](const char* name) { return variables[name]; };
  const std::string plain = "[default]\r\nregion = eu-test-1\r\n";
  std::string utf16 = "\xff\xfe";
  for (const char c : plain) utf16 += {c, '\0'};
  for (const std::string& text :
       std::vector<std::string>{"\xef\xbb\xbf" + plain, utf16, "[default]\rregion = eu-test-1",
                                "[default] ; ours\nregion = \"eu-test-1\"  # near"}) {
    std::ofstream(directory / "config") << text;
    EXPECT_EQ(AwsProfile::Load("", environment).value().Get("region"), "eu-test-1") << text;
  }
}

TEST(S3Config, NormalisesSlashesInThePrefix) {
  EXPECT_EQ(S3ConfigWith("s3://b")->prefix, "");
  EXPECT_EQ(S3ConfigWith("s3://b/")->prefix, "");
  EXPECT_EQ(S3ConfigWith("s3://b//x//y z%/")->prefix, "x/y z%/");
}

TEST(S3Config, RefusesWhatCouldReachAnotherPlaceWithoutShowingSecrets) {
  for (const auto& config :
       {S3ConfigWith("s3://"), S3ConfigWith("s3:///x"), S3ConfigWith("s3://host:9000/b"),
        S3ConfigWith("s3://id:hunter2@b/x"), S3ConfigWith("s3://../x"), S3ConfigWith("s3://b/../c"),
        S3ConfigWith("s3://b", {}, "host:9000"), S3ConfigWith("s3://b", {}, "ftp://host"),
        S3ConfigWith("s3://b", {}, "http://"), S3ConfigWith("s3://b", {}, "http://id:hunter2@host"),
        S3ConfigWith("s3://b", {{"AWS_REGION", "x/y"}}),
        S3ConfigWith("s3://b", {{"AWS_SECRET_ACCESS_KEY", ""}}),
        S3ConfigWith("s3://b", {{"AWS_SESSION_TOKEN", "hunter2\r\nx: y"}}),
        S3ConfigWith("s3://b", {{"AWS_MAX_ATTEMPTS", "0"}})}) {
    ASSERT_FALSE(config.has_value()) << config->bucket_url;
    EXPECT_EQ(config.error().code, Code::kInvalidArgument);
    EXPECT_THAT(config.error().text, testing::Not(testing::HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace eddy::tools
