// Encryption of a cluster's files and backups.
#include "node/encryption.h"

#include "tests/sim/scenarios/privacy_story.h"

namespace tholos::sim {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// Each letter is one key.
std::vector<std::string> KeysOf(std::string_view letters) {
  std::vector<std::string> keys(letters.size());
  std::ranges::transform(letters, keys.begin(),
                         [](char c) { return std::string(encryption::kKeyBytes, c); });
  return keys;
}

std::shared_ptr<encryption::Keyring> KeyringOf(std::string_view letters) {
  auto keyring = std::make_shared<encryption::Keyring>();
  keyring->Set(KeysOf(letters));
  return keyring;
}

base::Task<absl::StatusOr<node::EncryptionStatus>> WorkToTheEnd(node::Encryption::Work work,
                                                                node::Node& node) {
  auto status = co_await node.encryption().Poll(work);
  while (status.ok() && status->working)
    status = co_await node.encryption().Poll(node::Encryption::Work::kNone);
  co_return status;
}

void RewriteAll(PrivacyStory& story) {
  for (const int n : story.cluster().InUse()) {
    const auto status = story.On(
        n, [](node::Node& node) { return WorkToTheEnd(node::Encryption::Work::kRewrite, node); });
    ExpectOk(status.value().error);
    for (const auto& [key, share] : status->survey.by_key)
      EXPECT_EQ(key, status->key) << share.example;
  }
}

void RestartAll(PrivacyStory& story) {
  for (const int n : story.cluster().InUse()) {
    story.Kill(n);
    story.Boot(n);
  }
}

std::vector<std::string> ObjectsWith(const backup::MemoryStores& stores,
                                     const std::string& marker) {
  std::vector<std::string> keys;
  for (const auto& [key, bytes] : stores.objects)
    if (absl::StrContains(bytes, marker)) keys.push_back(key);
  return keys;
}

// The markers reach hints, the batchlog, Paxos state, indexes, views, change logs, snapshots, streams, backups and shipped logs.
void StoreMarkersEverywhere(PrivacyStory& story) {
  story.CreateTables(" AND comment = 'MARKER-schema'");
  ExpectOk(story.SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
  story.WritePeople("MARKER-a", "MARKER");
  ExpectOk(story.BackUp());
  story.Join(3);
  story.Run("TRUNCATE t.people");
  story.WritePeople("MARKER-b", "MARKER");
  story.Flush();
  story.Kill(2);
  story.WritePeople("MARKER-c", "MARKER");
  story.Pass(absl::Seconds(20));
}

TEST(Encryption, WithoutAKeyTheMarkersAreInEveryKindOfFile) {
  backup::MemoryStores plain_stores(1);
  PrivacyStory plain(plain_stores, 3);
  StoreMarkersEverywhere(plain);
  for (const char* kind :
       {"/commitlog/", "/hints/", "/indexes/", "/changes/", "/snapshots/", "tholos_view__"})
    EXPECT_THAT(plain.Holders("MARKER"), Contains(HasSubstr(kind)));
  for (const char* kind : {"data/", "log/"})
    EXPECT_THAT(ObjectsWith(plain_stores, "MARKER"), Contains(HasSubstr(kind)));
}

TEST(Encryption, WithAKeyTheSameStoryLeavesNone) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3, KeyringOf("a"));
  StoreMarkersEverywhere(story);
  for (const char* marker : {"MARKER", "4d41524b4552", "email"}) {
    EXPECT_THAT(story.Holders(marker), IsEmpty());
    EXPECT_THAT(ObjectsWith(stores, marker), IsEmpty());
  }
  story.Boot(2);
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.by_email"), "8");
  EXPECT_GT(story.cluster().key_streams().streams(), 100u);
  EXPECT_EQ(story.cluster().key_streams().violation(), "");
}

TEST(Encryption, ARollingRestartTurnsItOnAndARewriteLeavesNothingPlain) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables();
  story.WritePeople("MARKER-a", "MARKER");
  story.Run("TRUNCATE t.people");
  story.WritePeople("MARKER-b", "MARKER");
  story.Flush();
  story.keyring = KeyringOf("a");
  RestartAll(story);
  story.WritePeople("LATER-c", "LATER");
  EXPECT_THAT(story.Holders("LATER"), IsEmpty());
  EXPECT_THAT(story.Holders("MARKER"), Not(IsEmpty()));
  RewriteAll(story);
  EXPECT_THAT(story.Holders("MARKER"), IsEmpty());
  EXPECT_THAT(story.Holders("email"), IsEmpty());
  for (const int n : story.cluster().InUse()) story.cluster().PowerLoss(n);
  for (const int n : story.cluster().InUse()) story.cluster().Boot(n);
  story.AwaitRest();
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.by_email", PrivacyStory::Level::kAll), "8");
}

