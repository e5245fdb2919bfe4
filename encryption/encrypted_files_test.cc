#include "encryption/encrypted_files.h"

#include "base/async/when_all.h"
#include "base/secure_random.h"
#include "base/sim/test_world.h"
#include "base/strings.h"
#include "encryption/rewrite.h"
#include "encryption/testing/key_streams.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::encryption {
namespace {

using base::OpenMode;
using ::testing::HasSubstr;
using ::testing::Not;

class EncryptedFilesTest : public testing::Test {
 protected:
  EncryptedFilesTest() {
    EXPECT_TRUE(world_.Run(disk_->MakeDirectories("/data/table/snapshot")).ok());
    BeginProcess();
  }

  void BeginProcess(base::SeededBugs faults = {}) {
    files_ = std::make_unique<EncryptedFiles>(EncryptedFiles::Options{.faults = faults}, *disk_,
                                              world_.random(), keyring_);
    if (const auto key = keyring_.newest()) files_->SetKey(*key);
  }
  void AddKey() {
    keys_.push_back(base::SecureBytes(world_.random(), kKeyBytes));
    keyring_.Set(keys_);
    files_->SetKey(IdOfKey(keys_.back()));
  }
  std::unique_ptr<base::File> Open(const std::string& path, OpenMode mode) {
    return world_.Run(files_->Open(path, mode)).value();
  }
  void Put(const std::string& path, const std::string& text) {
    EXPECT_TRUE(world_.Run(base::WriteFileAtomically(*files_, path, text)).ok());
  }
  absl::StatusOr<std::string> Get(const std::string& path) {
    return world_.Run(base::ReadFile(*files_, path, 1 << 30));
  }
  std::string Stored(const std::string& path) { return world_.files().Peek(path).value(); }
  Task<absl::Status> Rewrite() {
    const auto pace = [](uint64_t) { return Task<absl::Status>::Ready(absl::OkStatus()); };
    return RewriteFiles({*files_, *files_, pace}, {{"/data", "/data/.rewrite"}});
  }
  Survey Count() {
    return world_.Run(SurveyFiles(*files_, {{"/data", "/data/.rewrite"}}, [] { return false; }))
        .value();
  }

