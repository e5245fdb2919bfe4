// The HTTP port of real processes, and that what deploy/ has for Prometheus and Grafana is there.
#include <signal.h>

#include <fstream>
#include <regex>
#include <set>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// The whole answer; empty: nobody listens.
std::string Get(const std::string& address, const std::string& path) {
  return RunProcess(
             {"/bin/bash", "-c",
              absl::StrCat("exec 3<>/dev/tcp/", address, "/9180 2>/dev/null || exit; printf 'GET ",
                           path, " HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3")})
      .output;
}

std::string ReadFile(const std::string& path) {
  std::ifstream in(std::string(THOLOS_SOURCE_DIR) + "/" + path);
  std::ostringstream out;
  out << in.rdbuf();
  return out.str();
}

TEST(Http, SaysWhetherTheNodeTakesClients) {
  ProcessCluster cluster(1);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(1));
  const std::string address = cluster.address(0);
  ASSERT_TRUE(Eventually(absl::Seconds(20), [&] {
    return Get(address, "/readyz").starts_with("HTTP/1.1 200 OK\r\n");
  }));
  EXPECT_THAT(Get(address, "/healthz"), StartsWith("HTTP/1.1 200 OK\r\n"));
  const auto nodetool = [&](const std::string& verb) {
    return RunProcess({BinaryPath("tholos"), "nodetool", "-h", address, verb}).exit_code;
  };
  ASSERT_EQ(nodetool("disablebinary"), 0);
  EXPECT_THAT(Get(address, "/readyz"), StartsWith("HTTP/1.1 503 Service Unavailable\r\n"));
  EXPECT_THAT(Get(address, "/readyz"), HasSubstr("\r\n\r\nthe drivers' port is shut\n"));
  EXPECT_THAT(Get(address, "/healthz"), StartsWith("HTTP/1.1 200 OK\r\n"));
  ASSERT_EQ(nodetool("enablebinary"), 0);
  EXPECT_THAT(Get(address, "/readyz"), StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_EQ(cluster.Terminate(0), 0);
}

TEST(Http, ANodeWithoutContactToItsClusterIsNotReady) {
  ProcessCluster cluster(3);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(3));
  const auto says = [&](const std::string& path, const std::string& text) {
    return Eventually(absl::Seconds(30), [&] {
      return Get(cluster.address(0), path).find(text) != std::string::npos;
    });
  };
  EXPECT_TRUE(says("/readyz", "200 OK"));
  cluster.Terminate(2);
  EXPECT_TRUE(says("/metrics", "\ntholos_gossip_down_nodes 1\n"));
  EXPECT_THAT(Get(cluster.address(0), "/readyz"), HasSubstr("200 OK"));
  cluster.Terminate(1);
  EXPECT_TRUE(says("/readyz", "no other node of the cluster responds"));
  EXPECT_TRUE(says("/healthz", "200 OK"));
  cluster.Start(1);
  EXPECT_TRUE(says("/readyz", "200 OK"));
}

TEST(Http, HasEveryMetricOfTheDashboardAndTheAlerts) {
  ProcessCluster cluster(1);
  const std::string tls = cluster.root() + "/tls";
  RunProcess({BinaryPath("tholos"), "certificates", "authority", tls});
  RunProcess({BinaryPath("tholos"), "certificates", "node", tls, cluster.address(0), "--out", tls});
  cluster.set_extra_arguments(
      {"--shards", "2", "--set", "certificates=" + tls, "--set", "client_tls=off"});
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(1));
  // The drivers' port opens after the gRPC port, and brings its metrics with it.
  ASSERT_TRUE(Eventually(absl::Seconds(20), [&] {
    return Get(cluster.address(0), "/readyz").starts_with("HTTP/1.1 200 OK\r\n");
  }));
  const std::string schema =
      "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', "
      "'replication_factor': 1}; CREATE TABLE k.t (k int PRIMARY KEY)";
  ASSERT_EQ(RunProcess({BinaryPath("tholos"), "--host", cluster.address(0), "cql", "-e", schema})
                .exit_code,
            0);
  ASSERT_TRUE(Eventually(absl::Seconds(60), [&] {
    return Get(cluster.address(0), "/metrics").contains("\ntholos_table_");
  }));
  const std::string page = Get(cluster.address(0), "/metrics");
  ASSERT_THAT(page, HasSubstr("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"));
  std::set<std::string> names;
  for (std::istringstream lines(page); lines.good();) {
    std::string line;
    std::getline(lines, line);
    if (!line.starts_with('#')) names.insert(line.substr(0, line.find_first_of("{ ")));
  }
  EXPECT_GT(names.size(), 100u);
  const std::regex metric("(tholos|process)_[a-z_]+[a-z]");
  int used = 0;
  for (const char* file : {"deploy/prometheus/tholos.rules.yml", "deploy/grafana/tholos.json"}) {
    const std::string text = ReadFile(file);
    for (std::sregex_iterator i(text.begin(), text.end(), metric), end; i != end; ++i, ++used) {
      EXPECT_EQ(names.count(i->str()), 1u) << file << " asks for " << i->str();
    }
  }
  EXPECT_GT(used, 40);
}

// Two nodes that share an address had no quarrel before there was this port.
TEST(Http, ATakenPortIsNoReasonNotToStart) {
  ProcessCluster cluster(1);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(1));
  const std::vector<std::string> second = {
      BinaryPath("tholosd"), "--data", cluster.root() + "/second", "--listen",
      cluster.address(0),    "--set",  "internode_port=7001",      "--set",
      "client_port=9044",    "--set",  "native_port=9045"};
  std::vector<std::string> asked = second;
  asked.insert(asked.end(), {"--set", "http_port=9180"});
  const ProcessResult refused = RunProcess(asked);
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.output, HasSubstr("9180: Address already in use"));
  // Runs it until it is ready, and ends it.
  std::vector<std::string> until_ready = {
      "/bin/bash", "-c",
      "log=$1; shift; \"$@\" >$log 2>&1 & for i in {1..300}; do grep -q ready: $log && break; "
      "sleep 0.1; done; kill $!; wait $!; code=$?; cat $log; exit $code",
      "-", cluster.root() + "/second.log"};
  until_ready.insert(until_ready.end(), second.begin(), second.end());
  const ProcessResult goes_on = RunProcess(until_ready);
  EXPECT_EQ(goes_on.exit_code, 0) << goes_on.output;
  EXPECT_THAT(goes_on.output, HasSubstr("continuing without (http_port)"));
  EXPECT_THAT(goes_on.output, HasSubstr("ready: drivers on"));
}

}  // namespace
}  // namespace tholos::cluster_test
