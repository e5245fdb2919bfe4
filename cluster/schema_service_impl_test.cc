#include "cluster/schema_service_impl.h"

#include <algorithm>

#include "base/errors.h"
#include "cluster/testing_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

using base::sim::SeedFromEnvironment;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// `count` nodes that have agreed.
std::unique_ptr<TestingCluster> Booted(int count, uint64_t seed = SeedFromEnvironment()) {
  auto cluster = std::make_unique<TestingCluster>(seed);
  for (int n = 1; n <= count; ++n) cluster->Boot(n);
  EXPECT_LE(cluster->Agree(static_cast<size_t>(count)), absl::Minutes(1)) << "seed " << seed;
  return cluster;
}

bool HasTable(TestingCluster& cluster, int n, const std::string& name) {
  return cluster[n].holder.Get()->schema().FindTable("ks", name) != nullptr &&
         cluster[n].installed->FindTable("ks", name) != nullptr;
}

TEST(SchemaService, AChangeIsInForceEverywhereWhenItReturns) {
  auto cluster = Booted(3);
  const uint64_t epoch = (*cluster)[2].holder.Get()->epoch();
  EXPECT_TRUE(cluster->Change(1, CreateKeyspace("ks", 3)).ok());
  EXPECT_TRUE(cluster->Change(2, CreateTable("ks", "t", 1)).ok());
  for (int n = 1; n <= 3; ++n) EXPECT_TRUE(HasTable(*cluster, n, "t")) << n;
  EXPECT_GE((*cluster)[2].holder.Get()->epoch(), epoch + 2);
}

// Drivers ask any node what schema the others have, and wait while they differ.
TEST(SchemaService, EveryNodeSeesTheAgreementWhenAChangeReturns) {
  auto cluster = Booted(5);
  for (int change = 1; change <= 5; ++change) {
    ASSERT_TRUE(cluster->Change(change, CreateKeyspace(base::StrCat("ks", change))).ok());
    for (int n = 1; n <= 5; ++n) {
      const ring::ClusterState::Ptr state = (*cluster)[n].holder.Get();
      for (const auto& [id, node] : state->nodes()) {
        EXPECT_EQ(node.schema_digest, state->schema().digest())
            << "change " << change << ", " << node.internode.ToString() << " as seen by n" << n;
      }
    }
  }
}

TEST(SchemaService, ErrorsOfTheChangeAreReturnedAsTheyAre) {
  auto cluster = Booted(1);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
  const auto error = base::GetRequestError(cluster->Change(1, CreateKeyspace("ks")));
  ASSERT_TRUE(error.has_value());
  EXPECT_EQ(error->kind, base::RequestErrorKind::kAlreadyExists);
}

TEST(SchemaService, AChangeThatIsTooLargeIsRefusedAtOnce) {
  auto cluster = Booted(1);
  const base::MonotonicTime begin = cluster->simulation.now();
  const absl::Status changed = cluster->Change(1, [](const data::Schema& schema, int64_t now) {
    data::KeyspaceSchema keyspace{"ks", {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}};
    keyspace.replication["more"] = std::string(raft::kEntryBytesMax, 'x');
    return schema.WithKeyspace(std::move(keyspace), now);
  });
  EXPECT_TRUE(absl::IsInvalidArgument(changed)) << changed.code();
  EXPECT_THAT(std::string(changed.message().substr(0, 200)), HasSubstr("bytes"));
  EXPECT_LT(cluster->simulation.now() - begin, absl::Seconds(1));
}

TEST(SchemaService, SurvivesAPowerLoss) {
  auto cluster = Booted(3);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
  ASSERT_TRUE(cluster->Change(1, CreateTable("ks", "t", 1)).ok());
  for (int n = 1; n <= 3; ++n) cluster->Kill(n, /*power_loss=*/true);
  for (int n = 1; n <= 3; ++n) cluster->Boot(n);
  ASSERT_LE(cluster->Agree(3), absl::Minutes(1));
  for (int n = 1; n <= 3; ++n) EXPECT_TRUE(HasTable(*cluster, n, "t")) << n;
}

TEST(SchemaService, ANodeThatWasDownCatchesUp) {
  auto cluster = Booted(3);
  cluster->Stop(3);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok()) << "only live nodes are waited for";
  ASSERT_TRUE(cluster->Change(1, CreateTable("ks", "t", 1)).ok());
  cluster->Boot(3);
  EXPECT_LE(cluster->Agree(3), absl::Seconds(5));
  EXPECT_TRUE(HasTable(*cluster, 3, "t"));
}

