#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "base/hex.h"
#include "data/counter.h"
#include "data/vector_source.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "migrate/chunk_codec.h"
#include "migrate/convert_table.h"
#include "migrate/counted_shards.h"
#include "migrate/row_converter.h"
#include "migrate/testing/samples.h"
#include "sstable/json_dump.h"

namespace tholos::migrate {
namespace {

constexpr int64_t kWrittenSeconds = 1'700'000'000;

class ConvertTest : public testing::Test {
 protected:
  void Use(const std::string& table) {
    files_ = ReadSample(table);
    target_ = TargetOfScript(files_.at("schema.cql"));
    PutFiles(world_, "/in", files_);
  }

  absl::StatusOr<ConvertedTable> Convert(const std::vector<std::string>& names,
                                         int64_t import_seconds = 0) {
    TableConversion conversion{.directory = "/out", .import_seconds = import_seconds};
    for (const std::string& name : names)
      conversion.data_files.push_back("/in/" + name + "-Data.db");
    return world_.Run(ConvertTable(world_.files(), random_, target_, conversion));
  }

  // Merges the converted files, as the bulk path does.
  std::vector<data::Partition> Merged(const std::string& directory = "/out") {
    std::vector<std::unique_ptr<data::PartitionSource>> sources;
    const auto entries = world_.Run(world_.files().List(directory));
    for (const base::DirectoryEntry& entry : *entries) {
      if (!entry.name.ends_with(".sst")) continue;
      const auto table =
          world_.Run(sstable::OpenFile(world_.files(), directory + "/" + entry.name));
      sources.push_back((*table)->NewSource(data::Selection::Everything()));
    }
    return *world_.Run(data::ReadAll(data::MergeSources(std::move(sources), /*reversed=*/false)));
  }

  const data::Cell& CellOf(const data::Row& row, const std::string& column) const {
    return row.CellsOf(target_.table.Find(column)->id).front();
  }

