// Indexes of an engine through its life: made before and after the data, over restarts, and with files
// that are damaged or gone. What they find beside random writes is in engine_model_test.cc.
#include "storage/index/table_indexes.h"

#include <algorithm>
#include <functional>

#include "absl/strings/escaping.h"
#include "base/async/when_all.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/testing/engine_world.h"
#include "storage/testing/index_check.h"

namespace tholos::storage {
namespace {

using base::Task;

class TableIndexesTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(w_.OpenNow(), absl::OkStatus()); }

  void Write(int rows) {
    for (int i = 0; i < rows; ++i) {
      data::Row row{.clustering = base::StrCat("c", i)};
      row.cells = {data::Cell::Value(0, ++timestamp_, base::StrCat("value ", i % 10))};
      const data::Mutation mutation{
          TestTableId(0), {.key = data::DecoratedKey::Of(base::StrCat("p", i % 7)), .rows = {row}}};
      ASSERT_EQ(w_.world.Run(w_.Apply(mutation)), absl::OkStatus());
    }
  }

  void AddIndexes() {
    w_.schema = WithIndexes(*w_.schema, false);
    ASSERT_EQ(w_.world.Run(w_.engine->SetSchema(w_.schema)), absl::OkStatus());
  }

  absl::StatusOr<data::IndexMatches> Find(const std::string& value) {
    const auto table = w_.schema->FindTable(TestTableId(0));
    const data::IndexTerms terms(*table, {.name = "by_v0", .column = "v0"});
    return w_.world.Run(w_.engine->Find(
        {.table = table->id, .index = "by_v0", .terms = {terms.Equal(value)}}, w_.Soon()));
  }
  size_t Count(const std::string& value) {
    const auto found = Find(value);
    EXPECT_TRUE(found.ok()) << found.status();
    return found.ok() ? found->places.size() : 0;
  }

  std::vector<std::string> IndexFiles() {
    std::vector<std::string> files = w_.Files();
    std::erase_if(files,
                  [](const std::string& path) { return path.find("/indexes/") == path.npos; });
    return files;
  }

  EngineWorld w_{1};
  data::Timestamp timestamp_ = 0;
};

TEST_F(TableIndexesTest, FindsRowsInMemoryAndInFiles) {
  AddIndexes();
  Write(100);
  EXPECT_EQ(Count("value 3"), 10);
  ASSERT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  EXPECT_EQ(Count("value 3"), 10);
  Write(40);  // the same rows again
  EXPECT_EQ(Count("value 3"), 10);
  EXPECT_EQ(Count("value 30"), 0);
  ASSERT_EQ(w_.world.Run(w_.engine->CompactAll(TestTableId(0))), absl::OkStatus());
  EXPECT_EQ(Count("value 3"), 10);
}

TEST_F(TableIndexesTest, IsBuiltOfWhatWasThereBefore) {
  Write(50);
  ASSERT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  Write(100);
  AddIndexes();
  EXPECT_EQ(Count("value 3"), 10);
}

void KeepFilesApart(EngineWorld* w) {
  ASSERT_EQ(w->world.Run(w->engine->SetAutoCompaction(TestTableId(0), false)), absl::OkStatus());
}

// Several SSTables, so that a build has steps.
void WriteFiles(EngineWorld* w, const std::function<void()>& write, int files = 4) {
  KeepFilesApart(w);
  for (int i = 0; i < files; ++i) {
    write();
    ASSERT_EQ(w->world.Run(w->engine->Flush(std::nullopt)), absl::OkStatus());
  }
}

TEST_F(TableIndexesTest, ABuildThatIsKilledGoesOn) {
  // With four files, a compaction could begin between a start and KeepFilesApart.
  WriteFiles(&w_, [this] { Write(500); }, 3);
  size_t finished_before = 0;
  for (int steps = 0; steps < 40; ++steps) {
    SCOPED_TRACE(steps);
    AddIndexes();
    // Each time it comes a little further, but for the file that it was at.
    w_.world.RunFor(absl::Microseconds(200 * steps));
    const size_t finished = IndexFiles().size();
    EXPECT_GE(finished + 2, finished_before);
    finished_before = finished;
    w_.world.KillAndBoot();
    ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
    KeepFilesApart(&w_);
  }
  EXPECT_EQ(Count("value 3"), 50);
  EXPECT_THAT(w_.Files(), ::testing::Not(::testing::Contains(::testing::HasSubstr(".parts"))));
  EXPECT_THAT(w_.world.Run(w_.engine->Activity()).index_builds, ::testing::IsEmpty());
}

TEST_F(TableIndexesTest, ABuildThatMeetsAFullDiskGoesOn) {
  WriteFiles(&w_, [this] { Write(500); });
  w_.world.files().SetCapacity(1);
  AddIndexes();
  w_.world.RunFor(absl::Seconds(20));
  EXPECT_EQ(Find("value 3").status().code(), absl::StatusCode::kUnavailable);
  const auto builds = w_.world.Run(w_.engine->Activity()).index_builds;
  ASSERT_EQ(builds.size(), 2U);
  EXPECT_EQ(builds[0].done_bytes, 0U);
  w_.world.files().SetCapacity(uint64_t{1} << 30);
  w_.world.RunFor(absl::Seconds(10));
  EXPECT_EQ(Count("value 3"), 50);
}

