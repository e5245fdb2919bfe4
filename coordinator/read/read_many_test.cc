#include "rpc/verbs/read_many.h"

#include <gtest/gtest.h>

#include "base/errors.h"
#include "coordinator/testing/test_cluster.h"

namespace tholos::coordinator {
namespace {

using ShownRows = std::vector<std::string>;

class ManyKeys : public TestCluster {
 public:
  static constexpr int kKeys = 100;

  explicit ManyKeys(TestClusterOptions options = {}) : TestCluster(std::move(options)) {
    for (int k = 0; k < kKeys; ++k) {
      EXPECT_EQ(Write(0, PutRow(std::to_string(k), "c", 10, "v"), ConsistencyLevel::kAll),
                absl::OkStatus());
      reads.push_back({ReadAll(std::to_string(k))});
      EXPECT_EQ(Show(Read(0, reads.back().command, ConsistencyLevel::kAll)).size(), 1U);
    }
  }

  ReadPages ReadMany(ConsistencyLevel level = ConsistencyLevel::kQuorum) {
    return Run(0, [&] {
      return coordinator(0).ReadMany(
          reads, {.consistency = level, .deadline = sim_node(0).clock().Now() + absl::Seconds(2)});
    });
  }
  void ExpectAllRows() {
    const ReadPages pages = ReadMany();
    ASSERT_EQ(pages.size(), reads.size());
    for (int k = 0; k < kKeys; ++k)
      EXPECT_EQ(Show(pages[k]), ShownRows{std::to_string(k) + "/c=v"});
  }
  uint64_t Messages(rpc::Verb verb) {
    return network().traffic().contains(verb) ? network().traffic().at(verb).messages : 0;
  }
  uint64_t SingleMessages() {
    return Messages(rpc::Verb::kReadData) + Messages(rpc::Verb::kReadDigest);
  }

  std::vector<KeyRead> reads;
};

TEST(ReadManyTest, EachReplicaGetsOneMessage) {
  ManyKeys cluster({.nodes = 6, .even_slices = true});
  const uint64_t singles = cluster.SingleMessages();
  cluster.ExpectAllRows();
  EXPECT_EQ(cluster.SingleMessages(), singles);
  EXPECT_LE(cluster.Messages(rpc::kReadManyVerb), 2U * 5);  // with the responses
}

TEST(ReadManyTest, AMismatchIsResolvedAndRepaired) {
  for (const bool seeded : {false, true}) {
    TestClusterOptions options;
    if (seeded) options.coordinator.faults = {"batch_digests_ignored"};
    ManyKeys cluster(options);
    for (const int n : {1, 2}) cluster.Apply(n, DeleteRow("7", "c", 11));
    EXPECT_EQ(Show(cluster.ReadMany()[7]), seeded ? ShownRows{"7/c=v"} : ShownRows{});
    EXPECT_EQ(cluster.HasRow(0, "7", "c"), seeded);
  }
}

TEST(ReadManyTest, EachReadIncludesItsOwnReplicas) {
  ManyKeys cluster;
  const ring::NodeId ids[] = {TestCluster::Id(0), TestCluster::Id(1), TestCluster::Id(2)};
  for (const int n : {0, 1, 2}) {
    cluster.Apply(n, DeleteRow(std::to_string(n), "c", 11));
    cluster.reads[n].including = {&ids[n], 1};
  }
  const ReadPages pages = cluster.ReadMany();
  for (const int n : {0, 1, 2}) EXPECT_EQ(Show(pages[n]), ShownRows{});
}

TEST(ReadManyTest, SurvivesOneBadReplica) {
  for (const int n : {0, 1, 2}) {
    ManyKeys cluster;
    cluster.faults(n) = {.read_error = absl::DataLossError("corrupt")};
    cluster.ExpectAllRows();
    cluster.faults(n) = {.read_delay = absl::Seconds(5)};
    const base::MonotonicTime start = cluster.sim_node(0).clock().Now();
    cluster.ExpectAllRows();
    EXPECT_LT(cluster.sim_node(0).clock().Now() - start, absl::Milliseconds(200));
    cluster.RunFor(absl::Minutes(1));
  }
}

TEST(ReadManyTest, FailsAsSingleReadsDo) {
  ManyKeys cluster;
  const auto expect = [&](base::RequestErrorKind kind) {
    for (const auto& page : cluster.ReadMany(ConsistencyLevel::kAll))
      EXPECT_EQ(base::GetRequestError(page.status()).value_or(base::RequestError()).kind, kind)
          << page.status();
  };
  cluster.faults(1).read_error = absl::DataLossError("corrupt");
  expect(base::RequestErrorKind::kFailure);
  cluster.network().Isolate(cluster.Name(1));
  expect(base::RequestErrorKind::kTimeout);
  cluster.SetAlive({0, 2});
  expect(base::RequestErrorKind::kUnavailable);
}

TEST(ReadManyTest, ALargeRowIsNotSentAndMakesBatchesSmaller) {
  ManyKeys cluster;
  ASSERT_EQ(
      cluster.Write(0, PutRow("3", "c", 11, std::string(200'000, 'x')), ConsistencyLevel::kAll),
      absl::OkStatus());
  EXPECT_GT(cluster.ReadMany()[3]->needed, 200'000U);
  EXPECT_EQ(cluster.ReadMany().size(), Coordinator::kReadsAtOnceMin);
}

// Only node 1 has the large values, and the tombstone before one of them.
TEST(OmittedRowTest, AnEmptyRowTakesItsPlace) {
  for (const bool by_range : {false, true}) {
    TestCluster cluster;
    const std::string large(400'000, 'x');
    for (const char* key : {"p", "s"}) {
      for (const char* row : {"a", "b", "c"}) cluster.Apply(0, PutRow(key, row, 10, "v"));
    }
    cluster.Apply(1,
                  {TestCluster::kTable,
                   {.key = data::DecoratedKey::Of("p"), .deletion = {10, cluster.now_seconds(1)}}});
    cluster.Apply(1, PutRow("p", "b", 11, large));
    cluster.Apply(2, PutRow("p", "d", 11, "v"));
    cluster.Apply(1, PutStatic("s", 11, large));
    ShownRows found;
    for (data::ReadCommand command :
         by_range ? std::vector{ReadEverything()} : std::vector{ReadAll("p"), ReadAll("s")}) {
      command.row_bytes_max = command.bytes_limit = command.bytes_max = 100'000;
      do {
        const auto page = cluster.Read(0, command, ConsistencyLevel::kAll);
        ASSERT_EQ(page.status(), absl::OkStatus());
        for (const data::Partition& partition : page->partitions) {
          if (partition.static_row == data::Row()) found.push_back(partition.key.key + " omitted");
          for (const data::Row& row : partition.rows)
            found.push_back(partition.key.key + row.clustering + (row.IsEmpty() ? " omitted" : ""));
        }
        command.after = page->next;
      } while (command.after.has_value());
    }
    std::ranges::sort(found);
    EXPECT_EQ(found, (ShownRows{"pb omitted", "pd", "s omitted"}));
  }
}

}  // namespace
}  // namespace tholos::coordinator
