// Copies of data directories: beside their originals, after a move, and as a new cluster.
#include <deque>

#include "cluster/metadata_log.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/healing_story.h"
#include "tests/sim/year/copied_node.h"

namespace tholos::sim {
namespace {

using testing::HasSubstr;
using year::CopiedNode;

class CopiesTest : public testing::Test, public HealingStory {
 protected:
  void SetUp() override {
    ASSERT_TRUE(Create());
    Insert(1, 1, Level::kAll);
    Pass(5);
  }
  void Pass(int seconds) { simulation().RunFor(absl::Seconds(seconds)); }
  void TakeCopies(int count) {
    for (int n = 0; n < count; ++n) copies_.emplace_back(cluster(), n);
  }
  void BootCopy(CopiedNode& copy) {
    copy.Boot([this](node::NodeOptions& options) {
      options.seeds = {CopiedNode::AddressOf(0)};
      options.faults = faults_of_copies_;
      if (as_new_cluster_) options.copy_of = std::exchange(options.cluster_name, "staging");
    });
  }
  void BootCopies() {
    for (CopiedNode& copy : copies_) BootCopy(copy);
    Pass(20);
  }
  // The copies record their moves and drop the table, while they cannot reach the originals.
  void FormMajorityApart(int copies = 2) {
    TakeCopies(copies);
    for (int n = 0; n < copies; ++n) {
      for (const char* original : {"n0", "n1", "n2"})
        cluster().network().Cut(cluster().name(CopiedNode::NumberOf(n)), original);
    }
    BootCopies();
    copies_[0].Send("DROP TABLE t.rows");
    Pass(10);
    ASSERT_EQ(copies_[1].node()->cluster()->schema().FindTable("t", "rows"), nullptr);
  }
  bool IsRecorded(int copy) {
    const auto state = cluster().node(2)->cluster();
    return std::ranges::any_of(state->nodes(), [copy](const auto& each) {
      return each.second.internode == CopiedNode::AddressOf(copy);
    });
  }
  void ExpectOriginalsUnharmed() {
    EXPECT_TRUE(cluster().AllUp());
    for (int n = 0; n < 3; ++n) {
      EXPECT_FALSE(IsRecorded(n));
      EXPECT_THAT(Numbers(n, "SELECT c FROM t.rows"), testing::ElementsAre(1));
    }
  }
  static std::string FailureOf(const CopiedNode& copy) { return copy.failure().ToString(); }
  size_t CountRows(CopiedNode& copy, const std::string& select) {
    copy.Send(select);
    Pass(1);
    const auto result = copy.result().value_or(absl::DeadlineExceededError(select));
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() ? RowsOf(*result).rows.size() : 0;
  }

