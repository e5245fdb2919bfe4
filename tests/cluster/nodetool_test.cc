// `tholos nodetool` against real nodes: what runbooks and scripts call, and what they read.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

namespace pb = ::tholos::v1;
using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

bool Connects(const std::string& address, uint16_t port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(port);
  inet_pton(AF_INET, address.c_str(), &to.sin_addr);
  const bool connected = connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0;
  close(fd);
  return connected;
}

class NodetoolTest : public testing::Test {
 protected:
  NodetoolTest() : cluster_(2) {
    // A scheduled repair can copy a row that is still in flight, which counts as another write.
    cluster_.set_extra_arguments({"--shards", "2", "--set", "repair_interval=0"});
    cluster_.StartAll();
    EXPECT_TRUE(cluster_.WaitUp(2));
    for (const char* statement :
         {"CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', "
          "'replication_factor': 2}",
          "CREATE TABLE shop.orders (id int, day text, v text, PRIMARY KEY ((id, day)))",
          "CREATE TABLE shop.items (id int PRIMARY KEY, v text)"}) {
      EXPECT_TRUE(cluster_.Execute(0, statement).ok()) << statement;
    }
    for (int i = 0; i < 20; ++i) {
      EXPECT_TRUE(
          cluster_.Execute(0, absl::StrCat("INSERT INTO shop.items (id, v) VALUES (", i, ", 'a')"))
              .ok());
    }
  }

  // As a runbook has it: with Cassandra's JMX port.
  ProcessResult Nodetool(std::vector<std::string> arguments, int n = 0) {
    arguments.insert(arguments.begin(),
                     {BinaryPath("tholos"), "nodetool", "-h", cluster_.address(n), "-p", "7199"});
    return RunProcess(arguments);
  }
  // What it prints; it must end well.
  std::string Output(std::vector<std::string> arguments, int n = 0) {
    const std::string verb = arguments[0];
    const ProcessResult result = Nodetool(std::move(arguments), n);
    EXPECT_EQ(result.exit_code, 0) << verb << ": " << result.output;
    return result.output;
  }

  ProcessCluster cluster_;
};

TEST_F(NodetoolTest, ShowsTheClusterAndItsTables) {
  const std::string status = Output({"status"});
  EXPECT_THAT(status, StartsWith("Datacenter: datacenter1\n=======================\n"));
  EXPECT_THAT(status, ContainsRegex("\nUN  " + cluster_.address(1) +
                                    "  [0-9.]+ [A-Za-z]+ +16      100.0%            [0-9a-f-]+  "
                                    "rack1"));
  EXPECT_THAT(Output({"ring", "shop"}), HasSubstr("Up     Normal"));
  EXPECT_THAT(Output({"info"}), HasSubstr("Native Transport active: true\n"));
  EXPECT_THAT(
      Output({"describecluster"}),
      AllOf(HasSubstr("Live: 2\n"), HasSubstr("shop -> Replication class: SimpleStrategy")));
  EXPECT_THAT(Output({"gossipinfo"}), HasSubstr("/" + cluster_.address(1) + "\n  generation:"));
  EXPECT_EQ(Output({"version"}), "ReleaseVersion: 5.0.0\n");
  EXPECT_THAT(Output({"netstats"}), StartsWith("Mode: NORMAL\nNot sending any streams.\n"));
  EXPECT_THAT(Output({"tpstats"}), HasSubstr("\nMutationStage"));
  const std::string both = Output({"getendpoints", "shop", "orders", "5:2026\\:a"});
  EXPECT_THAT(both,
              AllOf(HasSubstr(cluster_.address(0) + "\n"), HasSubstr(cluster_.address(1) + "\n")));

  EXPECT_EQ(Output({"flush", "shop"}), "");
  EXPECT_EQ(Output({"compact", "shop", "items"}), "");
  EXPECT_THAT(Output({"tablestats", "shop.items"}),
              AllOf(StartsWith("Total number of tables: 1\n"), HasSubstr("Write Count: 20\n"),
                    ContainsRegex("SSTable count: [12]\n")));
  EXPECT_THAT(Output({"cfstats", "-F", "json", "shop"}), HasSubstr("\"orders\" : {"));
  EXPECT_THAT(Output({"tablehistograms", "shop", "items"}), StartsWith("shop/items histograms\n"));
  EXPECT_THAT(Output({"compactionstats"}), HasSubstr("pending tasks         0"));
  EXPECT_THAT(Output({"repair", "-pr", "shop"}), AllOf(HasSubstr("Repaired shop.items: "),
                                                       HasSubstr("Repair completed successfully")));
  EXPECT_THAT(Output({"repair", "shop", "items"}), HasSubstr("Repaired shop.items: 20 partitions"));
  EXPECT_THAT(Output({"cleanup"}), HasSubstr("Nothing to do"));
}

