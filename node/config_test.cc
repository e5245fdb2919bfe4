#include "node/config.h"

#include <algorithm>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/cassandra_keys.h"
#include "node/config_keys.h"
#include "node/door_options.h"

namespace tholos::node {
namespace {

using ::testing::HasSubstr;

TEST(Config, NodesCompressUnderTlsOnlyOnRequest) {
  using Mode = rpc::CompressionOptions::Mode;
  Config config;
  EXPECT_EQ(InternodeOptions(config).compression.mode, Mode::kDatacenter);
  config.certificates = "/certificates";
  EXPECT_EQ(InternodeOptions(config).compression.mode, Mode::kNone);
  config.internode_compression = "dc";
  EXPECT_EQ(InternodeOptions(config).compression.mode, Mode::kDatacenter);
}

TEST(Config, ReadsEveryKindOfKey) {
  Config config;
  const absl::Status status = ParseConfig(
      "cluster_name: shop   # a comment\n"
      "seeds: [10.0.0.1, \"10.0.0.2:7100\"]\n"
      "shards: 4\n"
      "memtable_memory: 1GiB\n"
      "tombstones_warn: 50\n"
      "partition_writes_per_second: 20\n"
      "client_memory: 64MiB\n"
      "slow_request: 2s\n"
      "open_network: true\n",
      "tholos.yaml", &config);
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_EQ(config.cluster_name, "shop");
  ASSERT_EQ(config.seeds.size(), 2u);
  EXPECT_EQ(config.seeds[0].ToString(), "10.0.0.1:7000");
  EXPECT_EQ(config.seeds[1].ToString(), "10.0.0.2:7100");
  EXPECT_EQ(config.shards, 4);
  EXPECT_EQ(config.memtable_memory, 1u << 30);
  EXPECT_EQ(config.limits.tombstones_warn, 50u);
  EXPECT_EQ(config.coordinator.partition_rates.reads_per_second.get(), 0u);
  EXPECT_EQ(config.coordinator.partition_rates.writes_per_second.get(), 20u);
  EXPECT_EQ(config.client_memory, 64u << 20);
  EXPECT_EQ(config.coordinator.slow_request.get(), absl::Seconds(2));
  EXPECT_TRUE(config.open_network);
}

TEST(Config, SetsTheLimitsOfStatements) {
  Config config;
  const absl::Status status = ParseConfig(
      "statement_bytes_max: 2MiB\n"
      "nesting_depth_max: 32\n"
      "collection_elements_warn: 5\n"
      "collection_elements_max: 6\n",
      "tholos.yaml", &config);
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_TRUE(ValidateConfig(config).ok());
  EXPECT_EQ(config.limits.statement_bytes_max, 2u << 20);
  EXPECT_EQ(config.limits.nesting_depth_max, 32);
  EXPECT_EQ(config.limits.collection_elements_warn, 5u);
  ASSERT_TRUE(SetConfigKey("collection_elements_warn", "7", &config).ok());
  EXPECT_EQ(std::string(ValidateConfig(config).message()),
            "collection_elements_warn, 7, is above collection_elements_max, 6");
}

TEST(Config, ErrorsNameFileLineAndKey) {
  const struct {
    const char* text;
    const char* message;
  } kCases[] = {
      {"cluster_name: a\nshard: 3\n", "f.yaml:2: unknown key 'shard' (did you mean 'shards'?)"},
      {"shards: many\n", "f.yaml:1: shards: expected a number from 0 to 256, found 'many'"},
      {"\n\nclient_port: 70000\n", "f.yaml:3: client_port: expected a number from 1 to 65535"},
      {"open_network: maybe\n", "f.yaml:1: open_network: expected true or false, found 'maybe'"},
      {"memtable_memory: 3 apples\n", "f.yaml:1: memtable_memory: expected a size such as 256MiB"},
      {"seeds: [a:b]\n", "f.yaml:1: seeds: 'a:b'"},
      {"seeds: {a: b}\n", "f.yaml:1: seeds: expected a value or a list"},
      {"rack: r1\nrack: r2\n", "f.yaml:2: key 'rack' is given twice"},
      {"rack: [\n", "f.yaml:2"},
      {"just words\n", "f.yaml:1: expected lines of the form"},
      {"nesting_depth_max: 257\n", "nesting_depth_max: expected a number from 8 to 256"},
      {"key_bytes_max: 64KiB\n", "key_bytes_max: expected a size from 16 to 65535 bytes"},
      {"slow_request: 0\n", "slow_request: expected a time from 1ms to 1h such as 500ms"},
      {"slow_request: 5\n", "slow_request: expected a time from 1ms to 1h such as 500ms"},
      {"slow_request: 61m\n", "slow_request: expected a time from 1ms to 1h such as 500ms"},
      {"listen_address: a\n", "f.yaml:1: unknown key 'listen_address' (in Tholos it is 'listen')"},
      {"max_hint_window_in_ms: 1\n", "(in Tholos it is 'hints_window')"},
      {"seed_provider:\n  - class_name: a\n", "(in Tholos it is 'seeds')"},
      {"num_tokens: 16\n", "(remove it: nodes choose and balance their tokens)"},
      {"log_level: loud\n", "expected debug, info, warn or error"},
  };
  for (const auto& c : kCases) {
    Config config;
    const absl::Status status = ParseConfig(c.text, "f.yaml", &config);
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << c.text;
    EXPECT_THAT(std::string(status.message()), HasSubstr(c.message));
  }
}

TEST(Config, AdviceOnCassandrasKeysNamesRealSettings) {
  for (const CassandraKey& key : CassandraKeys()) {
    EXPECT_EQ(std::ranges::count(ConfigKeys(), key.setting, &ConfigKey::name), 1) << key.name;
  }
}

TEST(Config, WordsHaveAnyLetterCase) {
  Config config;
  for (const std::string word : {"True", "FALSE", "TRUE", "no", "Yes", "off", "on", "False"}) {
    const bool before = config.engine.incremental_backups;
    EXPECT_TRUE(SetConfigKey("incremental_backups", word, &config).ok()) << word;
    EXPECT_NE(config.engine.incremental_backups, before) << word;
  }
  EXPECT_TRUE(SetConfigKey("log_level", "WARN", &config).ok());
  EXPECT_EQ(config.log_level, "warn");
}

TEST(Config, ListensBeyondLoopbackOnlyWhenTold) {
  Config config;
  EXPECT_TRUE(ValidateConfig(config).ok());
  config.listen = "10.0.0.1";
  EXPECT_THAT(std::string(ValidateConfig(config).message()), HasSubstr("open_network"));
  config.open_network = true;
  EXPECT_TRUE(ValidateConfig(config).ok());
}

TEST(Config, AClosedNodeListensAnywhere) {
  Config config;
  config.listen = "10.0.0.1";
  EXPECT_THAT(std::string(ValidateConfig(config).message()),
              HasSubstr("set authenticator: password, certificates; or"));
  config.authenticator = "password";
  config.authorizer = "roles";
  config.certificates = "/etc/tholos/certificates";
  EXPECT_TRUE(ValidateConfig(config).ok()) << ValidateConfig(config);
  EXPECT_EQ(config.tls_mode(config.internode_tls), "required");
  for (const char* port : {"internode_tls", "client_tls", "native_tls"}) {
    Config one = config;
    ASSERT_TRUE(SetConfigKey(port, "off", &one).ok());
    EXPECT_THAT(std::string(ValidateConfig(one).message()),
                HasSubstr(std::string(port) + ": required"));
  }
}

TEST(Config, TlsNeedsCertificates) {
  for (const char* port : {"internode_tls", "client_tls", "native_tls"}) {
    Config config;
    ASSERT_TRUE(SetConfigKey(port, "required", &config).ok());
    EXPECT_THAT(std::string(ValidateConfig(config).message()),
                HasSubstr(std::string(port) + " needs certificates"));
  }
  // As it was before there was one directory for all.
  Config own;
  own.native_tls = "optional";
  own.native_tls_certificate = "node.pem";
  own.native_tls_key = "node.key";
  EXPECT_TRUE(ValidateConfig(own).ok());
}

TEST(Config, ClockSkewMaxIsATimeOrOff) {
  Config config;
  EXPECT_EQ(config.clock_skew_max, absl::Seconds(10));
  EXPECT_EQ(config.coordinator.timestamp_ahead_max, absl::Hours(72));
  EXPECT_TRUE(SetConfigKey("timestamp_ahead_max", "1h", &config).ok());
  EXPECT_EQ(config.coordinator.timestamp_ahead_max, absl::Hours(1));
  const std::pair<const char*, absl::Duration> kGood[] = {{"500ms", absl::Milliseconds(500)},
                                                          {"1m30s", absl::Seconds(90)},
                                                          {"24h", absl::Hours(24)},
                                                          {"0", absl::InfiniteDuration()}};
  for (const auto& [text, span] : kGood) {
    EXPECT_TRUE(SetConfigKey("clock_skew_max", text, &config).ok()) << text;
    EXPECT_EQ(config.clock_skew_max, span) << text;
  }
  for (const char* text : {"", "10", "499ms", "-10s", "25h", "inf", "off", "10 s"}) {
    const absl::Status status = SetConfigKey("clock_skew_max", text, &config);
    EXPECT_EQ(status.message(), absl::StrCat("clock_skew_max: expected a time from 500ms to 24h "
                                             "such as 500ms, or 0, found '",
                                             text, "'"));
  }
}

TEST(Config, TheHttpPortIsOnLoopbackUnlessTold) {
  Config config;
  EXPECT_EQ(config.http().ToString(), "127.0.0.1:9180");
  config.listen = "127.0.0.2";
  EXPECT_EQ(config.http().ToString(), "127.0.0.2:9180");
  config.listen = "10.0.0.1";
  EXPECT_EQ(config.http().ToString(), "127.0.0.1:9180");
  config.listen = "127.0.0.1";
  config.http_listen = "0.0.0.0";
  EXPECT_THAT(std::string(ValidateConfig(config).message()), HasSubstr("http_listen: 0.0.0.0"));
  config.open_network = true;
  EXPECT_TRUE(ValidateConfig(config).ok());
  config.http_listen = "";
  ASSERT_TRUE(SetConfigKey("http_port", "9042", &config).ok());
  EXPECT_EQ(std::string(ValidateConfig(config).message()),
            "http_port and native_port are both 9042");
}

TEST(Config, IsShownAsItCanBeGiven) {
  Config config;
  ASSERT_TRUE(SetConfigKey("memtable_memory", "96MiB", &config).ok());
  ASSERT_TRUE(SetConfigKey("seeds", "10.0.0.1,10.0.0.2:7100", &config).ok());
  ASSERT_TRUE(SetConfigKey("clock_skew_max", "0", &config).ok());
  const std::string shown = ShowConfig(config);
  EXPECT_THAT(shown, HasSubstr("\nmemtable_memory: 96MiB\n"));
  Config again;
  ASSERT_TRUE(ParseConfig(shown, "shown", &again).ok()) << shown;
  EXPECT_EQ(ShowConfig(again), shown);
}

TEST(Config, PermissionsNeedPasswords) {
  Config config;
  ASSERT_TRUE(SetConfigKey("authorizer", "roles", &config).ok());
  EXPECT_THAT(std::string(ValidateConfig(config).message()), HasSubstr("authenticator: password"));
  ASSERT_TRUE(SetConfigKey("authenticator", "password", &config).ok());
  EXPECT_TRUE(ValidateConfig(config).ok());
}

TEST(Config, EveryDefaultIsWithinItsRange) {
  for (const ConfigKey& key : ConfigKeys()) {
    Config config;
    const std::string shown = key.show(config);
    if (shown.empty()) continue;
    EXPECT_TRUE(key.set(shown, &config).ok()) << key.name;
    EXPECT_EQ(key.show(config), shown) << key.name;
  }
}

TEST(Config, ALiveValueReachesTheCopiesOfTheRunningSettingsAlone) {
  const Config running;
  const coordinator::HintOptions of_a_part = running.coordinator.hints;  // NOLINT(performance-*)
  const Config at_start = Unshared(running);
  Config changed = running;
  ASSERT_TRUE(SetConfigKey("hints_window", "1h", &changed).ok());
  ASSERT_TRUE(SetConfigKey("request_timeout", "1s", &changed).ok());
  EXPECT_EQ(ShowConfig(running), ShowConfig(Config()));
  SetTunables(changed, running);
  EXPECT_EQ(of_a_part.age_max.get(), absl::Hours(1));
  EXPECT_EQ(running.request_timeout.get(), absl::Seconds(1));
  EXPECT_EQ(ShowConfig(at_start), ShowConfig(Config()));
}

}  // namespace
}  // namespace tholos::node
