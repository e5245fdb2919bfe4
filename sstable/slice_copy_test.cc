#include "sstable/slice_copy.h"

#include <algorithm>
#include <utility>

#include "base/sim/test_world.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sstable/testing/tables.h"
#include "sstable/verifier.h"

namespace tholos::sstable {
namespace {

using base::Task;
using base::sim::TestWorld;
using data::Partition;
using testing::HasSubstr;

// Some disjoint intervals, which begin and end at tokens of partitions or beside them.
TokenIntervals RandomTokens(base::RandomStream& random, const std::vector<Partition>& partitions) {
  std::vector<data::Token> points;
  for (uint64_t i = 2 * (1 + random.Below(3)); i > 0 && !partitions.empty(); --i) {
    const data::Token token = partitions[random.Below(partitions.size())].key.token;
    points.push_back(token + static_cast<data::Token>(random.Below(3)) - 1);
  }
  std::sort(points.begin(), points.end());
  TokenIntervals tokens;
  for (size_t i = 0; i + 1 < points.size(); i += 2) {
    if (!tokens.empty() && tokens.back().last >= points[i]) continue;
    tokens.push_back({points[i], points[i + 1]});
  }
  return tokens;
}

std::vector<Partition> Within(const std::vector<Partition>& partitions,
                              const TokenIntervals& tokens) {
  std::vector<Partition> within;
  for (const Partition& partition : partitions) {
    for (const TokenInterval& interval : tokens) {
      if (interval.Contains(partition.key.token)) within.push_back(partition);
    }
  }
  return within;
}

struct Copy {
  std::vector<Partition> partitions;
  TableStatistics statistics;
  std::string verified;  // what is wrong with it
};

Task<absl::StatusOr<Copy>> CopyAndRead(base::FileSystem& fs, TokenIntervals tokens,
                                       WriterOptions output) {
  Copy copy;
  const uint64_t generation = output.generation;
  auto from = co_await SSTable::Open(fs, TestOpenOptions(1));
  if (!from.ok()) co_return from.status();
  const auto written = co_await CopySlice(fs, *from, std::move(tokens), std::move(output));
  if (!written.ok()) co_return written.status();
  copy.statistics = written->statistics;
  const auto report = co_await VerifyTable(fs, kTestDirectory, generation, TestTable());
  if (!report.ok()) co_return report.status();
  if (!report->ok()) copy.verified = report->ToString();
  auto read = co_await OpenAndRead(fs, TestOpenOptions(generation));
  if (!read.ok()) co_return read.status();
  copy.partitions = *std::move(read);
  co_return copy;
}

// The verifier compares order, index, filter and statistics with what the blocks hold.
TEST(SliceCopy, HoldsWhatTheTableHasOfTheTokens) {
  size_t copied = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    SCOPED_TRACE(seed);
    base::RandomStream random(seed);
    TestWorld world(seed);
    const std::vector<Partition> partitions = RandomTable(random);
    WriterOptions options = TinyBlocks(1, random);
    options.clustering_bounds = seed % 3 != 0;
    options.partition_marks = seed % 3 == 1;
    if (seed % 4 == 0) {
      options.compression = Compression::kZstd;
      options.dictionary_bytes = 256;
    }
    const auto written = world.Run(WriteTable(world.files(), options, partitions));
    ASSERT_TRUE(written.ok());
    const TokenIntervals tokens = RandomTokens(random, partitions);
    const auto copy = world.Run(CopyAndRead(world.files(), tokens, TinyBlocks(2, random)));
    ASSERT_TRUE(copy.ok()) << copy.status();
    EXPECT_EQ(copy->verified, "");
    ASSERT_EQ(copy->partitions, Within(partitions, tokens));
    EXPECT_EQ(copy->statistics.partitions, copy->partitions.size());
    copied += copy->partitions.size();
    // A copy of all tokens is the table itself, but for where it stands.
    const auto all = world.Run(CopyAndRead(world.files(), {{}}, TinyBlocks(3, random)));
    ASSERT_TRUE(all.ok()) << all.status();
    EXPECT_EQ(all->verified, "");
    ASSERT_EQ(all->partitions, partitions);
    EXPECT_EQ(all->statistics.bounds, written->statistics.bounds);
  }
  EXPECT_GT(copied, 400u);
}

TEST(SliceCopy, NamesTheDamagedBlockAndLeavesNothing) {
  base::RandomStream random(1);
  TestWorld world(1);
  const std::vector<Partition> partitions = RandomTable(random);
  ASSERT_TRUE(world.Run(WriteTable(world.files(), TestWriterOptions(1), partitions)).ok());
  const std::string path = std::string(kTestDirectory) + "/" + FileName(1);
  std::string bytes = *world.files().Peek(path);
  bytes[10] ^= 1;
  ASSERT_TRUE(world.Run(WriteWholeFile(world.files(), path, bytes)).ok());
  const auto copy = world.Run(CopyAndRead(world.files(), {{}}, TestWriterOptions(2)));
  EXPECT_EQ(copy.status().code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(copy.status().message()),
              HasSubstr(path + ": data block at 0: checksum mismatch"));
  EXPECT_EQ(world.Run(FilesOf(world.files())).size(), 1u);

  const auto whole = world.Run([&]() -> Task<absl::Status> {
    const auto from = co_await SSTable::Open(world.files(), TestOpenOptions(1));
    (void)co_await world.files().MakeDirectories("/copies");
    co_return co_await CopyWhole(world.files(), *from, "/copies");
  });
  EXPECT_EQ(whole.code(), absl::StatusCode::kDataLoss);
}

TEST(SliceCopy, OfAWholeTableIsTheSameFile) {
  base::RandomStream random(2);
  TestWorld world(2);
  const std::vector<Partition> partitions = RandomTable(random);
  ASSERT_TRUE(world.Run(WriteTable(world.files(), TestWriterOptions(1), partitions)).ok());
  const auto whole = world.Run([&]() -> Task<absl::Status> {
    const auto from = co_await SSTable::Open(world.files(), TestOpenOptions(1));
    (void)co_await world.files().MakeDirectories("/copies");
    co_return co_await CopyWhole(world.files(), *from, "/copies");
  });
  ASSERT_TRUE(whole.ok()) << whole;
  EXPECT_EQ(world.files().Peek("/copies/" + FileName(1)),
            world.files().Peek(std::string(kTestDirectory) + "/" + FileName(1)));
}

}  // namespace
}  // namespace tholos::sstable