TEST_F(NodetoolTest, KeepsSnapshots) {
  EXPECT_THAT(Output({"snapshot", "-t", "monday", "shop"}),
              HasSubstr("Snapshot directory: monday\n"));
  EXPECT_EQ(Nodetool({"snapshot", "-t", "monday", "shop"}).exit_code, 2);
  EXPECT_THAT(Output({"snapshot", "-t", "tuesday", "-cf", "items", "shop"}), HasSubstr("tuesday"));
  EXPECT_THAT(
      Output({"listsnapshots"}),
      AllOf(StartsWith("Snapshot Details: \nSnapshot name Keyspace name Column family name"),
            ContainsRegex("monday +shop +orders[^\n]* 2[0-9-]{9}T[0-9:.]{12}Z"),
            ContainsRegex("tuesday +shop +items"), Not(ContainsRegex("tuesday +shop +orders"))));
  EXPECT_EQ(Nodetool({"clearsnapshot"}).exit_code, 1);
  Output({"clearsnapshot", "-t", "monday"});
  EXPECT_THAT(Output({"listsnapshots"}), Not(HasSubstr("monday")));
  Output({"clearsnapshot", "--all", "shop"});
  EXPECT_THAT(Output({"listsnapshots"}), HasSubstr("There are no snapshots\n"));

  // Setup scripts give the system keyspaces the strategy of the others.
  for (const char* name : {"system_auth", "system_distributed", "system_traces"}) {
    EXPECT_TRUE(
        cluster_
            .Execute(
                0,
                absl::StrCat(
                    "ALTER KEYSPACE ", name,
                    " WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 2}"))
            .ok())
        << name;
  }
  // Scripts go over every keyspace that system_schema lists.
  for (const std::string name : {"system", "system_auth", "system_local", "system_traces"}) {
    Output({"flush", name});
    Output({"snapshot", "-t", name, name});
  }
  for (const char* verb : {"repair", "tablestats", "status"}) {
    Output({verb, "system_schema"});
    Output({verb, "system_local"});
  }
  Output({"-Dcom.sun.jndi.rmiURLParsing=legacy", "--ssl", "flush", "system", "local"});
  EXPECT_THAT(Output({"listsnapshots"}), ContainsRegex("system_traces +system_traces +events"));
  EXPECT_EQ(Nodetool({"flush", "system_other"}).exit_code, 1);
  EXPECT_THAT(Nodetool({"--ssl", "-u", "a", "-pw", "b", "version"}).output, HasSubstr("THOLOS_CA"));

  const std::string described = Output({"describecluster"});
  const std::string version = described.substr(described.find("Schema versions:\n\t\t") + 19, 36);
  EXPECT_THAT(RunProcess({BinaryPath("tholos"), "--host", cluster_.host(0), "cql", "-e",
                          "SELECT schema_version FROM system.local"})
                  .output,
              HasSubstr(" " + version + "\n"));
}

TEST_F(NodetoolTest, TakesTheOptionsOfScripts) {
  Output({"snapshot", "-t", "brief", "--ttl", "24h", "shop"});
  Output({"snapshot", "-t", "lasting", "shop"});
  EXPECT_THAT(Output({"listsnapshots", "-nt"}),
              testing::AllOf(HasSubstr("lasting"), testing::Not(HasSubstr("brief"))));
  Output({"clearsnapshot", "--all", "--older-than", "7d"});
  EXPECT_THAT(Output({"listsnapshots"}), HasSubstr("brief"));
  EXPECT_EQ(Nodetool({"clearsnapshot", "--all", "--older-than", "soon"}).exit_code, 1);
  Output({"clearsnapshot", "--all", "--older-than-timestamp", "2200-01-01T00:00:00Z"});
  EXPECT_THAT(Output({"listsnapshots"}), HasSubstr("There are no snapshots"));
  EXPECT_THAT(Output({"repair", "-pr", "-local", "shop"}), HasSubstr("Repaired shop.items"));
  EXPECT_THAT(Output({"tablestats", "-s", "writes", "-t", "1", "shop"}),
              testing::AllOf(HasSubstr("Table: shop.items"), testing::Not(HasSubstr("orders"))));
  EXPECT_THAT(Output({"tablehistograms"}), HasSubstr("shop/orders"));
  ASSERT_TRUE(cluster_.Execute(0, "CREATE TABLE shop.blobs (k blob PRIMARY KEY)").ok());
  EXPECT_EQ(Output({"getendpoints", "shop", "blobs", "00ff"}),
            Output({"getendpoints", "shop", "blobs", "0x00ff"}));
}

