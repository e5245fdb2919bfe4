// Nodes join, leave, move, are replaced and given up, as an operator does it.
#include <signal.h>
#include <sys/mount.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

namespace fs = std::filesystem;
namespace pb = ::tholos::v1;
using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr int kRows = 200;

// Nodes 0 to 2 are a cluster with data, three copies of each row; 3 and 4 may come to it.
class RingTest : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.set_seeds(3);
    for (int n = 0; n < 3; ++n) cluster_.Start(n);
    ASSERT_TRUE(cluster_.WaitUp(3));
    MakeTable("copied", 3);
    WriteRows("copied", 0, kRows / 2);
    // The rest stays in memtables.
    grpc::ClientContext context;
    pb::FlushResponse flushed;
    ASSERT_TRUE(cluster_.admin(0).Flush(&context, {}, &flushed).ok());
    WriteRows("copied", kRows / 2, kRows);
  }

  void MakeTable(const std::string& keyspace, int copies) {
    for (const std::string& statement :
         {absl::StrCat("CREATE KEYSPACE ", keyspace,
                       " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': ",
                       copies, "}"),
          absl::StrCat("CREATE TABLE ", keyspace, ".rows (k int PRIMARY KEY, v text)")}) {
      const grpc::Status made = cluster_.Execute(0, statement);
      ASSERT_TRUE(made.ok()) << statement << ": " << made.error_message();
    }
  }
  void WriteRows(const std::string& keyspace, int begin, int end) {
    for (int k = begin; k < end; ++k) {
      const grpc::Status written = cluster_.Execute(
          0, absl::StrCat("INSERT INTO ", keyspace, ".rows (k, v) VALUES (", k, ", 'here')"));
      ASSERT_TRUE(written.ok()) << written.error_message();
    }
  }

  ProcessResult Tholos(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {BinaryPath("tholos"), "--host", cluster_.host(0)});
    return RunProcess(arguments);
  }
  ProcessResult Nodetool(int n, std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(),
                     {BinaryPath("tholos"), "nodetool", "-h", cluster_.address(n), "-p", "7199"});
    return RunProcess(arguments);
  }
  void Refuses(const std::vector<std::string>& arguments, const std::string& why) {
    const ProcessResult result = Tholos(arguments);
    EXPECT_EQ(result.exit_code, 1) << result.output;
    EXPECT_THAT(result.output, HasSubstr(why));
  }

  void StartReplacing(int n, int dead, bool forced = false) {
    std::vector<std::string> arguments = {"--shards", "2", "--replace", cluster_.address(dead)};
    if (forced) arguments.insert(arguments.end(), {"--set", "replace_forced=true"});
    cluster_.set_extra_arguments(std::move(arguments));
    cluster_.Start(n);
    cluster_.set_extra_arguments({});
  }
  void Wipe(int n) {
    fs::remove_all(cluster_.directory(n));
    fs::create_directories(cluster_.directory(n));
  }
  // The nodes see each other, and none is joining or leaving any more.
  bool Settled(int nodes) {
    return cluster_.WaitUp(nodes) && Eventually(absl::Seconds(30), [this] {
             return Tholos({"tasks"}).output.starts_with("no change of the ring is under way\n");
           });
  }

  std::string LogsOfTheFirst() const {
    return cluster_.LogOf(0) + cluster_.LogOf(1) + cluster_.LogOf(2);
  }

  // By node 0, which is asked.
  bool SeenDead(int n) {
    return Eventually(absl::Seconds(30), [this, n] {
      return Tholos({"remove", cluster_.address(n), "--plan"}).exit_code == 0;
    });
  }

  bool Keeps(int n, int k) {
    pb::GetReplicasRequest request;
    request.set_keyspace("copied");
    request.set_table("rows");
    request.set_key(std::to_string(k));
    grpc::ClientContext context;
    pb::GetReplicasResponse replicas;
    EXPECT_TRUE(cluster_.admin(n).GetReplicas(&context, request, &replicas).ok());
    const std::string address = absl::StrCat(cluster_.address(n), ":7000");
    return std::count(replicas.addresses().begin(), replicas.addresses().end(), address) == 1;
  }
  // Node n lacks nothing of what it must keep, while the others cannot help it. Returns how much that is.
  int CheckOwnRows(int n) {
    for (int other = 0; other < 5; ++other)
      if (other != n && cluster_.running(other)) cluster_.Signal(other, SIGSTOP);
    int kept = 0, missing = 0;
    for (int k = 0; k < kRows; ++k) {
      if (!Keeps(n, k)) continue;
      ++kept;
      pb::ExecuteResponse row;
      const grpc::Status read =
          cluster_.Execute(n, absl::StrCat("SELECT v FROM copied.rows WHERE k = ", k),
                           pb::CONSISTENCY_ONE, &row, absl::Seconds(2));
      missing += read.ok() && row.rows().rows_size() == 1 ? 0 : 1;
    }
    for (int other = 0; other < 5; ++other)
      if (other != n && cluster_.running(other)) cluster_.Signal(other, SIGCONT);
    EXPECT_EQ(missing, 0) << "of " << kept << " rows that node " << n << " keeps";
    return kept;
  }
  int64_t RowsAtAll(const std::string& keyspace) {
    return cluster_.Number(0, absl::StrCat("SELECT count(*) FROM ", keyspace, ".rows"),
                           pb::CONSISTENCY_ALL);
  }

  ProcessCluster cluster_{5};
};