TEST(SchemaService, AnUnreachableNodeMakesATimeoutThatSaysWhatHolds) {
  auto cluster = Booted(3);
  cluster->network.Cut("n1", "n3");
  const absl::Status status = cluster->Change(1, CreateKeyspace("ks"), absl::Seconds(2));
  const auto error = base::GetRequestError(status);
  ASSERT_TRUE(error.has_value()) << status;
  EXPECT_EQ(error->kind, base::RequestErrorKind::kTimeout);
  EXPECT_THAT(status.ToString(), HasSubstr("at 1 of 2 other live nodes"));
  // By way of n2.
  EXPECT_EQ(cluster->simulation.RunUntil(
                [&] { return (*cluster)[3].installed->FindKeyspace("ks") != nullptr; },
                absl::Seconds(20)),
            base::sim::Simulation::Outcome::kReached);
}

// Nodes that are cut off go on with the old schema: by themselves only if they are a quorum somewhere.
TEST(SchemaService, WarnsOfAQuorumThatIsAway) {
  auto cluster = Booted(5);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks", 3)).ok());
  EXPECT_THAT((*cluster)[1].warnings, IsEmpty());
  const auto kill = [&](int n) {
    cluster->Kill(n);
    const auto found = [&] {
      return (*cluster)[1].liveness.Snapshot()->size() == cluster->processes.size();
    };
    cluster->simulation.RunUntil(found, absl::Minutes(1));
  };
  kill(5);
  ASSERT_TRUE(cluster->Change(1, CreateTable("ks", "t", 1)).ok());
  EXPECT_THAT((*cluster)[1].warnings, IsEmpty()) << "one of three replicas";
  kill(4);
  ASSERT_TRUE(cluster->Change(1, CreateTable("ks", "u", 2)).ok());
  EXPECT_THAT((*cluster)[1].warnings, ElementsAre(HasSubstr("parts of keyspace ks")));
}

TEST(SchemaService, WhatCannotBeInstalledIsSaidAndTriedAgain) {
  auto cluster = Booted(1);
  (*cluster)[1].install_error = absl::ResourceExhaustedError("no space");
  const absl::Status status = cluster->Change(1, CreateKeyspace("ks"));
  const auto error = base::GetRequestError(status);
  ASSERT_TRUE(error.has_value()) << status;
  EXPECT_EQ(error->kind, base::RequestErrorKind::kTimeout);
  EXPECT_THAT(status.ToString(), HasSubstr("no space"));
  EXPECT_EQ((*cluster)[1].holder.Get()->schema().FindKeyspace("ks"), nullptr);
  (*cluster)[1].install_error = absl::OkStatus();
  EXPECT_EQ(cluster->simulation.RunUntil(
                [&] { return (*cluster)[1].holder.Get()->schema().FindKeyspace("ks") != nullptr; },
                absl::Seconds(5)),
            base::sim::Simulation::Outcome::kReached);
  EXPECT_NE((*cluster)[1].installed->FindKeyspace("ks"), nullptr);
}

TEST(SchemaService, WithoutAMajorityItFailsAtOnceAndChangesNothing) {
  auto cluster = Booted(3);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
  cluster->simulation.RunFor(absl::Seconds(10));  // all three vote
  cluster->Kill(2);
  cluster->Kill(3);
  cluster->simulation.RunUntil([&] { return (*cluster)[1].liveness.Snapshot()->size() == 1; },
                               absl::Minutes(1));
  const base::MonotonicTime begin = cluster->simulation.now();
  const absl::Status status = cluster->Change(1, CreateKeyspace("other"));
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(status.ToString(), HasSubstr("the schema cannot be changed now"));
  EXPECT_LE(cluster->simulation.now() - begin, absl::Milliseconds(100));
  EXPECT_NE((*cluster)[1].holder.Get()->schema().FindKeyspace("ks"), nullptr) << "it goes on";
  cluster->Boot(2);
  ASSERT_LE(cluster->Agree(3), absl::Minutes(1));
  EXPECT_EQ((*cluster)[1].holder.Get()->schema().FindKeyspace("other"), nullptr);
  EXPECT_TRUE(cluster->Change(2, CreateKeyspace("other")).ok());
}