TEST_F(NodetoolTest, ViewsHaveTheSameFiguresAndScansAreTraced) {
  Output({"snapshot", "-t", "s", "--ttl", "1h", "shop"});
  const auto number = [this](const char* what, const char* view,
                             const char* where = "table_name = 'items'") {
    return cluster_.Number(
        0, absl::StrCat("SELECT ", what, " FROM system_views.", view, " WHERE ", where),
        v1::CONSISTENCY_ONE);
  };
  for (const char* view : {"disk_usage", "max_partition_size", "max_sstable_size"})
    EXPECT_EQ(number("mebibytes", view), 1) << view;
  EXPECT_EQ(number("count", "local_write_latency"), 20);
  EXPECT_EQ(number("count(expires_at) + count(size_on_disk)", "snapshots"), 2);
  EXPECT_EQ(number("count(*)", "sstable_tasks"), 0);
  EXPECT_GE(number("completed_tasks", "thread_pools", "name = 'MutationStage'"), 20);
  EXPECT_EQ(number("count(size_bytes)", "caches", "name = 'rows'"), 1);
  EXPECT_THAT(RunProcess({BinaryPath("tholos"), "--host", cluster_.host(0), "cql", "-e",
                          "TRACING ON; SELECT count(*) FROM shop.items;"})
                  .output,
              HasSubstr("tombstones in the tokens"));
}

TEST_F(NodetoolTest, ChangesWhatTheNodeDoes) {
  Output({"disableautocompaction", "shop", "items"});
  EXPECT_EQ(Output({"statusautocompaction", "shop", "items"}), "not running\n");
  EXPECT_EQ(Output({"statusautocompaction", "shop"}), "partially running\n");
  Output({"enableautocompaction"});
  EXPECT_EQ(Output({"statusautocompaction"}), "running\n");

  Output({"setinterdcstreamthroughput", "-m", "2"});
  EXPECT_EQ(Output({"getstreamthroughput"}), "Current stream throughput: unlimited\n");
  Output({"setstreamthroughput", "800"});
  EXPECT_EQ(Output({"getstreamthroughput"}), "Current stream throughput: 800 Mb/s\n");
  EXPECT_EQ(Output({"getinterdcstreamthroughput"}),
            "Current inter-datacenter stream throughput: 16.7772 Mb/s\n");
  EXPECT_EQ(Output({"gettraceprobability"}), "Current trace probability: 0.0\n");
  Output({"settraceprobability", "1"});
  EXPECT_TRUE(cluster_.Execute(0, "SELECT v FROM shop.items WHERE id = 1").ok());
  Output({"settraceprobability", "0"});
  EXPECT_TRUE(Eventually(absl::Seconds(10), [this] {
    return cluster_.Number(0, "SELECT count(*) FROM system_traces.sessions", pb::CONSISTENCY_ONE) ==
           1;
  }));

  Output({"setlogginglevel", "org.apache.cassandra.db.compaction", "TRACE"});
  Output({"setlogginglevel", "ROOT", "ERROR"});
  EXPECT_THAT(Output({"getlogginglevels"}),
              AllOf(ContainsRegex("ROOT +ERROR\n"), ContainsRegex("storage +DEBUG\n")));
  EXPECT_THAT(Nodetool({"setlogginglevel", "com.example", "INFO"}).output,
              HasSubstr("the log has no part 'com.example'"));
  Output({"setlogginglevel"});
  EXPECT_THAT(Output({"getlogginglevels"}), Not(HasSubstr("storage")));
}