TEST_F(RingTest, NodesJoinAndLeave) {
  cluster_.Start(3);
  cluster_.Start(4);
  ASSERT_TRUE(Settled(5));
  EXPECT_THAT(LogsOfTheFirst(), HasSubstr(absl::StrCat("nodes ", cluster_.address(3), ":7000, ",
                                                       cluster_.address(4), ":7000 join: done")));
  for (const int n : {3, 4}) {
    EXPECT_GT(CheckOwnRows(n), kRows / 3);
    ASSERT_TRUE(cluster_.WaitUp(5));
  }

  const std::string ring = Tholos({"ring"}).output;
  const ProcessResult plan = Tholos({"decommission", cluster_.address(3), "--plan"});
  EXPECT_EQ(plan.exit_code, 0);
  EXPECT_THAT(plan.output, AllOf(HasSubstr(cluster_.address(0)), HasSubstr("copied")));
  EXPECT_EQ(Tholos({"ring"}).output, ring);
  EXPECT_THAT(Tholos({"tasks"}).output,
              testing::StartsWith("no change of the ring is under way\n"));

  const ProcessResult left = Tholos({"decommission", cluster_.address(3)});
  EXPECT_EQ(left.exit_code, 0) << left.output;
  EXPECT_THAT(left.output, EndsWith("done\n"));
  EXPECT_EQ(cluster_.AwaitEnd(3), 0);
  const ProcessResult too = Nodetool(4, {"decommission"});
  EXPECT_EQ(too.exit_code, 0) << too.output;
  EXPECT_EQ(cluster_.AwaitEnd(4), 0);
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(RowsAtAll("copied"), kRows);
  EXPECT_EQ(CheckOwnRows(2), kRows);
  ASSERT_TRUE(cluster_.WaitUp(3));

  cluster_.Start(3);
  EXPECT_EQ(cluster_.AwaitEnd(3), 1);
  EXPECT_THAT(cluster_.LogOf(3), HasSubstr("this node has left the cluster. To join it again, "
                                           "start with an empty directory instead of " +
                                           cluster_.directory(3)));
}

TEST_F(RingTest, WhatIsPlannedChangesNothing) {
  const std::string ring = Tholos({"ring"}).output;
  const auto plan = [this](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "plan");
    const ProcessResult result = Tholos(arguments);
    EXPECT_EQ(result.exit_code, 0) << result.output;
    return result.output;
  };
  EXPECT_THAT(plan({"join", "--nodes", "2"}),
              AllOf(HasSubstr("new1:7000"), HasSubstr("new2:7000"), HasSubstr("copied")));
  const std::string replaced = plan({"replace", cluster_.address(2)});
  EXPECT_THAT(replaced, AllOf(HasSubstr(cluster_.address(0) + ":7000"), HasSubstr("100.0%")));
  const size_t streams_end = replaced.find("are streamed.");
  ASSERT_NE(streams_end, std::string::npos) << replaced;
  EXPECT_THAT(replaced.substr(0, streams_end),
              testing::Not(HasSubstr(cluster_.address(2) + ":7000")));
  EXPECT_THAT(replaced.substr(streams_end), HasSubstr(cluster_.address(2) + ":7000"));
  EXPECT_THAT(plan({"replication", "copied", "1"}), HasSubstr("copied"));
  EXPECT_EQ(plan({"replication", "copied", "datacenter1=3"}), "no data moves\n");
  Refuses({"plan", "replication", "nothing", "1"}, "there is no keyspace nothing");
  Refuses({"plan", "replication", "copied", "elsewhere=1"}, "elsewhere");
  Refuses({"plan", "join", "--nodes", "1000"}, "at most 100 new nodes");
  EXPECT_EQ(Tholos({"ring"}).output, ring);
  EXPECT_THAT(Tholos({"tasks"}).output,
              testing::StartsWith("no change of the ring is under way\n"));
}