// A power loss at every disk operation of a change: afterwards the schema is the old or the new
// one, and the new one if the change had returned.
TEST(SchemaService, AChangeSurvivesAPowerLossAtEveryOperation) {
  int crashes = 0;
  for (uint64_t n = 1; n < 100; ++n) {
    auto cluster = Booted(1, n);
    base::sim::SimFileSystem& files = cluster->Node(1).files();
    files.CrashAtOperation(files.operations() + n);
    std::optional<absl::Status> returned;
    cluster->StartChange(1, CreateKeyspace("ks"), absl::Seconds(5), &returned);
    cluster->simulation.RunFor(absl::Seconds(2));
    if (cluster->Node(1).running()) break;
    ++crashes;
    files.CancelCrash();
    cluster->processes.erase(1);
    cluster->Boot(1);
    ASSERT_LE(cluster->Agree(1), absl::Minutes(1)) << n << ": " << (*cluster)[1].started;
    if (returned.has_value() && returned->ok()) {
      EXPECT_NE((*cluster)[1].installed->FindKeyspace("ks"), nullptr) << n;
    }
  }
  EXPECT_GE(crashes, 2) << "the entry, and that it is committed";
}

// Columns added to one table through all nodes at once: none is lost.
SchemaService::Change AddColumn(std::string name) {
  return [name](const data::Schema& schema, int64_t now) -> absl::StatusOr<data::Schema> {
    data::TableSchema table = *schema.FindTable("ks", "t");
    data::ColumnSchema column;
    column.name = name;
    column.type = data::DataType(data::TypeId::kInt);
    column.id = table.next_column_id++;
    const auto place = std::upper_bound(
        table.columns.begin() + 1, table.columns.end(), column,
        [](const data::ColumnSchema& a, const data::ColumnSchema& b) { return a.name < b.name; });
    table.columns.insert(place, column);
    return schema.WithAlteredTable(table, now);
  };
}

TEST(SchemaService, ColumnsAddedThroughAllNodesAreAllThere) {
  auto cluster = Booted(3);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
  ASSERT_TRUE(cluster->Change(1, CreateTable("ks", "t", 1)).ok());
  std::vector<std::optional<absl::Status>> results(60);
  for (size_t i = 0; i < results.size(); ++i) {
    cluster->StartChange(static_cast<int>(i % 3) + 1, AddColumn(base::StrCat("c", i)),
                         absl::Seconds(30), &results[i]);
  }
  cluster->simulation.RunUntil(
      [&] {
        return std::all_of(results.begin(), results.end(),
                           [](const auto& r) { return r.has_value(); });
      },
      absl::Minutes(2));
  for (const auto& result : results) EXPECT_TRUE(result.has_value() && result->ok());
  for (int n = 1; n <= 3; ++n) {
    const auto table = (*cluster)[n].holder.Get()->schema().FindTable("ks", "t");
    for (size_t i = 0; i < results.size(); ++i) {
      EXPECT_NE(table->Find(base::StrCat("c", i)), nullptr) << "column " << i << " on n" << n;
    }
  }
}

// Conflicting creations of one table on all nodes at once, under loss and partitions that come and
// go: all nodes end with one schema, with one of the tables.
TEST(SchemaService, ConcurrentConflictsConverge) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    auto cluster = Booted(5, seed);
    ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
    base::RandomStream random(seed);
    cluster->network.defaults().loss = 0.2;
    std::vector<std::optional<absl::Status>> results(25);
    for (size_t i = 0; i < results.size(); ++i) {
      const int n = static_cast<int>(random.Between(1, 5));
      // Few names: creations conflict with each other and with drops.
      const std::string name(1, static_cast<char>('a' + random.Below(3)));
      SchemaService::Change change = CreateTable("ks", name, static_cast<uint8_t>(i + 1));
      if (random.Chance(0.3)) {
        change = [name](const data::Schema& schema, int64_t now) {
          return schema.WithoutTable("ks", name, now);
        };
      }
      cluster->StartChange(n, std::move(change), absl::Seconds(2), &results[i]);
      if (random.Chance(0.3)) cluster->network.Isolate(base::StrCat("n", random.Between(1, 5)));
      if (random.Chance(0.3)) cluster->network.HealAll();
      cluster->simulation.RunFor(absl::Milliseconds(random.Between(0, 500)));
    }
    cluster->network.HealAll();
    cluster->network.defaults().loss = 0;
    const absl::Duration took = cluster->Agree(5);
    EXPECT_LE(took, absl::Minutes(1)) << "seed " << seed;
    cluster->simulation.RunFor(absl::Seconds(5));
    for (const auto& result : results) EXPECT_TRUE(result.has_value()) << "seed " << seed;
    EXPECT_TRUE(cluster->Agreed(5)) << "seed " << seed;
  }
}