TEST_F(NodetoolTest, ShutsThePortOfDriversAndDrains) {
  const std::string node = cluster_.address(0);
  ASSERT_TRUE(Connects(node, 9042));
  Output({"disablebinary"});
  EXPECT_EQ(Output({"statusbinary"}), "not running\n");
  EXPECT_FALSE(Connects(node, 9042));
  EXPECT_TRUE(cluster_.Execute(0, "SELECT v FROM shop.items WHERE id = 1").ok());  // gRPC goes on
  Output({"enablebinary"});
  EXPECT_EQ(Output({"statusbinary"}), "running\n");
  EXPECT_TRUE(Connects(node, 9042));

  Output({"drain"});
  EXPECT_THAT(Output({"netstats"}), StartsWith("Mode: DRAINED\n"));
  EXPECT_EQ(Output({"statusgossip"}), "not running\n");
  EXPECT_FALSE(Connects(node, 9042));
  EXPECT_FALSE(cluster_.Execute(0, "SELECT v FROM shop.items WHERE id = 1").ok());
  EXPECT_EQ(Nodetool({"enablebinary"}).exit_code, 2);
  EXPECT_THAT(Output({"tablestats", "shop.items"}), HasSubstr("Memtable data size: 0\n"));
  EXPECT_THAT(Output({"status"}, 1), HasSubstr("\nDN  " + node));
  Output({"drain"});  // again
  for (const char* verb : {"repair", "flush", "info", "ring", "gossipinfo"}) Nodetool({verb});
  EXPECT_EQ(cluster_.Terminate(0), 0);
  cluster_.Start(0);
  ASSERT_TRUE(cluster_.WaitUp(2));
  EXPECT_EQ(cluster_.Number(0, "SELECT count(*) FROM shop.items", pb::CONSISTENCY_ALL), 20);
}

TEST_F(NodetoolTest, SaysWhatIsWrong) {
  const auto fails = [this](const std::vector<std::string>& arguments, int code,
                            const std::string& with) {
    const ProcessResult result = Nodetool(arguments);
    EXPECT_EQ(result.exit_code, code) << result.output;
    EXPECT_THAT(result.output, HasSubstr(with));
  };
  fails({"scrub", "nosuch"}, 1, "nosuch");
  fails({"nosuchverb"}, 1, "Found unexpected parameters: [nosuchverb]\nSee 'nodetool help'");
  fails({"version", "extra"}, 1, "usage: nodetool");
  fails({"status", "nosuch"}, 1, "Error: The keyspace nosuch, does not exist");
  fails({"flush", "nosuch"}, 1, "Keyspace [nosuch] does not exist.");
  fails({"compact", "shop", "nosuch"}, 1, "(shop.nosuch)");
  fails({"getendpoints", "shop", "items", "abc"}, 2, "id: ");
  fails({"getendpoints", "shop", "orders", "5"}, 2, "error: ");
  fails({"repair", "-hosts", cluster_.address(0), "shop"}, 1, "-hosts leaves out the replica");
  fails({"setstreamthroughput", "nan"}, 1, "is no number");
  fails({"settraceprobability", "2"}, 1, "between 0 and 1");

  const std::string link = cluster_.root() + "/nodetool";
  std::filesystem::create_symlink(BinaryPath("tholos"), link);
  const ProcessResult linked = RunProcess({link, "-h", cluster_.address(1), "statusbinary"});
  EXPECT_EQ(linked.output, "running\n");
  const ProcessResult through_host =
      RunProcess({BinaryPath("tholos"), "--host", cluster_.host(1), "nodetool", "-u", "cassandra",
                  "-pw", "cassandra", "statusbinary"});
  EXPECT_EQ(through_host.output, "running\n");
  EXPECT_THAT(RunProcess({link}).output, HasSubstr("tablestats"));
  EXPECT_THAT(RunProcess({BinaryPath("tholos"), "nodetool", "--help"}).output,
              HasSubstr("Cassandra's JMX port"));
  EXPECT_THAT(RunProcess({link, "status", "--help"}).output, HasSubstr("usage: nodetool"));
  cluster_.Kill(1);
  const ProcessResult nobody = Nodetool({"status"}, 1);
  EXPECT_EQ(nobody.exit_code, 1);
  EXPECT_THAT(nobody.output, HasSubstr("nodetool: Failed to connect to '" + cluster_.host(1)));
}

}  // namespace
}  // namespace tholos::cluster_test
