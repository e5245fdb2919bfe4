// Encryption of a cluster's files and backups.
#include "node/encryption.h"

#include "backup/encrypted_store.h"
#include "backup/repository.h"
#include "node/health/stop_check.h"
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
  // The first backup after a rotation has sent all files again, and the one under the old key is in nobody's way.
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

TEST(Encryption, ANodeWithoutTheClustersKeyDoesNotJoin) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3, KeyringOf("a"));
  story.CreateRows(3);
  story.keyring->Set(KeysOf("ab"));
  story.Pass(absl::Seconds(10));
  story.keyring = nullptr;
  for (const int n : {3, 4}) {
    const size_t errors = story.cluster().errors().size();
    story.cluster().Join(n);
    story.Await([&] { return story.cluster().errors().size() > errors; });
    EXPECT_THAT(story.cluster().errors().back(), HasSubstr("the cluster encrypts its data"));
    story.cluster().Retire(n);
    story.keyring = KeyringOf("a");
  }
  EXPECT_EQ(story.cluster().node(0)->metadata().metadata()->members.size(), 3u);
}

TEST(Encryption, WhileItIsTurnedOnNothingPlainIsShippedAndThenABackupIsTaken) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables();
  ExpectOk(story.SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
  story.Pass(absl::Minutes(1));
  story.keyring = KeyringOf("a");
  story.Kill(0);
  story.Boot(0);
  story.Pass(absl::Seconds(5));
  story.WritePeople("a", "MARKER");
  EXPECT_THAT(story.BackUp().status.ToString(), HasSubstr("lacks the setting master_key"));
  RestartAll(story);
  story.Pass(absl::Minutes(10));
  EXPECT_THAT(ObjectsWith(stores, "MARKER"), IsEmpty());
  ExpectOk(story.RestoreTables({.names = {"t"}}));
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.people"), "4");
}

// An operator adds, retires, loses and puts back keys. Each process has a keyring of its own, and all read one key file.
class KeyJuggler {
 public:
  KeyJuggler(uint64_t seed, const base::SeededBugs& faults)
      : random_(seed), story_(stores_, 3, KeyringOf("a"), faults) {
    story_.configure = [this](int, node::NodeOptions& options) { ReadKeyFile(options); };
    RestartAll(story_);
    story_.CreateRows(3);
  }

  // Returns false if a node does not start although it was allowed to stop.
  bool Run() {
    for (int step = 0; step < 24; ++step) {
      story_.Insert(rows_++, 1);
      ChangeKeyFile();
      story_.Pass(absl::Seconds(random_.Below(8)));
      const uint64_t action = random_.Below(6);
      if (action == 0) story_.Flush();
      if (action == 1) Rewrite();
      if (action == 2) BackUp();
      if (action > 2 && !Restart(static_cast<int>(random_.Below(3)))) return false;
    }
    CheckListedBackups();
    return true;
  }
  int stops = 0;
  int refusals = 0;
  int restores = 0;

 private:
  void ReadKeyFile(node::NodeOptions& options) {
    using base::Task;
    options.keyring = KeyringOf(file_);
    options.reload_keys = [this, keyring = options.keyring] {
      if (!file_.empty()) keyring->Set(KeysOf(file_));
      return Task<absl::Status>::Ready(file_.empty() ? absl::NotFoundError("gone")
                                                     : absl::OkStatus());
    };
    options.hash_start_inputs = [this] { return Task<uint64_t>::Ready(base::Checksum64(file_)); };
    options.rehearse_start = [this] {
      using Result = absl::StatusOr<node::NextStart>;
      return Task<Result>::Ready(file_.empty() ? Result(absl::NotFoundError("gone"))
                                               : node::NextStart{KeyringOf(file_)->listed()});
    };
  }

  void ChangeKeyFile() {
    const uint64_t change = random_.Below(10);
    if (change < 2) file_ += all_.append(1, static_cast<char>(all_.back() + 1)).back();
    if (change == 2 && file_.size() > 1) file_.erase(0, 1);
    if (change == 3 && file_.size() > 1) file_.pop_back();
    if (change == 4) file_.clear();
    if (change == 5 || change == 6) file_ = all_;
  }