  base::sim::TestWorld world_;
  base::RandomStream random_{1};
  SampleFiles files_;
  ImportTarget target_;
};

TEST_F(ConvertTest, KeepsTtlsAndRenewsWhatHasExpired) {
  Use("nb/sessions");
  ASSERT_TRUE(Convert({"nb-1-big"}, kWrittenSeconds + 5000).ok());
  const data::Row row = Merged().at(0).rows.at(0);
  EXPECT_EQ(row.liveness, (data::Liveness{10, 3600, kWrittenSeconds + 5000}));
  EXPECT_EQ(CellOf(row, "name"),
            data::Cell::Expiring(target_.table.Find("name")->id, 11, "b", 86400, kWrittenSeconds));
  EXPECT_TRUE(CellOf(row, "seen").tombstone);
  EXPECT_EQ(CellOf(row, "seen").local_seconds, kWrittenSeconds + 5000);
}

TEST_F(ConvertTest, NoTombstoneCanBePurgedBeforeTheGracePeriodOfTheImport) {
  constexpr int64_t kImportSeconds = kWrittenSeconds + 10'000'000;
  Use("da/orders");
  ASSERT_TRUE(Convert({"da-2-bti"}, kImportSeconds).ok());
  size_t deletions = 0;
  for (const data::Partition& partition : Merged()) {
    std::vector<data::Deletion> all = {partition.deletion};
    for (const data::RangeTombstone& range : partition.range_tombstones)
      all.push_back(range.deletion);
    for (const data::Row& row : partition.rows) {
      data::Row purged = row;
      data::PurgeRow(&purged, kImportSeconds, std::numeric_limits<int64_t>::max());
      EXPECT_EQ(purged, row);
    }
    deletions += std::ranges::count(all, kImportSeconds, &data::Deletion::local_seconds);
  }
  EXPECT_EQ(deletions, 5);
}

TEST_F(ConvertTest, CountersCountOnceWhicheverVersionsAreGiven) {
  Use("nb/visits");
  for (const char* component : {"-Data.db", "-Statistics.db", "-CompressionInfo.db"})
    PutFiles(
        world_, "/in",
        {{base::StrCat("nb-3-big", component), files_.at(base::StrCat("nb-1-big", component))}});
  ASSERT_TRUE(Convert({"nb-1-big", "nb-2-big", "nb-3-big"}).ok());
  std::map<std::string, int64_t> hits;
  for (const data::Partition& partition : Merged()) {
    for (const data::Row& row : partition.rows)
      hits[partition.key.key] =
          data::CounterValue(row.CellsOf(target_.table.Find("hits")->id))->value();
  }
  EXPECT_EQ(hits, (std::map<std::string, int64_t>{{"a", 7}, {"b", 5}}));
}

TEST_F(ConvertTest, AShardThatCountsFromOneMeetsDeletionsByItsCellsTimestamp) {
  const base::Uuid host = base::Uuid::Random(random_);
  const data::Deletion deletion{5000, 1};
  // The version with the clock 9 was deleted. Of the later ones, the outdated one is in the newer cell.
  data::Row row{.cells = {CellOfShard(0, {host, 1, 7}, 7000), CellOfShard(0, {host, 2, 8}, 6000),
                          CellOfShard(0, {host, 9, 99}, 4000)}};
  data::ApplyDeletion(&row, deletion);
  SettleShards(deletion, &row);
  data::ApplyDeletion(&row, deletion);
  EXPECT_EQ(*data::CounterValue(row.cells), 8);
}

TEST_F(ConvertTest, AnInvalidValueIsLeftOutAlone) {
  Use("nb/sessions");
  const auto reader = world_.Run(SSTableReader::Open(world_.files(), "/in/nb-1-big-Data.db"));
  const Header& header = (*reader)->header();
  Entry entry;
  while (entry.kind != Entry::Kind::kRow) entry = **world_.Run((*reader)->Next());
  for (EntryCell& cell : entry.cells)
    if (header.columns[cell.column].name == "name") cell.value = "\xED\xA0\xBD";
  RowConverter converter(header, target_.table, *MapColumns(header, target_), 0);
  data::Row row;
  ASSERT_TRUE(converter.ConvertRow(entry, &row).ok());
  EXPECT_EQ(row.cells.size(), entry.cells.size() - 1);
  EXPECT_THAT(converter.invalid_values(), testing::ElementsAre(testing::HasSubstr("column name")));
}

TEST(ChunkTest, MayBeEmptyOrReferToADictionary) {
  EXPECT_TRUE(DecompressChunk(Compressor::kDeflate, "", {}));
  // The size, a match of 8 bytes from 8 bytes back, and 12 literals.
  const std::string chunk = std::string("\x14\0\0\0\x04\x08\0\xC0", 8) + " and so more";
  std::string out(20, ' ');
  EXPECT_FALSE(DecompressChunk(Compressor::kLz4, chunk, out));
  ASSERT_TRUE(DecompressChunk(Compressor::kLz4, chunk, out, "a shared textbook"));
  EXPECT_EQ(out, "textbook and so more");
}

TEST_F(ConvertTest, AMismatchNamesTheColumn) {
  Use("nb/orders");
  for (const auto& [from, to, message] : {
           std::tuple("total decimal", "total double",
                      "column total is decimal in the file, but double"),
           {"total decimal", "sum decimal", "column total is decimal in the file, but missing"},
           {"owner text static", "owner text",
            "column owner is text static in the file, but text in"},
           {"tags set<text>", "tags frozen<set<text>>", "column tags is set<text> in the file"},
           {"vector<float, 2>", "vector<float, 3>", "column taste is"},
           {"number DESC", "number ASC", "column number is int DESC in the file, but int in"},
           {"customer int", "customer varint", "column customer is int in the file"},
           {"DROP gone USING TIMESTAMP 1500", "DROP gone",
            "column gone is text in the file, but missing"},
       }) {
    target_ = TargetOfScript(absl::StrReplaceAll(files_.at("schema.cql"), {{from, to}}));
    const absl::Status status = Convert({"nb-1-big"}).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << to;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr(message));
  }
}

TEST_F(ConvertTest, LeavesOutADamagedFileAndResumes) {
  Use("nb/orders");
  ASSERT_TRUE(Convert({"nb-1-big", "nb-2-big"}).ok());
  const auto both = Merged();
  // Files of an earlier run that are not asked for must not be loaded.
  EXPECT_EQ(Convert({"nb-2-big"})->resumed_files, 1);
  const auto second = Merged();
  EXPECT_NE(second, both);

  std::string data = PlainDataOf(files_, "nb-1-big");
  data.pop_back();
  PutFiles(world_, "/in",
           WithPlainData({{"nb-9-big-Statistics.db", files_.at("nb-1-big-Statistics.db")}},
                         "nb-9-big", data));
  EXPECT_EQ(Convert({"nb-9-big", "nb-2-big"})->left_out.size(), 1);
  EXPECT_EQ(Merged(), second);

  const auto resumed = Convert({"nb-1-big", "nb-2-big"});
  EXPECT_EQ(resumed->converted_files, 1);
  EXPECT_EQ(Merged(), both);
  target_.dropped["note"] = 5000;
  EXPECT_EQ(Convert({"nb-1-big", "nb-2-big"})->resumed_files, 0);
}

TEST_F(ConvertTest, CountersAreConvertedAgainWithTheSameRowsAndWarnings) {
  target_ = TargetOfScript("CREATE TABLE k.t (k int PRIMARY KEY, n counter)");
  const std::string statistics = OldStatistics({.regular_columns = {{"n", "CounterColumnType"}}});
  PutFiles(world_, "/in",
           WithPlainData({{"me-1-big-Statistics.db", statistics}}, "me-1-big",
                         base::BytesOfHex("0004000000017fffffff8000000000000000"
                                          "242800000824"
                                          "00010000a0953f1001e911f2abe577a1cc4d54f2"
                                          "00000000000000010000000000000005"
                                          "01")));
  for (int run = 0; run < 2; ++run) {
    const ConvertedTable table = Convert({"me-1-big"}).value();
    EXPECT_EQ(table.converted_files, 1);
    EXPECT_EQ(table.rows, 1);
    EXPECT_EQ(table.bytes, 61);
    EXPECT_THAT(table.warnings, testing::ElementsAre(testing::HasSubstr("local shards")));
  }
}

TEST_F(ConvertTest, NamesColumnsOfTheFilesThatOnlyTholosDropped) {
  Use("nb/orders");
  target_.local_drops = {{"note", LocalDrop::kLiveInSource},
                         {"total", LocalDrop::kUnknownInSource},
                         {"in_no_file", LocalDrop::kLiveInSource}};
  const ConvertedTable table = Convert({"nb-1-big", "nb-2-big"}).value();
  EXPECT_THAT(table.warnings, testing::ElementsAre(testing::HasSubstr("column total")));
  ASSERT_EQ(table.left_out.size(), 1);
  EXPECT_THAT(table.left_out[0].ToString(), testing::HasSubstr("column note"));
}

TEST_F(ConvertTest, RemovesOnlyItsOwnFilesFromItsOwnDirectory) {
  const auto lock = [this](const std::string& directory) {
    return world_.Run(LockWorkDirectory(world_.files(), directory)).status();
  };
  Use("nb/orders");
  EXPECT_TRUE(absl::IsFailedPrecondition(lock("/in")));
  ASSERT_TRUE(lock("/out").ok());
  PutFiles(world_, "/out", {{"my.done", ""}, {"my.schema", ""}, {"my.sst", ""}, {"my.tmp", ""}});
  EXPECT_THAT(lock("/out").ToString(), testing::HasSubstr("holds my.sst"));
  ASSERT_TRUE(Convert({"nb-1-big"}).ok());
  PutFiles(world_, "/out", {{sstable::TemporaryFileName(7), ""}});
  ASSERT_TRUE(world_.Run(RemoveConverted(world_.files(), "/out")).ok());
  ASSERT_TRUE(world_.Run(RemoveEmptyWorkDirectory(world_.files(), "/out")).ok());
  const auto entries = world_.Run(world_.files().List("/out"));
  std::vector<std::string> names;
  for (const base::DirectoryEntry& entry : *entries) names.push_back(entry.name);
  EXPECT_THAT(names, testing::ElementsAre("my.done", "my.schema", "my.sst", "my.tmp",
                                          "tholos-import.lock"));
  ASSERT_TRUE(world_.Run(world_.files().Remove("/out/my.sst")).ok());
  EXPECT_TRUE(lock("/out").ok());
}

TEST_F(ConvertTest, RefusesRowsOutOfOrder) {
  target_ = TargetOfScript("CREATE TABLE k.t (k int, c int, PRIMARY KEY (k, c))");
  PutFiles(world_, "/in",
           WithPlainData(
               {{"me-1-big-Statistics.db", OldStatistics({.clustering_types = {"Int32Type"}})}},
               "me-1-big",
               base::BytesOfHex("0004000000017fffffff8000000000000000"
                                "240000000002020000"
                                "240000000001020000"
                                "01")));
  EXPECT_EQ(Convert({"me-1-big"})->left_out.at(0).message(),
            "/in/me-1-big-Data.db: offset 27: rows are out of order");
}

// The bytes are a frozen `a`, or equally a `b` that comes before a multi-cell `a`.
TEST_F(ConvertTest, TheTableDecidesWhetherAnOldUserTypeIsFrozen) {
  const std::string statistics =
      OldStatistics({.regular_columns = {{"a", "UserType(k,74,66:UTF8Type)"}, {"b", "BytesType"}}});
  PutFiles(world_, "/in",
           WithPlainData({{"me-1-big-Statistics.db", statistics}}, "me-1-big",
                         base::BytesOfHex("0004000000017fffffff8000000000000000"
                                          "040a0000020805000000017801")));
  for (const auto& [type, column] : {std::pair("frozen<address>", "a"), {"address", "b"}}) {
    target_ = TargetOfScript(
        base::StrCat("CREATE TABLE shop.t (k int PRIMARY KEY, a ", type, ", b blob)"));
    ASSERT_TRUE(Convert({"me-1-big"}).ok());
    EXPECT_EQ(Merged().at(0).rows.at(0).cells.at(0).column, target_.table.Find(column)->id);
  }
}

TEST_F(ConvertTest, SortingInSmallBuffersGivesTheSamePartitions) {
  Use("nb/orders");
  ASSERT_TRUE(Convert({"nb-2-big"}).ok());
  const std::vector<data::Partition> expected = Merged();
  for (const size_t buffer_bytes : {1, 700, 1 << 20}) {
    const std::string directory = base::StrCat("/sorted", buffer_bytes);
    PutFiles(world_, directory, {});
    RunWriter writer(world_.files(), random_,
                     {.file = {.directory = directory, .generation = 1},
                      .sorts = true,
                      .sort_bytes_max = buffer_bytes});
    for (auto each = expected.rbegin(); each != expected.rend(); ++each) {
      const auto source = data::VectorSource({*each}, data::Selection::Everything());
      ASSERT_TRUE(*world_.Run(source->NextPartition()));
      ASSERT_TRUE(world_.Run(writer.AddPartition(source->partition())).ok());
      for (data::Item item = {}; (item = *world_.Run(source->NextItem())) != data::Item::kEnd;) {
        ASSERT_TRUE(world_
                        .Run(item == data::Item::kRow ? writer.AddRow(source->row())
                                                      : writer.AddChange(source->change()))
                        .ok());
      }
    }
    ASSERT_TRUE(world_.Run(writer.Finish()).ok());
    EXPECT_EQ(writer.next_generation() > 2, buffer_bytes < 1000);
    EXPECT_EQ(Merged(directory), expected) << buffer_bytes;
  }
}

}  // namespace
}  // namespace tholos::migrate
