// What an operator sees of a node's background jobs.
#include "backup/testing/memory_stores.h"
#include "base/job_list.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class JobStory : public CqlStory {
 public:
  JobStory() : CqlStory(3, 3, {.seed = 30}) {
    cluster().Configure([this](int, node::NodeOptions& options) {
      options.statement_statistics = true;
      options.backup.stores = &stores_;
    });
    EXPECT_TRUE(Start() && CreateTable("rows", "p bigint PRIMARY KEY, v bigint") &&
                Execute("ALTER TABLE t.rows WITH cdc = true"));
    simulation().RunFor(absl::Seconds(10));
  }
  base::JobList& jobs(int n) { return cluster().metrics(n).jobs(); }
  std::vector<std::string> Texts(const std::string& select) {
    const auto result = cluster().QueryAndWait(0, select, AtLevel(Level::kOne));
    EXPECT_TRUE(result.ok()) << result.status();
    std::vector<std::string> texts;
    const Rows rows = result.ok() ? RowsOf(*result) : Rows();
    texts.reserve(rows.rows.size());
    for (const auto& row : rows.rows) texts.push_back(row.at(0).value_or(""));
    return texts;
  }
  std::vector<std::string> Findings() {
    return Texts("SELECT subject FROM system_views.findings WHERE check_name = 'job_failing'");
  }

 private:
  backup::MemoryStores stores_{/*seed=*/1};
};

TEST(BackgroundJobs, TheDoctorNamesEachOneThatFails) {
  JobStory story;
  int tried = 0;
  for (const base::JobStatus& job : story.jobs(1).Read(story.cluster().machine(1).clock())) {
    if (job.instances == 0) continue;
    SCOPED_TRACE(job.name);
    ++tried;
    ASSERT_THAT(story.Findings(), IsEmpty());
    story.jobs(1).Inject(job.name, absl::InternalError("injected"));
    story.simulation().RunFor(absl::Seconds(1));
    EXPECT_THAT(story.Findings(), ElementsAre(job.name + " on 10.0.0.2:7000"));
    EXPECT_THAT(story.Texts("SELECT state FROM system_views.jobs WHERE name = '" + job.name + "'"),
                ElementsAre(testing::Ne("failing"), "failing", testing::Ne("failing")));
    story.jobs(1).Inject(job.name, absl::OkStatus());
    story.simulation().RunFor(absl::Seconds(11));
  }
  EXPECT_GE(tried, 40);
}

TEST(BackgroundJobs, ABatchThatCannotBeReplayedShowsAfterAMinute) {
  JobStory story;
  story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    const bool is_write = sent.verb == rpc::Verb::kWrite || sent.verb == rpc::Verb::kReplayWrite ||
                          sent.verb == rpc::Verb::kHint;
    return is_write ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  EXPECT_FALSE(story
                   .Run(0,
                        "BEGIN BATCH INSERT INTO t.rows (p) VALUES (1); INSERT INTO t.rows (p) "
                        "VALUES (2); APPLY BATCH")
                   .ok());
  story.simulation().RunFor(absl::Seconds(40));
  EXPECT_THAT(story.Findings(), IsEmpty());
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Findings(), Contains(testing::StartsWith("batchlog.replay on ")));
  EXPECT_THAT(story.Findings(), Contains(testing::StartsWith("hints.delivery on ")));
  story.cluster().network().SetFilter(nullptr);
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Findings(), IsEmpty());
}

}  // namespace
}  // namespace tholos::sim
