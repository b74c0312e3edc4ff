// What an s3:// URL and the AWS_* variables mean. Nothing is sent.
#include "tools/backup/store/s3_config.h"

#include <map>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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

TEST(S3Config, PrefersTheOptionThenTheS3VariableThenTheGeneralOne) {
  AwsVariables variables = {{"AWS_ENDPOINT_URL", "http://general/"}};
  EXPECT_EQ(S3ConfigWith("s3://b", variables)->bucket_url, "http://general/b");
  variables["AWS_ENDPOINT_URL_S3"] = "https://s3:9000";
  EXPECT_EQ(S3ConfigWith("s3://b", variables)->bucket_url, "https://s3:9000/b");
  EXPECT_EQ(S3ConfigWith("s3://b", variables, "http://option/path")->bucket_url,
            "http://option/path/b");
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
