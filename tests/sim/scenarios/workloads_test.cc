// Roles that share a cluster: who waits for whom, and how reads are ended.
#include <optional>
#include <string>

#include "base/async/scheduler.h"
#include "gmock/gmock.h"
#include "rpc/verbs/statements.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

// Partition 0 of t.events has the rows 0 to 599.
class SharedCluster : public CqlStory {
 public:
  static constexpr char kScan[] = "SELECT count(*) FROM t.events WHERE c >= 0 ALLOW FILTERING";

  explicit SharedCluster(int nodes, RunOptions options = {.seed = 3})
      : CqlStory(nodes, nodes, std::move(options)) {
    EXPECT_TRUE(Start());
    EXPECT_TRUE(
        Run(0, "CREATE TABLE t.events (p bigint, c bigint, v text, PRIMARY KEY (p, c))").ok());
    std::string batch = "BEGIN UNLOGGED BATCH ";
    for (int c = 0; c < 600; ++c)
      base::StrAppend(&batch, "INSERT INTO t.events (p, c, v) VALUES (0, ", c, ", 'x');");
    EXPECT_TRUE(Run(0, batch + " APPLY BATCH", Level::kAll).ok());
  }

  void Begin(const std::string& role, const std::string& statement, SimCluster::Done done,
             cql::ResultReceiver* receiver = nullptr) {
    cql::QueryOptions options = AtLevel(Level::kAll);
    options.who = cql::auth::Identity::Role(role);
    options.receiver = receiver;
    cluster().Query(0, statement, std::move(options), absl::Seconds(100), std::move(done));
  }

  // Each of its rounds takes most of a second.
  void BeginSlowScan(cql::ResultReceiver* receiver = nullptr) {
    cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return absl::Milliseconds(rpc::ClassOf(sent.verb) == rpc::VerbClass::kBulk &&
                                        sent.verb != rpc::kStatementsVerb
                                    ? 400
                                    : 0);
    });
    std::string select = "SELECT count(*) FROM t.events WHERE c >= 0 AND p IN (0";
    for (int p = 1; p < 1500; ++p) base::StrAppend(&select, ", ", p);
    Begin(
        "reports", select + ")", [this](const auto& result) { scan = result.status(); }, receiver);
    simulation().RunFor(absl::Milliseconds(300));
  }

  Rows Running(int n) {
    const auto result =
        cluster().QueryAndWait(n, "SELECT id, role, query FROM system_views.running_statements");
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() ? RowsOf(*result) : Rows();
  }

  std::optional<absl::Status> scan;
};

// Simulated work takes no time, so the wait is counted in the scans that end first.
TEST(Workloads, AShortReadPassesTheScansOfAnyRole) {
  for (const char* role : {"web", "reports"}) {
    SharedCluster story(1);
    int scans = 0;
    int scans_before = -1;
    for (int i = 0; i < 200; ++i) {
      story.Begin("reports", SharedCluster::kScan, [&](const auto& result) {
        ASSERT_TRUE(result.ok()) << result.status();
        EXPECT_EQ(BigintAt(RowsOf(*result), 0, 0), 600);
        if (++scans == 1)
          story.Begin(role, "SELECT v FROM t.events WHERE p = 0 AND c = 1",
                      [&](const auto&) { scans_before = scans; });
      });
    }
    story.simulation().RunFor(absl::Seconds(1));
    EXPECT_EQ(scans, 200);
    EXPECT_THAT(scans_before, testing::AllOf(testing::Ge(1), testing::Le(10))) << role;
  }
}

bool CancelledScanEndsSoon(const char* bug) {
  SharedCluster story(3, {.seed = 3, .faults = {bug}});
  story.BeginSlowScan();
  const Rows running = story.Running(1);
  EXPECT_EQ(running.rows.size(), 1);
  EXPECT_EQ(TextAt(running, 0, 1), "reports");
  EXPECT_THAT(TextAt(running, 0, 2), testing::HasSubstr("c >= ?"));
  const std::string id = TextAt(running, 0, 0);
  EXPECT_THAT(story.Numbers(2, "CANCEL STATEMENT '" + id + "'"), testing::ElementsAre(1));
  story.simulation().RunFor(absl::Seconds(1));
  const bool has_ended = story.scan.has_value();
  for (int n = 0; n < 3; ++n) {
    base::Scheduler* scheduler = story.cluster().machine(n).executor().shard(0).scheduler();
    EXPECT_EQ(scheduler->statements().IsCancelled(std::stoull(id, nullptr, 16)), has_ended);
  }
  story.simulation().RunFor(absl::Seconds(60));
  EXPECT_TRUE(absl::IsInvalidArgument(story.scan.value_or(absl::OkStatus())));
  EXPECT_TRUE(story.Running(0).rows.empty());
  return has_ended;
}

