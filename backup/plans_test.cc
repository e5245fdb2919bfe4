// The pure parts: locations, pieces, multipart sizes and the index of shipped logs.
#include "backup/bulk_load.h"
#include "backup/log_index.h"
#include "backup/objects.h"
#include "gmock/gmock.h"

namespace tholos::backup {
namespace {

TEST(LocationTest, IsADirectoryOrABucketAndNeverRepeatsCredentials) {
  EXPECT_EQ(CheckLocation("/mnt/my backups//").value_or(""), "/mnt/my backups");
  EXPECT_EQ(CheckLocation("s3://shop.example/a/b_1/").value_or(""), "s3://shop.example/a/b_1");
  for (const char* bad :
       {"", "/", "backups", "s3://", "s3:///a", "s3://a/../b", "/a\nb", "s3://key:hunter2@bucket",
        "s3://bucket?secret=hunter2", "https://key:hunter2@host/bucket"}) {
    const absl::Status status = CheckLocation(bad).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << bad;
    EXPECT_THAT(status.ToString(), ::testing::Not(::testing::HasSubstr("hunter2")));
  }
}

TEST(PartsTest, GrowSoThatTheLargestObjectHasTenThousand) {
  constexpr uint64_t kWanted = Options().part_bytes;
  static_assert(kWanted >= Store::kPartBytesMin);
  EXPECT_EQ(PartBytesFor(kWanted * Store::kPartsMax, kWanted), kWanted);
  for (const uint64_t bytes : {kWanted * Store::kPartsMax + 1, uint64_t{5} << 40}) {
    const uint64_t part = PartBytesFor(bytes, kWanted);
    EXPECT_LE((bytes + part - 1) / part, Store::kPartsMax);
    EXPECT_LE(part, uint64_t{5} << 30);
  }
}

TEST(PiecesTest, CoverWhatIsLeftOfAllFilesOnceAndStayWithinARange) {
  base::RandomStream random(1);
  const auto any_interval = [&random] {
    const auto first = static_cast<data::Token>(random.Next() | 1) >> random.Below(64);
    const auto other = random.Chance(0.2)
                           ? first
                           : static_cast<data::Token>(random.Next() | 1) >> random.Below(64);
    return sstable::TokenInterval{std::min(first, other), std::max(first, other)};
  };
  const ring::NodeId a = base::Uuid::Random(random);
  const ring::NodeId b = base::Uuid::Random(random);
  const std::vector<ring::RangeReplicas> ranges = {{{data::kMinToken, 0}, {a}},
                                                   {{0, data::kMinToken}, {b}, {a}}};
  for (int round = 0; round < 300; ++round) {
    std::vector<SourceFile> files(random.Below(5));
    TokenSet wanted;
    for (SourceFile& file : files) {
      file.tokens = file.contents = {any_interval()};
      file.bytes = random.Below(20'000);
      wanted = replica::Union(wanted, file.tokens);
    }
    const TokenSet done = {any_interval()};
    TokenSet planned;
    for (const Piece& piece : PlanPieces(ranges, files, done, 1000)) {
      ASSERT_LE(piece.tokens.first, piece.tokens.last);
      EXPECT_THAT(replica::Common(replica::Union(planned, done), {piece.tokens}),
                  ::testing::IsEmpty());
      EXPECT_EQ(piece.tokens.first > 0, piece.tokens.last > 0);
      EXPECT_EQ(piece.replicas.size(), piece.tokens.first > 0 ? 2 : 1)
          << "pending replicas get pieces too";
      planned = replica::Union(planned, {piece.tokens});
    }
    EXPECT_THAT(replica::Minus(wanted, replica::Union(planned, done)), ::testing::IsEmpty())
        << round;
  }
}

TEST(LogIndexTest, ARoundCountsOnlyWithAllItsParts) {
  const std::string prefix = StreamPrefix({}) + base::Uuid().ToString() + "/";
  const LogIndex index = LogIndex::Of({{prefix + RoundName(10, 20, 0, false)},
                                       {prefix + RoundName(10, 30, 0, false)},
                                       {prefix + RoundName(10, 30, 1, true)},
                                       {prefix + RoundName(30, 40, 1, true)},
                                       {prefix + RoundName(40, 50, 0, true) + ".7f.tmp"},
                                       {prefix + StateName(12, 9)},
                                       {prefix + StateName(15, 8)},
                                       {StreamMarkerKey({})}});
  ASSERT_EQ(index.rounds.size(), 1);
  EXPECT_EQ(index.rounds[0].to_micros, 30);
  EXPECT_EQ(index.rounds[0].parts.size(), 2);
  EXPECT_EQ(index.broken.size(), 1);
  ASSERT_EQ(index.DatedStates().size(), 1);
  EXPECT_EQ(index.DatedStates()[0].epoch, 9);
}

TEST(FilesTest, EveryFlippedBitOfAManifestIsFound) {
  const std::string good = EncodeFile(
      BackupManifest{.id = "x", .tables = {{.files = {{.key = "data/a", .tokens = {{1, 5}}}}}}});
  EXPECT_EQ(DecodeFile<BackupManifest>(good, "m")->tables[0].files[0].key, "data/a");
  for (size_t bit = 0; bit < good.size() * 8; ++bit) {
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_TRUE(absl::IsDataLoss(DecodeFile<BackupManifest>(bad, "m").status())) << bit;
  }
}

}  // namespace
}  // namespace tholos::backup