  base::sim::TestWorld world_;
  KeyStreams streams_;
  const std::unique_ptr<base::FileSystem> disk_ = streams_.Watch(world_.files());
  std::vector<std::string> keys_;
  Keyring keyring_;
  std::unique_ptr<EncryptedFiles> files_;
};

TEST_F(EncryptedFilesTest, AppendsAndReadsAgreeWithAString) {
  AddKey();
  base::RandomStream random(1);
  const auto writer = Open("/data/a", OpenMode::kCreate);
  const auto reader = Open("/data/a", OpenMode::kRead);
  std::string model;
  for (int i = 0; i < 200; ++i) {
    const std::string more = base::StrCat("marker", std::string(random.Below(70), 'x'));
    ASSERT_TRUE(world_.Run(writer->Write(model.size(), more)).ok());
    model += more;
    const size_t offset = random.Below(model.size());
    const size_t length = random.Below(200);
    ASSERT_EQ(world_.Run(reader->Read(offset, length)).value(), model.substr(offset, length));
    ASSERT_EQ(world_.Run(reader->Size()).value(), model.size());
  }
  EXPECT_THAT(Stored("/data/a"), Not(HasSubstr("marker")));
  EXPECT_EQ(streams_.violation(), "");
}

TEST_F(EncryptedFilesTest, SectorsAreOverwrittenAndUnwrittenOnesAreZeros) {
  AddKey();
  base::RandomStream random(1);
  std::string model(16 * kCipherSectorBytes, '\0');
  const auto file = Open("/data/log", OpenMode::kCreate);
  ASSERT_TRUE(world_.Run(file->Allocate(model.size())).ok());
  for (int i = 0; i < 50; ++i) {
    const size_t at = random.Below(12) * kCipherSectorBytes;
    const std::string sectors((1 + random.Below(3)) * kCipherSectorBytes,
                              static_cast<char>('a' + (i % 3)));
    ASSERT_TRUE(world_.Run(file->WriteDurably(at, sectors)).ok());
    model.replace(at, sectors.size(), sectors);
    const size_t offset = random.Below(model.size());
    ASSERT_EQ(world_.Run(file->Read(offset, 1000)).value(), model.substr(offset, 1000));
  }
  EXPECT_EQ(Get("/data/log").value(), model);
  EXPECT_THAT(Stored("/data/log"), Not(HasSubstr("aaaaaa")));
  EXPECT_FALSE(world_.Run(file->Write(1, model.substr(0, kCipherSectorBytes))).ok());
  EXPECT_TRUE(world_.Run(file->Allocate(model.size())).ok());
  AddKey();
  EXPECT_TRUE(absl::IsAborted(world_.Run(file->Allocate(model.size()))));
}

TEST_F(EncryptedFilesTest, NoKeyStreamIsUsedForASecondText) {
  AddKey();
  auto file = Open("/data/a", OpenMode::kCreate);
  ASSERT_TRUE(world_.Run(file->Write(0, "first")).ok());
  EXPECT_FALSE(world_.Run(file->Write(0, "other")).ok());
  world_.files().FailNext({.op = base::sim::DiskOp::kWrite, .error = ENOSPC});
  ASSERT_FALSE(world_.Run(file->Write(5, "second")).ok());
  EXPECT_FALSE(world_.Run(file->Write(5, "others")).ok());
  EXPECT_TRUE(world_.Run(file->Write(5, "second")).ok());
  ASSERT_TRUE(world_.Run(file->Truncate(5)).ok());
  EXPECT_FALSE(world_.Run(file->Write(5, "others")).ok());
  file.reset();
  BeginProcess();
  file = Open("/data/a", OpenMode::kReadWrite);
  EXPECT_FALSE(world_.Run(file->Write(5, "others")).ok());
  ASSERT_TRUE(world_.Run(file->Truncate(0)).ok());
  EXPECT_TRUE(world_.Run(file->Write(0, "anew")).ok());
  EXPECT_EQ(Get("/data/a").value(), "anew");
  EXPECT_EQ(streams_.violation(), "");

  file.reset();
  BeginProcess({"salt_of_path"});
  Put("/data/b", "one");
  Put("/data/b", "two");
  EXPECT_THAT(streams_.violation(), HasSubstr("used twice"));
}

TEST_F(EncryptedFilesTest, AFlippedBitInTheHeaderIsDamageAndAMissingKeyIsNot) {
  AddKey();
  Put("/data/a", "text");
  for (size_t bit = 0; bit < 8 * FileHeader::kBytes; ++bit) {
    ASSERT_TRUE(world_.files().FlipBit("/data/a", bit / 8, bit % 8));
    ASSERT_TRUE(absl::IsDataLoss(Get("/data/a").status())) << bit;
    ASSERT_TRUE(world_.files().FlipBit("/data/a", bit / 8, bit % 8));
  }
  Keyring other;
  EncryptedFiles without({}, *disk_, world_.random(), other);
  EXPECT_TRUE(IsMissingKey(world_.Run(without.Open("/data/a", OpenMode::kRead)).status()));
}

TEST_F(EncryptedFilesTest, ARewriteKeepsLinksAndMovesReadersToTheCopy) {
  const std::string text(300'000, 'm');
  Put("/data/table/1.sst", text);
  ASSERT_TRUE(world_.Run(files_->Link("/data/table/1.sst", "/data/table/snapshot/1.sst")).ok());
  Put("/data/table/manifest", "manifest");
  const auto reader = Open("/data/table/1.sst", OpenMode::kRead);
  for (int rotation = 0; rotation < 2; ++rotation) {
    AddKey();
    EXPECT_FALSE(Count().by_key.contains(files_->key()));
    ASSERT_TRUE(world_.Run(Rewrite()).ok());
    Survey survey = Count();
    EXPECT_EQ(survey.by_key.size(), 1u);
    EXPECT_EQ(survey.by_key[files_->key()].files, 3u);
    EXPECT_EQ(world_.Run(reader->Read(0, text.size())).value(), text);
    EXPECT_EQ(Get("/data/table/snapshot/1.sst").value(), text);
    EXPECT_LT(world_.files().image().UsedBytes(), text.size() * 3 / 2);
  }
}

TEST_F(EncryptedFilesTest, ARewriteLeavesAFileToItsWriter) {
  const auto writer = Open("/data/log.tmp", OpenMode::kCreate);
  ASSERT_TRUE(world_.Run(writer->Write(0, "one")).ok());
  ASSERT_TRUE(world_.Run(files_->Rename("/data/log.tmp", "/data/./log")).ok());
  AddKey();
  EXPECT_TRUE(absl::IsAborted(world_.Run(Rewrite())));
  ASSERT_TRUE(world_.Run(writer->Write(3, "two")).ok());
  ASSERT_TRUE(world_.Run(writer->Close()).ok());
  EXPECT_TRUE(world_.Run(Rewrite()).ok());
  EXPECT_EQ(Get("/data/log").value(), "onetwo");
  EXPECT_THAT(Stored("/data/log"), Not(HasSubstr("onetwo")));
}

Task<absl::Status> ChangeLater(EncryptedFiles& files, int kind, absl::Duration delay) {
  co_await base::SleepFor(delay);
  if (kind == 0) co_return co_await base::WriteFileAtomically(files, "/data/table/manifest", "new");
  if (kind == 1) co_return co_await files.Remove("/data/table/manifest");
  co_return co_await files.Rename("/data/table", "/data/dropped");
}

TEST_F(EncryptedFilesTest, ARewriteNeverUndoesAChangeBesideIt) {
  int aborted = 0;
  for (int i = 0; i < 600; ++i) {
    Put("/data/table/manifest", "old");
    AddKey();
    std::vector<Task<absl::Status>> both;
    both.push_back(Rewrite());
    both.push_back(ChangeLater(*files_, i % 3, absl::Microseconds(8 * i)));
    const std::vector<absl::Status> outcomes = world_.Run(base::WhenAll(std::move(both)));
    aborted += absl::IsAborted(outcomes[0]) ? 1 : 0;
    ASSERT_TRUE(outcomes[1].ok()) << outcomes[1];
    ASSERT_EQ(Get("/data/table/manifest").value_or("gone"), i % 3 == 0 ? "new" : "gone") << i;
    if (i % 3 == 2) ASSERT_TRUE(world_.Run(files_->Rename("/data/dropped", "/data/table")).ok());
    keys_.erase(keys_.begin(), keys_.end() - 1);
  }
  EXPECT_GT(aborted, 50);
}

}  // namespace
}  // namespace tholos::encryption