TEST_F(TableIndexesTest, OneThatCannotBeWrittenFailsAlone) {
  AddIndexes();
  Write(100);
  ASSERT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  const data::IndexTerms terms(*w_.schema->FindTable(TestTableId(0)),
                               {.name = "by_v0", .column = "v0"});
  std::string hash;
  base::PutBigEndian64(&hash, base::Checksum64(terms.Identity()));
  for (int i = 0; i < 1000; ++i) {
    w_.world.files().FailNext(
        {.op = base::sim::DiskOp::kOpen, .path_contains = absl::BytesToHexString(hash)});
  }
  Write(200);
  EXPECT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  EXPECT_EQ(w_.world.Run(w_.engine->CompactAll(TestTableId(0))), absl::OkStatus());
  EXPECT_THAT(std::string(Find("value 3").status().message()),
              ::testing::HasSubstr("the last attempt failed"));
  const auto builds = w_.world.Run(w_.engine->Activity()).index_builds;
  ASSERT_EQ(builds.size(), 1U);
  EXPECT_EQ(builds[0].index, "by_v0");
  w_.world.files().ForgetPlannedFaults();
  w_.world.RunFor(absl::Seconds(10));
  EXPECT_EQ(Count("value 3"), 20);
}

// The disk is slow, so the time that a change of the schema takes shows how much of a build it waits for.
class DropDuringBuildTest : public TableIndexesTest {
 protected:
  static constexpr int kIndexes = 20;

  void AddManyIndexes() {
    data::TableSchema table = *w_.schema->FindTable(TestTableId(0));
    for (int i = 0; i < kIndexes; ++i) {
      const data::OptionMap options = {{"analyzer_class", "DelimiterAnalyzer"},
                                       {"delimiter", std::string(1, 'a' + i)}};
      data::AddIndex({.name = base::StrCat("i", i),
                      .column = "v0",
                      .class_name = "SASIIndex",
                      .options = options},
                     &table);
    }
    w_.world.files().faults().stalls = 1;
    w_.world.files().faults().stall = absl::Milliseconds(100);
    SetSchema(
        std::make_shared<const data::Schema>(w_.schema->WithAlteredTable(table, 5000).value()));
  }
  void SetSchema(data::Schema::Ptr schema) {
    ASSERT_EQ(w_.world.Run(w_.engine->SetSchema(std::move(schema))), absl::OkStatus());
  }
};

TEST_F(DropDuringBuildTest, OfTheTableCancelsIt) {
  Write(100);
  AddManyIndexes();
  w_.world.RunFor(absl::Seconds(3));
  ASSERT_FALSE(w_.world.Run(w_.engine->Activity()).index_builds.empty());
  const base::MonotonicTime start = w_.world.clock().Now();
  SetSchema(TestSchema(0));
  EXPECT_LT(w_.world.clock().Now() - start, absl::Seconds(8));
  EXPECT_THAT(IndexFiles(), ::testing::IsEmpty());
}

TEST_F(DropDuringBuildTest, OfTheIndexesCancelsItAndLeavesNoFiles) {
  Write(100);
  AddManyIndexes();
  w_.world.RunFor(absl::Seconds(3));
  ASSERT_FALSE(w_.world.Run(w_.engine->Activity()).index_builds.empty());
  SetSchema(w_.schema);
  w_.world.files().faults().stalls = 0;
  w_.world.RunFor(absl::Seconds(1));
  EXPECT_THAT(IndexFiles(), ::testing::IsEmpty());
}

TEST_F(TableIndexesTest, ABuildSaysHowFarItIs) {
  WriteFiles(&w_, [this] { Write(3000); });
  const auto watch = [](EngineWorld* w, std::vector<IndexBuild>* seen) -> Task<absl::Status> {
    while (true) {
      const EngineActivity activity = co_await w->engine->Activity();
      if (activity.index_builds.empty() && !seen->empty()) co_return absl::OkStatus();
      if (!activity.index_builds.empty()) seen->push_back(activity.index_builds.front());
      co_await base::SleepFor(absl::Microseconds(20));
    }
  };
  w_.schema = WithIndexes(*w_.schema, false);
  std::vector<IndexBuild> seen;
  std::vector<Task<absl::Status>> both;
  both.push_back(w_.engine->SetSchema(w_.schema));
  both.push_back(watch(&w_, &seen));
  for (const absl::Status& status : w_.world.Run(base::WhenAll(std::move(both)))) {
    EXPECT_EQ(status, absl::OkStatus());
  }
  EXPECT_EQ(seen.front().table, TestTableId(0));
  EXPECT_EQ(seen.front().index, "by_s");
  EXPECT_EQ(seen.front().done_bytes, 0U);
  EXPECT_FALSE(seen.front().left.has_value());
  bool inside = false;
  for (size_t i = 1; i < seen.size(); ++i) {
    EXPECT_EQ(seen[i].total_bytes, seen[0].total_bytes);
    EXPECT_GE(seen[i].done_bytes, seen[i - 1].done_bytes);
    EXPECT_LE(seen[i].done_bytes, seen[i].total_bytes);
    inside |= seen[i].done_bytes % (seen[i].total_bytes / 4) != 0;
  }
  EXPECT_TRUE(inside) << "only whole files were seen";
  EXPECT_TRUE(seen.back().left.has_value());
  EXPECT_EQ(Count("value 3"), 300);
}