  std::deque<CopiedNode> copies_;
  base::SeededBugs faults_of_copies_;
  bool as_new_cluster_ = false;
};

TEST_F(CopiesTest, CopiesStopAndStayStoppedWhileTheOriginalRestarts) {
  TakeCopies(3);
  BootCopies();
  EXPECT_THAT(FailureOf(copies_[1]), HasSubstr("was found running at 10.0.0.2:7000"));
  Kill(1);
  BootCopies();
  for (const CopiedNode& copy : copies_)
    EXPECT_THAT(FailureOf(copy), HasSubstr("is a copy of a running node"));
  ASSERT_TRUE(Boot(1));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, ACopyThatCannotReachItsOriginalLearnsOfItFromAPeer) {
  TakeCopies(1);
  cluster().network().Cut("n20", "n0");
  BootCopies();
  EXPECT_THAT(FailureOf(copies_[0]), HasSubstr("is a copy"));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, ACopyWaitsOutAPauseOfItsOriginal) {
  TakeCopies(1);
  cluster().machine(0).Freeze();
  BootCopy(copies_[0]);
  Pass(8);
  EXPECT_EQ(copies_[0].node(), nullptr);
  cluster().machine(0).Thaw();
  Pass(10);
  EXPECT_THAT(FailureOf(copies_[0]), HasSubstr("is a copy"));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, PeersRefuseCopiesThatMakeNoCheck) {
  faults_of_copies_ = {"copy_keeps_running", "copies_admitted"};
  TakeCopies(2);
  BootCopies();
  copies_[0].Send("INSERT INTO t.rows (p, c) VALUES (1, 2)");
  Pass(30);
  EXPECT_TRUE(Logged(2, "its data directory is a copy of that of the node at 10.0.0.1:7000"));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, AMajorityOfCopiesStopsWhenItMeetsTheOriginal) {
  ASSERT_NO_FATAL_FAILURE(FormMajorityApart());
  cluster().network().HealAll();
  Pass(30);
  for (const CopiedNode& copy : copies_) EXPECT_THAT(FailureOf(copy), HasSubstr("is a copy"));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, AFullSetOfCopiesWarnsWhenItMeetsTheOriginal) {
  ASSERT_NO_FATAL_FAILURE(FormMajorityApart(3));
  cluster().network().HealAll();
  Pass(150);
  EXPECT_THAT(
      copies_[1].machine().log().lines(),
      testing::Contains(HasSubstr("runs as this node at its former address 10.0.0.2:7000")));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, ACopyWhoseOriginalIsDownDoesNotBringTheLogOfItsSet) {
  ASSERT_NO_FATAL_FAILURE(FormMajorityApart());
  Kill(0);
  cluster().network().HealAll();
  Pass(60);
  EXPECT_TRUE(Logged(2, "it belongs to a set of copies"));
  ASSERT_TRUE(Boot(0));
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, AfterAMoveTheOldMachineIsTheCopy) {
  cluster().network().refusals = 0;
  cluster().PowerLoss(0);
  TakeCopies(1);
  BootCopies();
  Pass(30);
  ASSERT_TRUE(IsRecorded(0));
  cluster().Boot(0);
  Pass(10);
  ASSERT_FALSE(cluster().serving(0));
  EXPECT_THAT(cluster().errors().back(), HasSubstr("was found running at 10.0.0.21:7000"));
  EXPECT_THAT(Numbers(2, "SELECT c FROM t.rows"), testing::ElementsAre(1));
}

TEST_F(CopiesTest, CopiesOfDifferentMomentsBecomeOneNewCluster) {
  cluster::MetadataLog& log = cluster().node(0)->metadata();
  // The last copy has a snapshot of the log, and the first has none.
  for (int n = 0; n < 3; ++n) {
    ASSERT_TRUE(On(0, log.Propose(cluster::SetBackups{log.metadata()->backups,
                                                      base::StrCat("schedule ", n)},
                                  base::Deadline::Infinite()))
                    .ok());
    for (int i = 0; i < 25 * n; ++i)
      ASSERT_TRUE(Execute(base::StrCat("ALTER TABLE t.rows WITH comment = '", i, "'")));
    copies_.emplace_back(cluster(), n);
  }
  BootCopies();
  as_new_cluster_ = true;
  for (int start = 0; start < 2; ++start) {
    BootCopies();
    for (const CopiedNode& copy : copies_) {
      ASSERT_NE(copy.node(), nullptr) << copy.failure();
      EXPECT_EQ(copy.node()->liveness().Snapshot()->size(), 3);
      EXPECT_EQ(copy.node()->metadata().metadata()->backups, "");
      EXPECT_EQ(copy.node()->metadata().metadata()->cluster_name, "staging");
      EXPECT_NE(copy.node()->cluster_id().Get(), log.cluster_id().Get());
    }
  }
  EXPECT_EQ(CountRows(copies_[1], "SELECT * FROM t.rows"), 1);
  copies_[0].Send("DROP TABLE t.rows");
  Pass(10);
  EXPECT_EQ(copies_[2].node()->cluster()->schema().FindTable("t", "rows"), nullptr);
  ExpectOriginalsUnharmed();
}

TEST_F(CopiesTest, ARefusedCopyKeepsATableThatTheOriginalHasDroppedSince) {
  TakeCopies(3);
  ASSERT_TRUE(Execute("DROP TABLE t.rows"));
  BootCopies();
  ASSERT_THAT(FailureOf(copies_[0]), HasSubstr("is a copy"));
  as_new_cluster_ = true;
  BootCopies();
  EXPECT_EQ(CountRows(copies_[0], "SELECT * FROM t.rows"), 1);
}

TEST_F(CopiesTest, AConversionSurvivesAPowerFailureAndShowsDriversNoOriginal) {
  for (int i = 0; i < 60; ++i)
    ASSERT_TRUE(Execute(base::StrCat("ALTER TABLE t.rows WITH comment = '", i, "'")));
  as_new_cluster_ = true;
  int interrupted = 0;
  for (int step = 1; step <= 60; ++step) {
    CopiedNode copy(cluster(), 0);
    BootCopy(copy);
    simulation().RunFor(absl::Microseconds(500) * step);
    copy.machine().PowerLoss();
    interrupted +=
        year::CopyDirectory(copy.machine().files().image(), "/data/metadata").size() > 4 ? 1 : 0;
    BootCopy(copy);
    Pass(8);
    ASSERT_NE(copy.node(), nullptr) << step << ": " << copy.failure();
    EXPECT_EQ(copy.node()->metadata().metadata()->cluster_name, "staging");
    EXPECT_EQ(CountRows(copy, "SELECT * FROM system.peers"), 0);
  }
  EXPECT_GT(interrupted, 5);
}

}  // namespace
}  // namespace tholos::sim
