#include "repair/stale.h"

#include "base/random.h"
#include "gtest/gtest.h"
#include "repair/bisection.h"
#include "repair/plan.h"

namespace tholos::repair {
namespace {

TEST(Stale, OnlyWhatAnIntactReplicaOnceHadCanBeStale) {
  constexpr int64_t kMicros = 1'000'000;
  const TokenSet all = {sstable::TokenInterval::All()};
  std::vector<Standing> replicas = {{.suspect = all}, {}};
  const auto had = [&replicas](int64_t seconds) {
    return WasOnIntactReplica(replicas, 50, 0, {7, seconds * kMicros});
  };
  EXPECT_FALSE(had(100)) << "there was no pass";
  replicas[1].intact_since.Set(all, 1000);
  EXPECT_TRUE(had(949));
  EXPECT_FALSE(had(950));
  replicas[0].arrivals = {{{7, 7}, 100 * kMicros, 100 * kMicros, 1000}};
  EXPECT_FALSE(had(100));
  EXPECT_TRUE(had(101));
  replicas[1].intact_since.Set(all, 1001);
  EXPECT_TRUE(had(100)) << "a later pass has seen it";
  replicas[0].complete_before_seconds = 2000;
  EXPECT_FALSE(had(100)) << "no old tombstone was lost";
}

TEST(Stale, OnlyTheFilesOfAReplicaThatHasTheValueKeepIt) {
  const TokenSet all = {sstable::TokenInterval::All()};
  const data::Row row{.cells = {data::Cell::Value(1, 5, "old")}};
  Page page{.partitions = {{.key = data::DecoratedKey::Of("k"), .rows = {row}}}};
  page.Hash(0);
  // Replica 0 is the initiator, and replica 2 is intact.
  const auto drops = [&](size_t holder, size_t with_arrivals) {
    Comparison comparison{.suspect = {all, all, {}}};
    comparison.rule = StaleRule{
        .was_on_intact_replica = [=](size_t replica, auto...) { return replica != with_arrivals; }};
    comparison.differences = {{}, page.hashes, holder == 0 ? page.hashes : Hashes()};
    if (holder == 0) comparison.page = page;
    if (holder == 1) comparison.fetched = page.partitions;
    return PlanPushes(std::move(comparison)).drops;
  };
  EXPECT_FALSE(drops(0, 0));
  EXPECT_FALSE(drops(1, 1));
  EXPECT_TRUE(drops(0, 1));
  EXPECT_TRUE(drops(1, 0));
}

TEST(Stale, AWriteAmongStreamedFilesKeepsItsValue) {
  const TokenSet all = {sstable::TokenInterval::All()};
  std::vector<Standing> replicas = {{.suspect = all, .arrivals = {{{0, 9}, 1, 9, 1000}}}, {}};
  replicas[1].intact_since.Set(all, 1000);
  EXPECT_FALSE(WasOnIntactReplica(replicas, 50, 0, {7, 5}));
  EXPECT_TRUE(WasOnIntactReplica(replicas, 50, 0, {-7, 5}));
  replica::AddArrival({{-7, -7}, 5, 5, 1000}, &replicas[0].arrivals);
  for (int64_t file = 1; file < 200; ++file) {
    ASSERT_FALSE(WasOnIntactReplica(replicas, 50, 0, {-7, 5})) << file;
    replica::AddArrival({{file, file + 9}, 5, 5, 1000 + file}, &replicas[0].arrivals);
  }
}

TEST(Stale, AStartSinceThePassLimitsItsProof) {
  const TokenSet all = {sstable::TokenInterval::All()};
  base::RandomStream random(1);
  const ring::NodeId holder = base::Uuid::Random(random);
  TableRecord witness;
  ClockStarts starts = {{0, kNever}, {10, 300}};
  const auto had = [&](int64_t seconds) {
    const Standing lost = StandingOf({.gap = {all, kNever}}, all, starts);
    std::vector replicas = {DecodeStanding(Encode(lost)).value(),
                            DecodeStanding(Encode(StandingOf(witness, all, {}))).value()};
    replicas[0].node = holder;
    return WasOnIntactReplica(replicas, 50, 0, {7, seconds * 1'000'000});
  };
  witness.proofs.Raise(all, 1000, {{base::Uuid::Random(random), 11}});
  EXPECT_FALSE(had(100)) << "it took no part";
  witness.proofs.Raise(all, 1000, {{holder, 11}});
  witness.proofs.Raise(all, 20, {{holder, 11}});
  EXPECT_TRUE(had(949));
  AddClockStart({12, 600}, &starts);

  for (int64_t mark = 13; mark < 200; ++mark) {
    ASSERT_TRUE(had(549));
    ASSERT_FALSE(had(550));
    AddClockStart({mark, 2000}, &starts);
  }
}

TEST(Stale, TimestampsAreJudgedByTheFloorAndArrivalsByThePassClock) {
  const TokenSet all = {sstable::TokenInterval::All()};
  TableRecord witness;
  witness.proofs.Raise(all, 1000, {{{}, 11}});
  const auto had = [&](int64_t seconds, int64_t arrived_after) {
    const data::Timestamp timestamp = seconds * 1'000'000;
    TableRecord holder{.gap = {all, kNever}};
    holder.arrivals = {{{7, 7}, timestamp, timestamp, arrived_after}};
    const Standing lost = StandingOf(holder, all, {{12, 300, 600}});
    return WasOnIntactReplica({DecodeStanding(Encode(lost)).value(), StandingOf(witness, all, {})},
                              50, 0, {7, timestamp});
  };
  EXPECT_TRUE(had(549, 299));
  EXPECT_FALSE(had(550, 299));
  EXPECT_FALSE(had(549, 300));
  witness.proofs.marks.clear();
  EXPECT_FALSE(had(549, 300)) << "a proof of release 0.4";
}

// The body of a ledger with one table, as earlier releases wrote it.
std::string OldLedger(const Records& records, uint32_t version) {
  const TableRecord& table = records.tables.at({});
  std::string out(3, '\0');
  if (version > 2) PutClockStarts(&out, records.node.starts);
  out.append(16, '\0');
  PutPassTimes(&out, table.passes);
  out.append(6, '\0');
  PutPassTimes(&out, table.full_passes);
  replica::PutArrivals(&out, table.arrivals);
  out.append(3, '\0');
  if (version > 2) PutProofs(&out, table.proofs);
  return out;
}

TEST(Records, Version2HasItsPassesAsProofs) {
  const TokenSet all = {sstable::TokenInterval::All()};
  Records records{.node = {.starts = {{10, 300}}}};
  TableRecord& record = records.tables[{}];
  record.passes.Set(all, 900);
  record.proofs.Raise(all, 1000, {{{}, 11}});
  record.arrivals = {{.rows = 5}};
  for (const uint32_t version : {2, 3}) {
    Records read = DecodeRecords(OldLedger(records, version), version).value_or(Records());
    EXPECT_EQ(read.node.starts.size(), version - 2);
    EXPECT_EQ(read.tables[{}].proofs.times.At(7), version == 2 ? 900 : 1000);
    EXPECT_EQ(read.tables[{}].proofs.MarkOf({}, 7), version == 2 ? kUnlimited : 11);
    EXPECT_EQ(read.tables[{}].arrivals.at(0).rows, version == 2 ? replica::kAllRows : 5);
  }
}

TEST(Records, HorizonLimitsAreStoredFromVersion4) {
  Records records;
  records.tables[{}].horizon_limits.Set({{5, 9}}, 900);
  for (const uint32_t version : {2, 3, 4}) {
    const Records read = DecodeRecords(version == 4 ? EncodeRecords(records.node, records.tables)
                                                    : OldLedger(records, version),
                                       version)
                             .value_or(Records());
    ASSERT_EQ(read.tables.size(), 1);
    const PassTimes& limits = read.tables.at({}).horizon_limits;
    EXPECT_EQ(limits.At(7), version == 4 ? 900 : kNoHorizonLimit);
    EXPECT_EQ(limits.At(10), kNoHorizonLimit);
  }
}

TEST(Stale, ANewCellOfAStaleRowStays) {
  const data::Row row{.liveness = data::Liveness::Expiring(5, 1000, 50),
                      .cells = {data::Cell::Value(1, 5, "old"), data::Cell::Value(2, 20, "new")}};
  data::Partition partition{.key = data::DecoratedKey::Of("k"), .rows = {row}};
  const StaleRule rule{.now_seconds = 60};
  const auto is_old = [](const ValueId& value) { return value.timestamp < 10; };
  EXPECT_TRUE(TombstonesForStale({partition}, {partition}, rule, is_old).empty());
  data::MergeInto(&partition, TombstonesForStale({partition}, {}, rule, is_old).at(0));
  EXPECT_FALSE(partition.rows[0].liveness.LiveAt(60));
  EXPECT_TRUE(partition.rows[0].cells[0].tombstone);
  EXPECT_EQ(partition.rows[0].cells[1].value, "new");
}

TEST(Arrivals, ALongBackfillChangesThemSeldom) {
  base::RandomStream random(1);
  for (const int64_t direction : {1, -1, 0}) {
    replica::Arrivals arrivals;
    int changes = 0;
    for (int64_t i = 0; i < 100'000; ++i) {
      const int64_t timestamp =
          direction == 0 ? random.Between(0, int64_t{1} << 50) : direction * i;
      const replica::Arrival one{{i, i}, timestamp, timestamp};
      const auto covers = [&one](const replica::Arrival& each) { return each.Covers(one); };
      if (std::ranges::any_of(arrivals, covers)) continue;
      ++changes;
      replica::AddArrival(one, &arrivals);
      ASSERT_TRUE(std::ranges::any_of(arrivals, covers));
    }
    EXPECT_LT(changes, 200);
  }
}

TEST(Arrivals, StreamedRangesLeaveOutTheRangesBetweenThem) {
  base::RandomStream random(1);
  replica::Arrivals arrivals;
  std::vector<replica::Arrival> files;
  files.reserve(2000);
  for (int64_t i = 0; i < 2000; ++i) {
    const int64_t range = 1000 * random.Between(0, 99);
    const int64_t oldest = random.Between(0, 1000);
    files.push_back({{range + random.Between(0, 9), range + 499}, oldest, oldest + 50, i / 100});
    replica::AddArrival(files.back(), &arrivals);
  }
  EXPECT_LE(arrivals.size(), 192u);
  const auto is_covered = [&arrivals](const replica::Arrival& one) {
    return std::ranges::any_of(arrivals, [&one](const auto& each) { return each.Covers(one); });
  };
  EXPECT_TRUE(std::ranges::all_of(files, is_covered));
  for (int64_t token = 750; token < 100'000; token += 1000)
    EXPECT_FALSE(is_covered({{token, token}, 500, 500})) << token;
}

TEST(Bisection, SkipsLittleMoreThanTheFailingTokens) {
  const TokenSet failing = {{-5, -5}, {int64_t{1} << 61, int64_t{1} << 61}};
  Bisection bisection;
  TokenSet skipped;
  int sessions = 0;
  for (TokenSet left = {sstable::TokenInterval::All()}; !left.empty() && ++sessions < 200;) {
    const TokenSet tried = bisection.Next(left);
    const bool fails = !replica::Common(tried, failing).empty();
    if (fails) skipped = replica::Union(skipped, bisection.Failed(left));
    if (!fails) bisection.Succeeded();
    left = replica::Minus(left, fails ? skipped : tried);
  }
  EXPECT_LT(sessions, 200);
  EXPECT_EQ(replica::Common(skipped, failing), failing);
  EXPECT_LT(replica::ShareOf(skipped), 1e-4);
}

}  // namespace
}  // namespace tholos::repair