TEST(Encryption, AMissingKeyStopsTheStartAndChangesNothing) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3, KeyringOf("a"));
  story.CreateRows(3);
  story.Insert(0, 20);
  story.Flush();
  story.keyring->Set(KeysOf("ab"));
  story.Pass(absl::Seconds(10));
  story.Kill(1);
  const year::DirectoryCopy before = story.FilesOf(1);
  for (const auto& keyring :
       {std::shared_ptr<encryption::Keyring>(), KeyringOf("x"), KeyringOf("b")}) {
    story.keyring = keyring;
    const size_t errors = story.cluster().errors().size();
    story.cluster().Boot(1);
    story.Await([&] { return story.cluster().errors().size() > errors; });
    story.cluster().Kill(1);
    EXPECT_THAT(story.cluster().errors().back(), HasSubstr("is encrypted with the master key"));
    EXPECT_TRUE(story.FilesOf(1) == before);
  }
  story.keyring = KeyringOf("ab");
  story.Boot(1);
  RewriteAll(story);
  story.keyring = KeyringOf("b");
  RestartAll(story);
  EXPECT_EQ(story.Totals(), "20,20");
}

TEST(Encryption, NothingIsEncryptedUntilTheUpgradeIsFinal) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3, nullptr, /*first_level=*/12);
  story.CreateTables();
  story.keyring = KeyringOf("a");
  story.known_format_level = 0;
  story.Kill(0);
  story.Boot(0);
  ASSERT_EQ(story.cluster().node(0)->metadata().metadata()->FormatLevel(), 12u);
  story.WritePeople("a", "MARKER");
  EXPECT_THAT(story.BackUp().lines, HasSubstr("this backup is not encrypted"));
  EXPECT_THAT(story.Holders("THOLCRYP"), IsEmpty());
  RestartAll(story);
  story.Pass(absl::Seconds(20));
  story.WritePeople("b", "LATER");
  EXPECT_THAT(story.Holders("LATER"), IsEmpty());
}

TEST(Encryption, BackupsStayIncrementalAndNeedOnlyTheKey) {
  backup::MemoryStores stores(1);
  std::string plain_backup;
  {
    PrivacyStory story(stores, 3);
    story.CreateRows(3);
    story.Insert(0, 30);
    plain_backup = story.BackUp().backup_id;
    story.keyring = KeyringOf("a");
    RestartAll(story);
    story.Insert(30, 10);
    ExpectOk(story.BackUp());
    story.keyring->Set(KeysOf("ab"));
    story.Pass(absl::Seconds(10));
    ExpectOk(story.BackUp());
    const auto count = [&stores] {
      return std::ranges::count_if(
          stores.objects, [](const auto& each) { return absl::StrContains(each.first, ".sst"); });
    };
    const auto before = count();
    ExpectOk(story.BackUp());
    EXPECT_EQ(count(), before);
  }
  {
    PrivacyStory keyless(stores, 3);
    EXPECT_THAT(keyless.RestoreTables({.names = {"t"}}).status.ToString(),
                HasSubstr("is encrypted with the master key"));
  }
  // The first backup after a rotation has sent all files again.
  std::erase_if(stores.objects, [](const auto& each) {
    return each.second.size() > 16 &&
           base::LoadFixed64(&each.second[8]) == encryption::IdOfKey(KeysOf("a")[0]);
  });
  PrivacyStory story(stores, 3, KeyringOf("b"));
  ExpectOk(story.RestoreTables({.names = {"t"}}));
  EXPECT_EQ(story.Totals(), "40,40");
  EXPECT_THAT(story.RestoreTables({.id = plain_backup, .names = {"t"}}).status.ToString(),
              HasSubstr("--allow-unencrypted"));
  ExpectOk(story.RestoreTables({.id = plain_backup, .names = {"t"}, .allow_unencrypted = true}));
  EXPECT_EQ(story.Totals(), "30,30");
  for (auto& [key, bytes] : stores.objects)
    if (key.ends_with(".sst-enc")) bytes[bytes.size() / 2] ^= 1;
  EXPECT_THAT(story.RestoreTables({.names = {"t"}}).status.ToString(),
              HasSubstr(".sst-enc fails its authentication"));
  EXPECT_EQ(story.Totals(), "30,30");
}

}  // namespace
}  // namespace tholos::sim