  void Rewrite() {
    for (const int n : story_.cluster().InUse())
      ExpectOk(story_
                   .On(n,
                       [](node::Node& node) {
                         return WorkToTheEnd(node::Encryption::Work::kRewrite, node);
                       })
                   .status());
  }

  // It can fail while the nodes have different keys.
  void BackUp() {
    const PrivacyStory::Outcome outcome = story_.BackUp();
    if (outcome.status.ok()) rows_of_backups_[outcome.backup_id] = rows_;
  }

  bool Restart(int n) {
    const ring::NodeId id = story_.cluster().node(n)->id();
    const auto check =
        story_.On(0, [&](node::Node& node) { return node::CheckStop(node.health(), {id}, {}); });
    if (!check.value().cannot_start.empty()) return ++refusals > 0;
    ++stops;
    story_.cluster().Kill(n);
    const size_t errors = story_.cluster().errors().size();
    story_.cluster().Boot(n);
    story_.Await(
        [&] { return story_.cluster().serving(n) || story_.cluster().errors().size() > errors; });
    if (story_.cluster().errors().size() > errors) return false;
    story_.AwaitRest();
    return true;
  }

  // A new cluster has only the location, and some of the keys.
  void CheckListedBackups() {
    const auto keyring = KeyringOf(all_.substr(random_.Below(all_.size())));
    backup::MemoryStores copy(1);
    copy.objects = stores_.objects;
    PrivacyStory other(copy, 3, keyring);
    const std::atomic<bool> never = false;
    const auto store = other.cluster().node(0)->encryption().stores()->Open("/backups", never);
    const auto listing = other.On(0, [&](node::Node&) { return backup::ListBackups(**store); });
    ASSERT_TRUE(listing.ok()) << listing.status();
    EXPECT_EQ(listing->backups.size() + listing->problems.size(), rows_of_backups_.size());
    ExpectOk(other.On(0, [&](node::Node&) { return backup::PruneBackups(**store, {}); }).status());
    for (const auto& [key, bytes] : stores_.objects)
      EXPECT_TRUE(copy.objects.contains(key) || !key.starts_with("backups/")) << key;
    for (const bool has_all_keys : {false, true}) {
      if (has_all_keys) keyring->Set(KeysOf(all_));
      for (const auto& [id, rows] : rows_of_backups_) {
        const auto is_it = [&id](const auto& each) { return each.manifest.id == id; };
        if (std::ranges::any_of(listing->backups, is_it) == has_all_keys) continue;
        ExpectOk(other.RestoreTables({.id = id, .names = {"t"}}));
        EXPECT_EQ(other.Totals(), base::StrCat(rows, ",", rows));
        ++restores;
      }
    }
  }

  base::RandomStream random_;
  std::string all_ = "a";   // every key so far
  std::string file_ = "a";  // It is empty while the file is gone.
  backup::MemoryStores stores_{1};
  PrivacyStory story_;
  int rows_ = 0;
  std::map<std::string, int> rows_of_backups_;
};

TEST(Encryption, ANodeThatMayStopStartsAgainAndListedBackupsRestore) {
  const char* const wanted = std::getenv("THOLOS_KEY_SEEDS");
  const uint64_t seeds = wanted == nullptr ? 4 : std::stoull(wanted);
  std::array<int, 3> counts = {};
  bool found_bug = false;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    KeyJuggler juggler(seed, {});
    EXPECT_TRUE(juggler.Run()) << "seed " << seed;
    counts = {counts[0] + juggler.stops, counts[1] + juggler.refusals,
              counts[2] + juggler.restores};
    found_bug = found_bug || !KeyJuggler(seed, {"next_start_keys_unchecked"}).Run();
  }
  EXPECT_THAT(counts, testing::Each(testing::Gt(0)));
  EXPECT_TRUE(found_bug);
}

}  // namespace
}  // namespace tholos::sim