TEST(Workloads, AReadIsCancelledThroughAnyNode) {
  EXPECT_TRUE(CancelledScanEndsSoon(""));
  EXPECT_FALSE(CancelledScanEndsSoon("cancelled_read_goes_on"));
}

TEST(Workloads, AScanIsCancelledBetweenItsPages) {
  SharedCluster story(3);
  story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    return absl::Milliseconds(sent.verb == rpc::kStatementsVerb ? 0 : 100);
  });
  // Reads a page through node n, and returns the id under which it is listed meanwhile.
  const auto read_page = [&story](int n, std::string* state) {
    cql::QueryOptions options = AtLevel(coordinator::ConsistencyLevel::kAll);
    options.who = cql::auth::Identity::Role("reports");
    options.page_size = 10;
    options.paging_state = *state;
    story.cluster().Query(n, "SELECT c FROM t.events WHERE p = 0", std::move(options),
                          absl::Seconds(100), [&](const auto& result) {
                            story.scan = result.status();
                            if (result.ok())
                              *state = std::get<cql::RowsResult>(result->result).paging_state;
                          });
    story.simulation().RunFor(absl::Milliseconds(20));
    const Rows running = story.Running(0);
    story.simulation().RunFor(absl::Seconds(2));
    return running.rows.empty() ? "" : TextAt(running, 0, 0);
  };
  std::string state;
  std::string of_twin;
  const std::string id = read_page(0, &state);
  EXPECT_EQ(read_page(1, &state), id);
  const std::string twin = read_page(1, &of_twin);
  EXPECT_NE(twin, id);
  EXPECT_THAT(story.Numbers(0, "CANCEL STATEMENT '" + id + "'"), testing::ElementsAre(1));
  EXPECT_EQ(read_page(2, &state), "");
  EXPECT_THAT(story.scan.value_or(absl::OkStatus()).message(), testing::HasSubstr("cancelled"));
  EXPECT_EQ(read_page(2, &of_twin), twin);
  EXPECT_EQ(story.scan, absl::OkStatus());
}

TEST(Workloads, AClientThatLeavesEndsItsReadAndNotItsWrite) {
  struct Gone final : cql::ResultReceiver {
    absl::Status Reserve(size_t /*bytes*/) override { return absl::OkStatus(); }
    bool IsGone() const override { return true; }
  } gone;
  SharedCluster story(3);
  story.BeginSlowScan(&gone);
  absl::Status write = absl::UnknownError("it has not ended");
  story.Begin(
      "web", "INSERT INTO t.events (p, c) VALUES (1, 1)",
      [&](const auto& result) { write = result.status(); }, &gone);
  story.simulation().RunFor(absl::Milliseconds(100));
  EXPECT_THAT(story.Numbers(1, "CANCEL STATEMENTS OF web"), testing::ElementsAre(0));
  story.simulation().RunFor(absl::Seconds(1));
  EXPECT_TRUE(absl::IsInvalidArgument(story.scan.value_or(absl::OkStatus())));
  EXPECT_TRUE(write.ok()) << write;
}

TEST(Workloads, APageThatIsTakenInSlicesHasEachRowOnce) {
  SharedCluster story(1);
  for (int p = 1; p < 8; ++p) {
    std::string batch = "BEGIN UNLOGGED BATCH ";
    for (int c = 0; c < 512; ++c)
      base::StrAppend(&batch, "INSERT INTO t.events (p, c) VALUES (", p, ", ", c, ");");
    ASSERT_TRUE(story.Run(0, batch + " APPLY BATCH").ok());
  }
  for (const uint64_t limit : {128, 300, 1000}) {
    std::vector<uint64_t> expected;
    for (const uint64_t p : story.Numbers(0, "SELECT DISTINCT p FROM t.events"))
      for (uint64_t c = 0; c < std::min<uint64_t>(limit, p == 0 ? 600 : 512); ++c)
        expected.push_back((1000 * p) + c);
    EXPECT_EQ(story.Numbers(
                  0, base::StrCat("SELECT p * 1000 + c FROM t.events PER PARTITION LIMIT ", limit)),
              expected);
  }
}

}  // namespace
}  // namespace tholos::sim