TEST_F(RingTest, ANodeMovesAndTheRingIsEvenedOutAgain) {
  MakeTable("single", 1);
  WriteRows("single", 0, kRows);
  const auto spread = [this] {
    grpc::ClientContext context;
    pb::GetStatusRequest request;
    request.set_keyspace("single");
    pb::GetStatusResponse status;
    EXPECT_TRUE(cluster_.admin(0).GetStatus(&context, request, &status).ok());
    const auto [least, most] =
        std::ranges::minmax_element(status.nodes(), {}, &pb::NodeStatus::owns);
    return most->owns() / least->owns() - 1;
  };
  EXPECT_EQ(Tholos({"balance"}).output, "no data moves\n");
  const std::string node = cluster_.address(2);
  Refuses({"move", node, "--tokens", "-5"}, "has 16 tokens, and would have 1");
  // All in one half of the ring.
  std::vector<int64_t> tokens;
  for (int64_t i = 1; i <= 16; ++i) tokens.push_back(-i * (int64_t{1} << 59) + 12345);
  const std::string list = absl::StrJoin(tokens, ",");
  EXPECT_THAT(Tholos({"move", node, "--tokens", list, "--plan"}).output, HasSubstr("single"));

  // It waits for a node that is down, shows so, and is cancelled.
  cluster_.Kill(1);
  EXPECT_EQ(Tholos({"move", node, "--tokens", list, "--no-wait"}).exit_code, 0);
  EXPECT_THAT(Tholos({"status"}).output,
              AllOf(HasSubstr("UM  " + node), HasSubstr("moves to other tokens")));
  EXPECT_EQ(Tholos({"cancel", node}).exit_code, 0);
  cluster_.Start(1);
  ASSERT_TRUE(Settled(3));
  EXPECT_LT(spread(), 0.01);

  const ProcessResult moved = Nodetool(2, {"move", "--", "\\" + list});
  EXPECT_EQ(moved.exit_code, 0) << moved.output;
  ASSERT_TRUE(Settled(3));
  EXPECT_THAT(Tholos({"ring"}).output, HasSubstr(absl::StrCat(tokens[3])));
  EXPECT_GT(spread(), 0.1);
  EXPECT_EQ(RowsAtAll("single"), kRows);

  // The share that was set by hand stays until the node gets its old weight back.
  EXPECT_EQ(Tholos({"balance"}).exit_code, 0);
  ASSERT_TRUE(Settled(3));
  EXPECT_GT(spread(), 0.1);
  EXPECT_THAT(Tholos({"weight", node, "1"}).output, EndsWith("done\n"));
  ASSERT_TRUE(Settled(3));
  EXPECT_LE(spread(), 0.05);
  EXPECT_EQ(RowsAtAll("single"), kRows);
}

TEST_F(RingTest, ADeadNodeIsReplacedAtAnotherAddressAndAtItsOwn) {
  cluster_.Kill(2);
  StartReplacing(3, 2);
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(CheckOwnRows(3), kRows);
  ASSERT_TRUE(cluster_.WaitUp(3));

  // The one that was replaced comes back.
  cluster_.Start(2);
  EXPECT_EQ(cluster_.AwaitEnd(2), 0);
  EXPECT_THAT(cluster_.LogOf(2), HasSubstr("this node has left the cluster"));

  cluster_.Kill(1);
  Wipe(1);
  cluster_.Start(1);
  EXPECT_EQ(cluster_.AwaitEnd(1), 1);
  EXPECT_THAT(cluster_.LogOf(1), HasSubstr("--replace " + cluster_.address(1)))
      << "what to do is said";
  StartReplacing(1, 1);
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(CheckOwnRows(1), kRows);
  ASSERT_TRUE(cluster_.WaitUp(3));
  EXPECT_EQ(RowsAtAll("copied"), kRows);
}