base::Task<void> CatchUp(TestingCluster::Process* process, base::Endpoint peer,
                         std::vector<absl::Status>* out) {
  co_await base::SwitchTo(process->node.executor().shard(1));
  absl::Status status = co_await process->cluster->follower().CatchUpWith(
      std::move(peer), base::Loop::Current().clock().Now() + absl::Seconds(5));
  co_await base::SwitchTo(process->node.executor().shard(0));
  out->push_back(std::move(status));
}

uint64_t Fetches(const TestingCluster& cluster) {
  const auto& traffic = cluster.network.traffic();
  const auto found = traffic.find(rpc::Verb::kLogFetch);
  return found == traffic.end() ? 0 : found->second.messages;
}

// Gossip tells an epoch once. When what follows from that is lost, the node must try again by itself.
TEST(Follower, WhatFailsIsTriedAgainWhenGossipHasNothingNew) {
  auto cluster = Booted(2);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
  const int keeper = (*cluster)[1].cluster->log().log().is_leader() ? 1 : 2;
  const int other = 3 - keeper;
  const std::string cut_off = base::StrCat("n", other);
  const auto fetches = [&] { return Fetches(*cluster); };
  cluster->network.Isolate(cut_off);
  std::optional<absl::Status> unused;
  cluster->StartChange(keeper, CreateTable("ks", "t", 9), absl::Milliseconds(100), &unused);
  cluster->simulation.RunFor(absl::Milliseconds(200));
  ASSERT_FALSE(HasTable(*cluster, other, "t"));
  cluster->network.HealAll();
  const uint64_t before = fetches();
  cluster->simulation.RunUntil([&] { return fetches() > before; }, absl::Seconds(10));
  ASSERT_GT(fetches(), before);
  cluster->network.Isolate(cut_off);
  cluster->simulation.RunFor(absl::Seconds(4));
  ASSERT_FALSE(HasTable(*cluster, other, "t"));
  cluster->network.HealAll();
  cluster->simulation.RunUntil([&] { return HasTable(*cluster, other, "t"); }, absl::Seconds(10));
  EXPECT_TRUE(HasTable(*cluster, other, "t"));
}

TEST(Follower, ManyThatLackTheSameAreBroughtUpTogether) {
  auto cluster = Booted(2);
  ASSERT_TRUE(cluster->Change(1, CreateKeyspace("ks")).ok());
  // One of the two nodes keeps the log. The other misses a change.
  const int keeper = (*cluster)[1].cluster->log().log().is_leader() ? 1 : 2;
  const int other = 3 - keeper;
  cluster->network.Isolate(base::StrCat("n", keeper));
  std::optional<absl::Status> unused;
  cluster->StartChange(keeper, CreateTable("ks", "t", 9), absl::Milliseconds(100), &unused);
  cluster->simulation.RunFor(absl::Milliseconds(200));
  ASSERT_TRUE(HasTable(*cluster, keeper, "t"));
  ASSERT_FALSE(HasTable(*cluster, other, "t"));
  cluster->network.HealAll();
  const uint64_t before = Fetches(*cluster);
  std::vector<absl::Status> results;
  for (int i = 0; i < 100; ++i) {
    cluster->Node(other).Spawn(
        CatchUp(&(*cluster)[other], TestingCluster::Address(keeper), &results));
  }
  cluster->simulation.RunUntil([&] { return results.size() == 100; }, absl::Seconds(10));
  ASSERT_EQ(results.size(), 100u);
  for (const absl::Status& status : results) EXPECT_TRUE(status.ok()) << status;
  EXPECT_TRUE(HasTable(*cluster, other, "t"));
  EXPECT_GE(Fetches(*cluster) - before, 2u) << "a request and its answer";
  EXPECT_LE(Fetches(*cluster) - before, 6u);
}

}  // namespace
}  // namespace tholos::cluster
