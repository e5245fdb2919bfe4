// Reads that name their columns, and pages that stay encoded.
#include <gtest/gtest.h>

#include "coordinator/testing/test_cluster.h"
#include "data/partition_reader.h"

namespace tholos::coordinator {
namespace {

constexpr data::ColumnId kBlobColumn = 2;

// Column 0 is small.
data::Mutation RowWithBlob(data::Timestamp timestamp, const std::string& name) {
  data::Mutation mutation = PutRow("p", "c", timestamp, name);
  data::Row& row = mutation.update.rows[0];
  row.liveness = {};
  row.cells.push_back(data::Cell::Value(kBlobColumn, timestamp, name + std::string(50'000, 'x')));
  return mutation;
}

data::ReadCommand ReadOfColumns(data::ReadCommand::Columns columns) {
  data::ReadCommand command = ReadAll("p");
  command.columns = std::move(columns);
  return command;
}

TEST(ReadColumnsTest, OtherValuesStayAtTheReplicas) {
  TestCluster cluster({.replication_factor = 1});
  ASSERT_EQ(cluster.Write(0, RowWithBlob(1, "name"), ConsistencyLevel::kOne), absl::OkStatus());
  EXPECT_EQ(Show(cluster.Read(1, ReadOfColumns({0}), ConsistencyLevel::kOne)),
            std::vector<std::string>{"p/c=name"});
  EXPECT_LT(cluster.network().traffic().at(rpc::Verb::kReadData).bytes, 1000U);
}

TEST(ReadColumnsTest, AMismatchRepairsWholeRows) {
  for (const bool seeded : {false, true}) {
    for (const data::ReadCommand& command : {ReadOfColumns({0}), ReadOfColumns({})}) {
      TestClusterOptions options;
      if (seeded) options.coordinator.faults = {"half_row_repaired"};
      TestCluster cluster(options);
      ASSERT_EQ(cluster.Write(0, RowWithBlob(1, "old"), ConsistencyLevel::kAll), absl::OkStatus());
      const data::Mutation newer = RowWithBlob(2, "new");
      cluster.Apply(2, newer);
      ASSERT_TRUE(cluster.Read(0, command, ConsistencyLevel::kAll).ok());
      for (const int node : {0, 1})
        EXPECT_EQ(cluster.ReadReplica(node, ReadAll("p")).partitions[0] == newer.update, !seeded);
    }
  }
}

TEST(ReadColumnsTest, ARowIsGoneIfEachReplicaHasDeletedTheOthersCell) {
  TestCluster cluster({.nodes = 2, .replication_factor = 2});
  ASSERT_EQ(cluster.Write(0, RowWithBlob(1, "name"), ConsistencyLevel::kAll), absl::OkStatus());
  for (const int node : {0, 1}) {
    data::Mutation deletion = RowWithBlob(2, "");
    deletion.update.rows[0].cells = {
        data::Cell::Tombstone(node == 0 ? 0 : kBlobColumn, 2, cluster.now_seconds(node))};
    cluster.Apply(node, deletion);
  }
  EXPECT_TRUE(cluster.Read(0, ReadOfColumns({}), ConsistencyLevel::kOne)->partitions.size() == 1);
  EXPECT_TRUE(cluster.Read(0, ReadOfColumns({}), ConsistencyLevel::kAll)->empty());
}

// Pieces on which replicas agree stay encoded, and the others are resolved. A page has them in one order.
TEST(EncodedPageTest, ARangeHasTheRowsOfItsDecodedForm) {
  TestCluster cluster({.nodes = 5, .even_slices = true});
  for (int k = 0; k < 60; ++k) {
    const std::string key = std::to_string(k);
    for (const char* row : {"a", "b"})
      ASSERT_EQ(cluster.Write(0, PutRow(key, row, 1, "v"), ConsistencyLevel::kAll),
                absl::OkStatus());
    if (k % 7 == 0)
      ASSERT_EQ(cluster.Write(0, DeleteRow(key, "a", 2), ConsistencyLevel::kAll), absl::OkStatus());
  }
  for (int node = 0; node < 5; ++node)
    if (cluster.HasRow(node, "3", "a")) {
      cluster.Apply(node, PutRow("3", "a", 3, "newer"));
      break;
    }
  std::vector<std::string> shown;
  data::ReadCommand command = ReadEverything();
  command.row_limit = 25;
  do {
    const auto page = cluster.Run(0, [&] {
      return cluster.coordinator(0).Read(command, {.consistency = ConsistencyLevel::kAll,
                                                   .deadline = base::Deadline::Infinite(),
                                                   .encoded = true});
    });
    ASSERT_TRUE(page.ok() && page->partitions.empty()) << page.status();
    for (data::PartitionReader rows(page->encoded, 0); rows.NextPartition();)
      while (rows.NextLiveRow())
        shown.push_back(rows.key().key + "/" + std::string(rows.clustering()) + "=" +
                        std::string(rows.cells()[0].value));
    command.after = page->next;
  } while (command.after.has_value());
  EXPECT_EQ(cluster.Metric(0, "tholos_coordinator_digest_mismatches_total"), 1);
  EXPECT_EQ(shown, Show(cluster.Read(0, ReadEverything(), ConsistencyLevel::kAll)));
}

}  // namespace
}  // namespace tholos::coordinator