// The search within one partition is tried with slices, in both orders, page by page, in memory and
// in files.
TEST_F(TableIndexesTest, FindsRowsOfOnePartition) {
  AddIndexes();
  Write(200);
  ASSERT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  Write(100);
  const data::IndexTerms terms(*w_.schema->FindTable(TestTableId(0)),
                               {.name = "by_v0", .column = "v0"});
  for (const bool reversed : {false, true}) {
    for (const bool range : {false, true}) {
      SCOPED_TRACE(base::StrCat("reversed ", reversed, ", range ", range));
      data::IndexQuery query{.table = TestTableId(0), .index = "by_v0", .limit = 3};
      query.terms = {range ? terms.Above("value 3", true) : terms.Equal("value 3")};
      query.key = data::DecoratedKey::Of("p3");
      query.range = {query.key->token - 1, query.key->token};
      query.slices = {{"c1", "c5"}, {"c9", ""}};
      query.reversed = reversed;
      std::vector<std::string> expected;
      for (int i = 0; i < 200; ++i) {
        const std::string row = base::StrCat("c", i);
        const bool selected = (row >= "c1" && row < "c5") || row >= "c9";
        if (i % 7 == 3 && selected && (range ? i % 10 >= 3 : i % 10 == 3)) expected.push_back(row);
      }
      std::ranges::sort(expected);
      if (reversed) std::ranges::reverse(expected);
      std::vector<std::string> found;
      while (true) {
        const auto page = w_.world.Run(w_.engine->Find(query, w_.Soon()));
        ASSERT_TRUE(page.ok()) << page.status();
        for (const data::Position& place : page->places) {
          EXPECT_EQ(place.key.key, "p3");
          found.push_back(*place.clustering);
        }
        if (!page->more) break;
        query.after = page->places.back();
      }
      EXPECT_EQ(found, expected);
    }
  }
}

TEST_F(TableIndexesTest, AnUnknownOneIsNotFound) {
  Write(1);
  EXPECT_EQ(Find("value 0").status().code(), absl::StatusCode::kNotFound);
  AddIndexes();
  EXPECT_EQ(Count("value 0"), 1);
}

TEST_F(TableIndexesTest, ARestartBuildsNothingButWhatIsDamaged) {
  AddIndexes();
  Write(100);
  ASSERT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  const std::vector<std::string> files = IndexFiles();
  ASSERT_FALSE(files.empty());
  w_.StopNow();
  w_.world.KillAndBoot();
  ASSERT_EQ(w_.world.Run([&]() -> Task<absl::Status> {
    auto file = co_await w_.world.files().Open(files.front(), base::OpenMode::kReadWrite);
    if (!file.ok()) co_return file.status();
    co_return co_await (*file)->Truncate(50);
  }),
            absl::OkStatus());
  ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
  EXPECT_EQ(Count("value 3"), 10);
  w_.world.RunFor(absl::Seconds(1));
  EXPECT_EQ(IndexFiles(), files);
}

TEST_F(TableIndexesTest, ADroppedIndexLeavesNoFiles) {
  AddIndexes();
  Write(20);
  ASSERT_EQ(w_.world.Run(w_.engine->Flush(std::nullopt)), absl::OkStatus());
  EXPECT_FALSE(IndexFiles().empty());
  data::Schema without = *w_.schema;
  for (const auto& table : w_.schema->tables()) {
    data::TableSchema plain = *table;
    plain.options.extensions.clear();
    without = without.WithAlteredTable(plain, 5000).value();
  }
  w_.schema = std::make_shared<const data::Schema>(without);
  ASSERT_EQ(w_.world.Run(w_.engine->SetSchema(w_.schema)), absl::OkStatus());
  w_.world.RunFor(absl::Seconds(1));
  EXPECT_THAT(IndexFiles(), ::testing::IsEmpty());
}

TEST_F(TableIndexesTest, SurvivesAnotherNumberOfShards) {
  AddIndexes();
  Write(100);
  w_.StopNow();
  w_.BootWithShards(3);
  ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
  EXPECT_EQ(Count("value 3"), 10);
}

}  // namespace
}  // namespace tholos::storage