// A part of a keyspace with one copy is away with its node.
TEST_F(RingTest, AJoinThatWaitsIsCancelled) {
  MakeTable("single", 1);
  WriteRows("single", 0, kRows);
  cluster_.Kill(2);
  cluster_.Start(3);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [this] {
    return Tholos({"tasks"}).output.find(
               "waits: of the nodes that have data of keyspace single "
               "only 0 can be reached") != std::string::npos;
  })) << Tholos({"tasks"}).output;
  Refuses({"decommission", cluster_.address(1), "--plan"},
          "another change of the ring is under way");
  EXPECT_EQ(Tholos({"cancel"}).output, "cancelled: all is as it was before\n");
  EXPECT_EQ(cluster_.AwaitEnd(3), 1);
  EXPECT_THAT(cluster_.LogOf(3), HasSubstr("this node was not let in"));
  Refuses({"cancel"}, "no change of the ring is under way");
  cluster_.Start(2);
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(RowsAtAll("single"), kRows);
  EXPECT_EQ(RowsAtAll("copied"), kRows);

  // What nobody else has is given up, and nothing else.
  cluster_.Kill(2);
  StartReplacing(4, 2, /*forced=*/true);
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(CheckOwnRows(4), kRows);
  ASSERT_TRUE(cluster_.WaitUp(3));
  EXPECT_LT(RowsAtAll("single"), kRows);
}

// Two join, and wait for a node that is down. One of them will not be back.
TEST_F(RingTest, OneOfThoseThatJoinTogetherIsGivenUp) {
  MakeTable("single", 1);
  WriteRows("single", 0, kRows);
  cluster_.Kill(2);
  cluster_.Start(3);
  cluster_.Start(4);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [this] {
    const std::string tasks = Tholos({"tasks"}).output;
    return tasks.find(" join\n") != std::string::npos &&
           tasks.find("waits: of the nodes") != std::string::npos;
  })) << Tholos({"tasks"}).output;
  cluster_.Kill(4);
  Refuses({"cancel", cluster_.address(1)}, "neither joins nor leaves");
  const ProcessResult given_up = Tholos({"cancel", cluster_.address(4)});
  EXPECT_EQ(given_up.output, absl::StrCat("cancelled for ", cluster_.address(4),
                                          "; the changes of other nodes continue\n"));
  EXPECT_THAT(Tholos({"tasks"}).output,
              HasSubstr(absl::StrCat("node ", cluster_.address(3), ":7000 joins\n")));
  // Who wants to leave meanwhile waits.
  EXPECT_THAT(Tholos({"decommission", cluster_.address(1), "--no-wait"}).output,
              HasSubstr("it waits for its turn"));
  Refuses({"decommission", cluster_.address(1)}, "is already leaving");
  EXPECT_THAT(Tholos({"tasks"}).output,
              HasSubstr(absl::StrCat(cluster_.address(1), ":7000  waits: its turn\n")));
  EXPECT_EQ(Tholos({"cancel", cluster_.address(1)}).exit_code, 0);
  cluster_.Start(2);
  ASSERT_TRUE(Settled(4)) << Tholos({"tasks"}).output;
  EXPECT_GT(CheckOwnRows(3), kRows / 3);
  ASSERT_TRUE(cluster_.WaitUp(4));
  EXPECT_EQ(RowsAtAll("single"), kRows);
  EXPECT_EQ(RowsAtAll("copied"), kRows);
}

TEST_F(RingTest, ADiskWithoutRoomStopsAJoinBeforeItBegins) {
  const std::string directory = cluster_.directory(3);
  if (mount("tmpfs", directory.c_str(), "tmpfs", 0, "size=48m") != 0)
    GTEST_SKIP() << "cannot mount a small file system here";
  const std::string megabyte(1'000'000, 'v');
  for (int k = 0; k < 100; ++k) {
    const grpc::Status written = cluster_.Execute(
        0, absl::StrCat("INSERT INTO copied.rows (k, v) VALUES (", k, ", '", megabyte, "')"));
    ASSERT_TRUE(written.ok()) << written.error_message();
  }
  cluster_.set_extra_arguments({"--shards", "1"});
  cluster_.Start(3);
  std::string tasks;
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    tasks = Tholos({"tasks"}).output;
    return tasks.find("MiB are to come, and the disk has room for") != std::string::npos;
  })) << tasks;
  int incoming = 0;
  for (const auto& file : fs::recursive_directory_iterator(directory))
    incoming += file.path().string().find("/incoming/") != std::string::npos ? 1 : 0;
  EXPECT_EQ(incoming, 0);

  // With more room it goes on by itself.
  ASSERT_EQ(mount("tmpfs", directory.c_str(), "tmpfs", MS_REMOUNT, "size=900m"), 0);
  EXPECT_TRUE(Settled(4)) << Tholos({"tasks"}).output;
  cluster_.Kill(3);
  umount2(directory.c_str(), MNT_DETACH);
}

TEST_F(RingTest, AReplacementIsForcedAfterItHasBegun) {
  MakeTable("single", 1);
  cluster_.Kill(2);
  StartReplacing(3, 2);
  const std::string command =
      absl::StrCat("`tholos remove ", cluster_.address(2), ":7000 --force`");
  ASSERT_TRUE(Eventually(absl::Seconds(30), [&] {
    return Tholos({"tasks"}).output.find(command) != std::string::npos;
  })) << Tholos({"tasks"}).output;
  cluster_.Kill(3);
  StartReplacing(3, 2, /*forced=*/true);
  ASSERT_TRUE(Settled(3)) << Tholos({"tasks"}).output;
  EXPECT_EQ(CheckOwnRows(3), kRows);
}

TEST_F(RingTest, OneCommandEndsARemovalThatWaitsForASecondDeadNode) {
  cluster_.Start(3);
  cluster_.Start(4);
  ASSERT_TRUE(Settled(5));
  ASSERT_TRUE(Eventually(absl::Seconds(30), [this] {
    const std::string voters = Tholos({"metadata"}).output;
    return voters.find(cluster_.address(3)) != std::string::npos &&
           voters.find(cluster_.address(4)) != std::string::npos;
  }));
  cluster_.Kill(3);
  cluster_.Kill(4);
  ASSERT_TRUE(SeenDead(3) && SeenDead(4));
  const std::string first = cluster_.address(3) + ":7000", second = cluster_.address(4) + ":7000";
  EXPECT_EQ(Tholos({"remove", first, "--no-wait"}).exit_code, 0);
  const std::string command = absl::StrCat("`tholos remove ", first, " ", second, " --force`");
  ASSERT_TRUE(Eventually(absl::Seconds(30), [&] {
    return Tholos({"tasks"}).output.find(command) != std::string::npos;
  })) << Tholos({"tasks"}).output;
  Refuses({"remove", first, "10.9.8.7"}, "there is no node 10.9.8.7 in this cluster");
  const ProcessResult removed = Tholos({"remove", first, second, "--force"});
  EXPECT_EQ(removed.exit_code, 0) << removed.output;
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(RowsAtAll("copied"), kRows);
}

TEST_F(RingTest, ADeadNodeIsGivenUp) {
  MakeTable("single", 1);
  cluster_.Start(3);
  ASSERT_TRUE(Settled(4));
  const std::string node = cluster_.address(3);
  Refuses({"remove", node}, absl::StrCat("node ", node, ":7000 is alive"));
  Refuses({"remove", "10.9.8.7"}, "there is no node 10.9.8.7 in this cluster");
  Refuses({"decommission", "somebody"}, "there is no node somebody in this cluster");
  cluster_.Kill(3);
  ASSERT_TRUE(SeenDead(3));
  Refuses({"decommission", node}, absl::StrCat("node ", node, ":7000 cannot be reached"));

  // What nobody else has is waited for.
  EXPECT_EQ(Nodetool(0, {"removenode", "status"}).output,
            "RemovalStatus: No token removals in process.\n");
  const ProcessResult nothing = Nodetool(0, {"removenode", "force"});
  EXPECT_EQ(nothing.exit_code, 2);
  EXPECT_THAT(nothing.output, HasSubstr("call 'removenode' first"));
  EXPECT_EQ(Tholos({"remove", node, "--no-wait"}).exit_code, 0);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [this] {
    return Nodetool(0, {"netstats"}).output.find("Waiting: of the nodes") != std::string::npos;
  }));
  EXPECT_THAT(Nodetool(0, {"removenode", "status"}).output,
              HasSubstr("Waiting for replication confirmation from [/"));
  const ProcessResult forced = Nodetool(0, {"removenode", "force"});
  EXPECT_EQ(forced.exit_code, 0) << forced.output;
  ASSERT_TRUE(Settled(3));
  EXPECT_EQ(CheckOwnRows(1), kRows);
  ASSERT_TRUE(cluster_.WaitUp(3));
  Refuses({"decommission", cluster_.address(1)}, "fewer nodes than keyspace copied has replicas");
}

}  // namespace
}  // namespace tholos::cluster_test
